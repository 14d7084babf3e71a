using System.Collections.Immutable;
using System.Text;

namespace AkkaKv.Protocol.Tests;

/// <summary>The objects in the golden files, by file name. Add one for a new message or field, but never change one.</summary>
internal static class Samples
{
    private static readonly Guid Cluster = Guid.Parse("00112233445566778899aabbccddeeff");
    private static readonly WriteId Write = new(Guid.Parse("0f0e0d0c0b0a09080706050403020100"), 42);
    private static readonly ReplicaId Replica = new(0xA1B2_C3D4_E5F6_0718);
    private static readonly RepairRange Range = new(4096, 8192, 20);

    private static readonly PurgeTicket Ticket = new(7, 0x0123_4567_89AB_CDEF, 6, 0xFEDC_BA98_7654_3210);
    private static readonly LaneHello Hello = new(Cluster, Replica, "n1", 0x1122_3344_5566_7788, 3, 4);
    private static readonly MemberCard Card = new("n1", 0xA1B2_C3D4_E5F6_0718, "10.0.0.1", 8101, "dc1", "r1", 1);

    /// <summary>Records in the disk format.</summary>
    public static Dictionary<string, Record> Records { get; } = new()
    {
        ["record-one-sibling-v1"] = Versions.OneSibling(),
        ["record-siblings-v1"] = Versions.SeveralSiblings(),
        ["record-superseded-retry-v1"] = Versions.SupersededRetry(),
    };

    /// <summary>An expired record without its value. Its hash is unchanged.</summary>
    public static Record Shell { get; } = Versions.OneSibling().WithoutValuesExpiredBy(1_700_000_000_000);

    /// <summary>At least one wire message of every type.</summary>
    public static Dictionary<string, IProtocolMessage> Messages { get; } = new()
    {
        ["put-v1"] = new Put("name", "john")
        {
            ContentType = "text/plain",
            Timeout = TimeSpan.FromMilliseconds(1500),
            Context = Bytes("context"),
            W = Consistency.Quorum,
            WriteId = Write.AsRetry(),
            Condition = new WriteCondition(WriteConditionKind.ETagIs, "0123456789abcdef"),
        },
        ["put-expiring-v1"] = new Put("name", "john") { TimeToLive = TimeSpan.FromMilliseconds(90_000), WriteId = Write },
        ["put-expires-at-v1"] = new Put("name", "john")
        {
            TimeToLive = TimeSpan.FromMilliseconds(90_000),
            ExpiresAtUnixMilliseconds = 1_700_000_000_000,
            WriteId = Write,
        },
        ["put-least-v1"] = new Put(Bytes("k"), Bytes("")),
        ["delete-v1"] = new Delete("name") { W = Consistency.All, WriteId = Write },
        ["get-head-v1"] = new Get("name") { ReturnsHead = true },
        ["get-v1"] = new Get("name") { R = Consistency.One, IsStrict = true, Timeout = TimeSpan.FromSeconds(60) },
        ["scan-v1"] = new Scan { Cursor = Bytes("cursor"), Limit = 100, Timeout = TimeSpan.FromSeconds(5) },
        ["scan-prefix-v1"] = new Scan { Cursor = Bytes("cursor"), Limit = 100, Prefix = Bytes("user:"), OmitsValues = true },
        ["list-keys-v1"] = new ListKeys("user:")
        {
            From = Bytes("user:1"),
            Until = Bytes("user:9"),
            Limit = 100,
            OmitsValues = true,
            R = Consistency.Quorum,
            Timeout = TimeSpan.FromSeconds(5),
        },
        ["key-page-v1"] = new KeyPage([new ScanRow(Bytes("name"), Found())], Bytes("next")),
        ["query-index-v1"] = new QueryIndex("by-user")
        {
            EqualTo = "ann",
            Cursor = Bytes("next"),
            Limit = 100,
            OmitsValues = true,
            AllowIncomplete = true,
            R = Consistency.Quorum,
            Timeout = TimeSpan.FromSeconds(5),
        },
        ["query-index-range-v1"] = new QueryIndex("by-price") { From = 1.5m, Until = 10 },
        ["key-page-incomplete-v1"] = new KeyPage([], default) { IsIncomplete = true },
        ["watch-keys-v1"] = new WatchKeys("user:") { IsPrefix = true, IncludesExisting = true, OmitsValues = true, ResumeToken = "AQI", Id = "users" },
        ["watch-batch-v1"] = new WatchBatch(
            [new WatchReset(WatchResetReason.SlowConsumer), new KeyChanged(Bytes("name"), Found()), new KeyDeleted(Bytes("age")), new WatchCaughtUp()], "AQI"),
        ["continue-watch-v1"] = new ContinueWatch("users"),
        ["cancel-watch-v1"] = new CancelWatch("users"),
        ["watch-update-v1"] = new WatchUpdate("users", new WatchBatch([new WatchCaughtUp()], "AQI")),
        ["failure-watch-unsupported-v1"] = new WatchUnsupported("n2"),
        ["failure-too-many-watches-v1"] = new TooManyWatches(100_000),
        ["failure-index-not-ready-v1"] = new IndexNotReady("n2 runs an older release"),
        ["failure-field-index-not-ready-v1"] = new IndexNotReady("n2 is building it") { Index = "by-user" },
        ["failure-condition-failed-v1"] = new ConditionFailed(1, "the key has version 8", "8"),
        ["failure-transaction-aborted-v1"] = new TransactionAborted("its keys were busy"),
        ["transact-v1"] = new Transact(
            [TransactionCondition.VersionIs("name", "7"), TransactionCondition.HoldsLock("lock", 3)],
            [new Put("name", "john"), new Get("name"), new Delete("other"), new Add(Bytes("count"), -2)])
        {
            WriteId = Write,
            Timeout = TimeSpan.FromSeconds(5),
        },
        ["transacted-v1"] = new Transacted([new("8") { Value = Bytes("john"), ContentType = "text/plain", ExpiresAtUnixMilliseconds = 9 }, new("")]),
        ["read-key-v1"] = new ReadKey(Bytes("name")) { IsValidation = true },
        ["stage-intent-v1"] = new StageIntent(Bytes("name"), new Intent(new(Write.Source, 2)) { Changes = 1, Value = new(Bytes("john")) })
        {
            WriteId = Write,
            ExpectedTag = 14,
        },
        ["resolve-intent-v1"] = new ResolveIntent(Bytes("name"), new(Write.Source, 2), isCommitted: true) { WriteId = Write },
        ["step-vector-v1"] = new StepVector(
        [
            new ResolveIntent(Bytes("name"), new(Write.Source, 2), isCommitted: true) { WriteId = Write },
            new StageIntent(Bytes("name"), new Intent(new(Write.Source, 3)) { Changes = 1 }) { WriteId = Write, ExpectedTag = 14 },
            new ResolveIntent(Bytes("other"), new(Write.Source, 2), isCommitted: true) { WriteId = Write },
        ]),
        ["step-results-v1"] = new StepResults([new(StepOutcome.Done, 7), new(StepOutcome.Conflict), new(StepOutcome.Unknown)]),
        ["key-read-v1"] = new KeyRead(7) { Value = new(Bytes("john"), "text/plain", 9), FencingToken = 3 },
        ["multi-get-v1"] = new MultiGet([new Get("name"), new Get("other") { R = Consistency.One, Context = Bytes("context") }])
        {
            Timeout = TimeSpan.FromSeconds(5),
        },
        ["multi-put-v1"] = new MultiPut([new Put("name", "john") { WriteId = Write }, new Delete("other") { W = Consistency.All }]),
        ["multi-reply-v1"] = new MultiReply(
        [
            Found(), new NotFound(Bytes("context")), new Written(Bytes("context"), "0123456789abcdef", "[n1,1]"),
            new Deleted(Bytes("context"), "0123456789abcdef", "[n1,2]"), new RequestTimeout(1, 2),
        ]),
        ["add-v1"] = new Add("visits", -5) { WriteId = Write, Timeout = TimeSpan.FromSeconds(5) },
        ["add-with-expiry-v1"] = new Add("visits", 1) { WriteId = Write, TimeToLive = TimeSpan.FromSeconds(60) },
        ["acquire-waiting-v1"] = new Acquire("lock", Cluster, TimeSpan.FromSeconds(30)) { IsWaiting = true },
        ["failure-lease-queued-v1"] = new LeaseHeld("web/7", TimeSpan.FromSeconds(5)) { WaitersAhead = 2, IsAgeUnknown = true },
        ["update-counter-v1"] = new UpdateCounter("visits", -5)
        {
            WriteId = Write,
            TimeToLive = TimeSpan.FromSeconds(60),
            KeepsExpiry = false,
        },
        ["update-set-v1"] = new UpdateSet("tags") { Add = ["a"], Remove = ["b"], WriteId = Write, Context = Bytes("context") },
        ["update-map-v1"] = new UpdateMap("cart") { Put = [new MapField("apple", "3")], Remove = ["pear"], WriteId = Write },
        ["updated-v1"] = new Updated(Bytes("-12"), Bytes("context"), "0000000000000007", "7"),
        ["added-v1"] = new Added(-12, Bytes("context"), "0000000000000007", "7"),
        ["failure-unfit-key-v1"] = new UnfitValue(UnfitValueReason.NoNumber) { Subject = "the key \"name\"" },
        ["failure-unfit-value-v1"] = new UnfitValue(UnfitValueReason.Overflow),
        ["acquire-v1"] = new Acquire("lock", Cluster, TimeSpan.FromSeconds(30)) { Name = "web/7", FencingToken = 42, WriteId = Write },
        ["release-v1"] = new Release("lock", Cluster) { WriteId = Write },
        ["acquired-v1"] = new Acquired(42, Bytes("context"), "000000000000002c", "44"),
        ["reserve-v1"] = new Reserve(Bytes("key"), TimeSpan.FromMilliseconds(100)),
        ["no-value-v1"] = new NoValue(42),
        ["failure-stale-write-v1"] = new StaleWrite(0x0123_4567_89AB_CDEF),
        ["failure-lease-held-v1"] = new LeaseHeld("web/7", TimeSpan.FromMilliseconds(12_500)),
        ["client-ring-query-v1"] = new ClientRingQuery(),
        ["client-ring-query-known-v1"] = new ClientRingQuery { KnownEpoch = 3, Unreachable = [new UnreachableOwner(Replica, 8201)] },
        ["client-ring-v1"] = new ClientRing(
            3,
            [new ClientRingMember(Replica, "10.0.0.1", 8101, "dc1"), new ClientRingMember(new ReplicaId(2), "10.0.0.2", 8102, "dc2")],
            [new ClientPartition([0, 1]), new ClientPartition([1, 0])]),
        ["client-ring-lanes-v1"] = new ClientRing(3, [new ClientRingMember(Replica, "10.0.0.1", 8101, "dc1") { LanePort = 8201 }], [new ClientPartition([0])]),
        ["written-v1"] = new Written(Bytes("context"), "0123456789abcdef", "[n1,1]"),
        ["written-warning-v1"] = new Written(Bytes("context"), "0123456789abcdef", "[n1,1]") { Warning = "25 siblings" },
        ["deleted-v1"] = new Deleted(Bytes("context"), "0123456789abcdef", "[n1,2]"),
        ["found-v1"] = Found(),
        ["found-expiring-v1"] = new Found(
            [
                new VersionedValue(Bytes("john"), "", false, "[n1,1]")
                {
                    ExpiresAtUnixMilliseconds = 1_700_000_000_000,
                    TimeToLive = TimeSpan.FromMilliseconds(89_999),
                },
            ],
            Bytes("context"), "0123456789abcdef", "[n1,1]", IsSloppy: false),
        ["found-written-at-v1"] = new Found(
            [new VersionedValue(Bytes("john"), "", false, "[n1,1]") { WrittenAt = HybridTimestamp.Of(1_700_000_000_000, 3) }],
            Bytes("context"), "0123456789abcdef", "[n1,1]", IsSloppy: false),
        ["not-found-v1"] = new NotFound(Bytes("context")),
        ["scan-page-v1"] = new ScanPage([new ScanRow(Bytes("name"), Found())], Bytes("cursor")),
        ["failure-not-enough-replicas-v1"] = new NotEnoughReplicas(2, 1),
        ["failure-request-timeout-v1"] = new RequestTimeout(1, 2),
        ["failure-overloaded-reason-v1"] = Overloaded.Of(OverloadReason.Requests),
        ["failure-overloaded-v1"] = new Overloaded(TimeSpan.FromMilliseconds(250)),
        ["failure-key-too-large-v1"] = new KeyTooLarge(1025, 1024),
        ["failure-value-too-large-v1"] = new ValueTooLarge(1048577, 1048576),
        ["failure-too-many-siblings-v1"] = new TooManySiblings(100),
        ["failure-stale-ring-v1"] = new StaleRing(7),
        ["failure-bad-context-v1"] = new BadContext("is of another key"),
        ["failure-bad-request-v1"] = new BadRequest("The limit is 1 to 1,000."),
        ["failure-precondition-failed-v1"] = new PreconditionFailed("0123456789abcdef", "[n1,2]"),
        ["failure-version-mismatch-v1"] = new VersionMismatch("0123456789abcdef", "[n1,2]"),
        ["failure-not-ready-v1"] = new NotReady("it waits for a ring"),
        ["put-each-quorum-v1"] = new Put("name", "john") { W = Consistency.EachQuorum, WantsReplicas = true },
        ["get-local-quorum-v1"] = new Get("name") { R = Consistency.LocalQuorum, WantsReplicas = true },
        ["written-replicas-v1"] = new Written(Bytes("context"), "0123456789abcdef", "[n1,1]") { Replicas = ["n1", "n3"] },
        ["found-agreed-v1"] = Found() with { IsAgreed = true },
        ["found-replicas-v1"] = Found() with { Replicas = ["n1"] },
        ["get-pinned-v1"] = new Get("name") { IsPinned = true },
        ["put-pinned-v1"] = new Put("name", "john") { IsPinned = true },
        ["delete-pinned-v1"] = new Delete("name") { IsPinned = true },
        ["found-remote-v1"] = Found() with { IsRemote = true },
        ["not-found-remote-v1"] = new NotFound(Bytes("context")) { IsRemote = true },
        ["written-remote-v1"] = new Written(Bytes("context"), "0123456789abcdef", "[n1,1]") { IsRemote = true },
        ["deleted-remote-v1"] = new Deleted(Bytes("context"), "0123456789abcdef", "[n1,1]") { IsRemote = true },
        ["not-found-sloppy-v1"] = new NotFound(Bytes("context")) { IsSloppy = true },
        ["not-found-replicas-v1"] = new NotFound(Bytes("context")) { Replicas = ["n1", "n2"] },
        ["failure-not-enough-replicas-level-v1"] = new NotEnoughReplicas(2, 1) { Level = Consistency.EachQuorum, DataCenter = "dc2" },
        ["failure-request-timeout-level-v1"] = new RequestTimeout(1, 3) { Level = Consistency.Quorum },
        ["failure-disk-full-v1"] = new DiskFull("n1, n2"),
        ["failure-clock-off-v1"] = new ClockOff("n1", 5300),
        ["failure-too-many-entries-v1"] = new TooManyEntries(1001, 1000),
        ["failure-request-too-large-v1"] = new RequestTooLarge(4194305, 4194304),
        ["failure-answer-too-large-v1"] = new AnswerTooLarge(1048576, 4194304),
        ["failure-unauthorized-v1"] = new Unauthorized("Log in."),
        ["failure-forbidden-v1"] = new Forbidden("The user lacks the right."),
        ["failure-rate-limited-v1"] = new RateLimited(TimeSpan.FromSeconds(2)),
        ["failure-too-many-logins-v1"] = new TooManyLogins(TimeSpan.FromSeconds(2)),
        ["replica-read-v1"] = new ReplicaRead(Bytes("name"), 0x0123_4567_89AB_CDEF),
        ["replica-store-v1"] = new ReplicaStore(Bytes("name"), RecordCodec.Encode(Versions.OneSibling())),
        ["replica-store-hint-v1"] = new ReplicaStore(Bytes("name"), RecordCodec.Encode(Versions.OneSibling())) { HintFor = new ReplicaId(0x1122) },
        ["replica-read-locking-v1"] = new ReplicaRead(Bytes("name")) { Lock = new(new ReplicaId(0x1122), HybridTimestamp.Of(1_500, 2)) },
        ["replica-store-conditional-v1"] = new ReplicaStore(Bytes("name"), RecordCodec.Encode(Versions.OneSibling()))
        {
            Lock = new(new ReplicaId(0x1122), HybridTimestamp.Of(1_500, 2)),
        },
        ["condition-unlock-v1"] = new ConditionUnlock(Bytes("name"), new(new ReplicaId(0x1122), HybridTimestamp.Of(1_500, 2))),
        ["put-advisory-retry-v1"] = new Put("name", "value")
        {
            WriteId = new WriteId(new Guid(1, 2, 3, [4, 5, 6, 7, 8, 9, 10, 11]), 7, IsRetry: true),
            AgeMilliseconds = 250,
            Condition = new WriteCondition(WriteConditionKind.DoesNotExist) { IsAdvisory = true },
        },
        ["hint-settled-v1"] = new HintSettled(Bytes("name"), new ReplicaId(0x1122), 0x0123_4567_89AB_CDEF),
        ["delegated-hint-v1"] = new DelegatedHint(Replica, FirstToken: 16, LastToken: 31, OldestAt: 1_500),
        ["hint-report-v1"] = new HintReport(new byte[] { 0x05, 0x80 }, 16),
        ["backlog-query-v1"] = new BacklogQuery([Replica]),
        ["backlog-report-v1"] = new BacklogReport(1_500, HasHints: true) { LagMilliseconds = 80 },
        ["backlog-report-takeover-v1"] = new BacklogReport(1_500, HasHints: true) { RingEpoch = 7, StartAfterCrash = 3, TakenOver = [new(Replica, 3), new(new ReplicaId(0x1122))] },
        ["relayed-store-v1"] = new RelayedWrite(
            Replica, new ReplicaStore(Bytes("name"), Bytes("record")) { PurgeNumber = 6 }, [new(new ReplicaId(0x1122), 7), new(new ReplicaId(0x3344), 8)]),
        ["relayed-accept-v1"] = new RelayedWrite(Replica, new RegisterAccept(Bytes("name"), Bytes("record")), []),
        ["relayed-push-v1"] = new RelayedWrite(Replica, new RecordPush(Range, [new ReplicaRow(Bytes("row"), Bytes("record"))]), []),
        ["declare-v1"] = new Declare(
            [
                new RuleDeclaration("lock/", ConflictPolicy.Strong),
                new FeedDeclaration("product/", TimeSpan.FromHours(24), 1 << 30),
                new IndexDeclaration("by-user", "session/", FieldPath.Parse("$.user")),
            ],
            IsCheckOnly: true),
        ["declared-v1"] = new Declared([new(new RuleDeclaration("", ConflictPolicy.Siblings), DeclarationState.Pending, "n3 is down.")]),
        ["data-center-query-v1"] = new DataCenterQuery("east", 9_000, IsUrgent: true),
        ["data-center-status-v1"] = new DataCenterStatus("west", IsServing: true, 8_900),
        ["data-center-query-earlier-v1"] = new DataCenterQuery("south", 9_000, IsUrgent: false) { EarlierSources = ["east", "west"] },
        ["data-center-status-obstacle-v1"] = new DataCenterStatus("west", IsServing: true, null) { Replicas = 3, Obstacle = "hints" },
        ["put-strict-v1"] = new Put("name", "john") { IsStrict = true, W = Consistency.Quorum },
        ["replica-scan-partial-v1"] = new ReplicaScan(Bytes("from"), default, 100, 65536) { TakesPartial = true },
        ["replica-scan-purge-v1"] = new ReplicaScan(Bytes("from"), default, 100, 65536) { TakesPartial = true, PurgeNumber = 6 },
        ["replica-scan-v1"] = new ReplicaScan(Bytes("from"), Bytes("until"), 100, 65536),
        ["replica-scan-prefix-v1"] = new ReplicaScan(Bytes("from"), Bytes("until"), 100, 65536) { KeyPrefix = Bytes("user:"), OmitsValues = true },
        ["replica-key-scan-v1"] = new ReplicaKeyScan(Bytes("from"), Bytes("until"), 100, 65536),
        ["replica-keys-v1"] = new ReplicaKeys([Bytes("a"), Bytes("b")], IsEnd: true) { Lost = [new LostTokens(new Token(1), new Token(2))] },
        ["replica-keys-hints-v1"] = new ReplicaKeys([], IsEnd: true)
        {
            Hints = new HintStatus(new HintReport(new byte[] { 3 }, 8), new HintReport(new byte[] { 1 }, 8), [new ReplicaId(7)]),
        },
        ["change-subscribe-v1"] = new ChangeSubscribe(0x1122, 2, [new KeyFilter(Bytes("user:"), IsPrefix: true)], [new KeyFilter(Bytes("name"), IsPrefix: false)]),
        ["change-subscribed-v1"] = new ChangeSubscribed(1000),
        ["change-poll-v1"] = new ChangePoll(0x1122, 1000),
        ["change-batch-v1"] = new ChangeBatch([new CommittedChange(1001, Bytes("user:1"), 0x0123_4567_89AB_CDEF)], 1002),
        ["change-read-v1"] = new ChangeRead(Bytes("user:"), Replica, After: 1000, Until: 2000, Limit: 100) { Part = new KeyPart(3, 8) },
        ["change-page-v1"] = new ChangePage([new CommittedChange(1001, Bytes("user:1"), 0x0123) { Time = 1_500 }], 1002) { NextTime = 1_600, HasGap = true },
        ["change-import-v1"] = new ChangeImport([new ChangeLogRow(Bytes("key"), Bytes("value"))]),
        ["channel-publish-v1"] = new ChannelPublish(7, 2, [new ChannelMessage(Bytes("news"), Bytes("hello")) { IsSharded = true }]),
        ["channel-count-query-v1"] = new ChannelCountQuery(SubscriptionKind.ShardChannel, [Bytes("a"), Bytes("b")]),
        ["channel-list-query-v1"] = new ChannelListQuery(SubscriptionKind.Pattern, Bytes("news.*")),
        ["forward-commands-v1"] = new ForwardCommands(Wire.ForwardCommands.Parser.ParseJson("""
            {"writer": "AAECAwQFBgcICQoLDA0ODw==", "stamp": 7, "settingsHash": 9, "scripts": ["cmV0dXJu"], "pipelines": [
              {"database": 1, "grants": [{"prefix": "YQ==", "right": 2}], "calls": [{"commands": [{"words": ["TFBPUA==", "YQ=="]}], "isExec": true}]}]}
            """)),
        ["forwarded-replies-v1"] = new ForwardedReplies(Wire.ForwardedReplies.Parser.ParseJson("""
            {"stamp": 7, "missingScripts": ["ab"], "pipelines": [{"calls": [{
              "items": [{"kind": 6, "itemCount": 2}, {"kind": 4, "number": -1}, {"kind": 5, "text": "YQ=="}],
              "deferred": [{"command": {"words": ["UFVCTElTSA==", "YQ==", "Yg=="]}, "place": -1}]}]}]}
            """)),
        ["channel-counts-v1"] = new ChannelCounts([0, 300]),
        ["channel-names-v1"] = new ChannelNames([Bytes("a"), Bytes("b")], IsTooLarge: true),
        ["replica-record-v1"] = new ReplicaRecord(0x0123_4567_89AB_CDEF, RecordCodec.Encode(Versions.OneSibling())),
        ["replica-stored-v1"] = new ReplicaStored(),
        ["replica-store-unseen-v1"] = new ReplicaStore(Bytes("name"), RecordCodec.Encode(Versions.OneSibling())) { AsksForUnseen = true },
        ["replica-stored-unseen-v1"] = new ReplicaStored { Unseen = RecordCodec.Encode(Versions.OneSibling()), PurgeNumber = 7 },
        ["replica-rows-v1"] = new ReplicaRows([new ReplicaRow(Bytes("row"), RecordCodec.Encode(Versions.OneSibling()))], IsEnd: true),
        ["replica-rows-read-to-v1"] = new ReplicaRows([new ReplicaRow(Bytes("row"), Bytes("record"))], IsEnd: false) { ReadTo = Bytes("row-2") },
        ["replica-refusal-v1"] = new ReplicaRefusal(RefusalReason.StaleRing, "epoch 6"),
        ["register-prepare-v1"] = new RegisterPrepare(Bytes("name"), new Ballot(7, 0x1122)),
        ["partition-prepare-v1"] = new PartitionPrepare(1UL << 56, (2UL << 56) - 1, 7),
        ["register-vector-query-v1"] = new RegisterVectorQuery([Bytes("name"), Bytes("other")]) { WantsRecords = true, IsAtomic = true },
        ["register-vector-v1"] = new RegisterVector(
        [
            new RegisterEntry { Accepted = new Ballot(7, 9), Record = Bytes("record") },
            new RegisterEntry { IsMissing = true, PurgeNumber = 3, FloorRevision = 12 },
            default,
        ]),
        ["register-vector-omitted-v1"] = new RegisterVector([new RegisterEntry { OmittedBytes = 2_000_000 }]),
        ["register-query-v1"] = new RegisterQuery(Bytes("name")),
        ["register-accept-v1"] = new RegisterAccept(Bytes("name"), Bytes("record")),
        ["register-vote-v1"] = new RegisterVote(true, new Ballot(7, 0x1122)) { Record = Bytes("record") },
        ["lane-hello-v1"] = Hello,
        ["lane-hello-client-v1"] = new LaneHello(Guid.Empty, default, "client", 9, 0, 0),
        ["lane-hello-credentials-v1"] = new LaneHello(Guid.Empty, default, "client", 9, 0, 0) { Credentials = "john" },
        ["lane-welcome-v1"] = new LaneWelcome(0x1122_3344_5566_7788, Hello),
        ["lane-welcome-echo-v1"] = new LaneWelcome(7, Hello with { SentAt = 9_000 }) { Echo = 5_000 },
        ["lane-hello-stores-v1"] = Hello with { Process = 77, Stores = [new StoreProgress(11, 500), new StoreProgress(12, 0)] },
        ["written-unseen-v1"] = new Written(new byte[] { 1, 2, 3 }, "00112233445566ff", "[n1,7]") { UnseenReplaced = 2 },
        ["lane-hello-features-v1"] = Hello with { Features = [PreviousRelease.UnevenOwners, (NodeFeature)1000] },
        ["lane-refused-verdict-v1"] = new LaneRefused(9, "it is a backup") { Verdict = LaneVerdict.Outdated },
        ["lane-refused-v1"] = new LaneRefused(0x1122_3344_5566_7788, "another cluster"),
        ["lane-frame-v1"] = new LaneFrame(
            0x1122_3344_5566_7788, 5,
            [
                new LaneItem(1, MessageKind.ReplicaRead, TimeSpan.FromMilliseconds(900), Bytes("body")),
                new LaneItem(2, MessageKind.ReplicaStore, TimeSpan.Zero, Bytes("piece"), TotalBytes: 1_000_000, Offset: 65_000),
            ],
            3, HybridTimestamp.Of(1_700_000_000_000, 7)),
        ["lane-hello-clock-v1"] = Hello with { PhysicalMilliseconds = 1_700_000_000_000 },
        ["lane-frame-clock-v1"] = new LaneFrame(7, 1, [], 3, HybridTimestamp.Of(1_700_000_000_500)) { PhysicalMilliseconds = 1_700_000_000_000 },
        ["lane-ack-prefers-others-v1"] = new LaneAck(0x1122_3344_5566_7788, 0) { PrefersOthers = true },
        ["lane-ack-v1"] = new LaneAck(0x1122_3344_5566_7788, 5),
        ["sign-of-life-v1"] = new SignOfLife(Cluster, Replica, new Incarnation(4, 2), 123_456_789, 123_456_000)
        {
            Suspicions = [new Suspicion(new ReplicaId(2), new Incarnation(7, 1)), new Suspicion(new ReplicaId(3), default)],
            IsPartial = true,
            AkkaUid = -1_234_567,
            AkkaMembers = 3,
            AkkaLowest = new ReplicaId(2),
            SharesAkka = true,
        },
        ["sign-of-life-reply-v1"] = new SignOfLife(Cluster, Replica, new Incarnation(1, 0), 2, 1) { IsReply = true },
        ["sign-of-life-loading-v1"] = new SignOfLife(Cluster, Replica, new Incarnation(1, 0), 2, 1) { IsLoading = true },
        ["sign-of-life-least-v1"] = new SignOfLife(Cluster, Replica, new Incarnation(1, 0), 1, 0),
        ["tree-query-v1"] = new TreeQuery(Range, 3, [160, 163], 2, IsUpperHalf: true),
        ["tree-query-subleaves-v1"] = new TreeQuery(Range, 0, [4096, 8191], 0, IsUpperHalf: false) { SubleafBits = 5 },
        ["leaf-query-subleaves-v1"] = new LeafQuery(Range, [131_072, 262_143], 0, 2048) { SubleafBits = 5 },
        ["leaf-query-v1"] = new LeafQuery(Range, [4096, 8191], 0x0123_4567_89AB_CDEF, 3000),
        ["record-query-v1"] = new RecordQuery(Range, [1, ulong.MaxValue], Bytes("row"), 49152),
        ["replica-read-purge-v1"] = new ReplicaRead(Bytes("name"), 0x0123_4567_89AB_CDEF) { PurgeNumber = 7 },
        ["replica-store-purge-v1"] = new ReplicaStore(Bytes("name"), RecordCodec.Encode(Versions.OneSibling())) { PurgeNumber = 7 },
        ["replica-record-purge-v1"] = new ReplicaRecord(0x0123_4567_89AB_CDEF, Bytes("record")) { PurgeNumber = 7 },
        ["replica-rows-purge-v1"] = new ReplicaRows([new ReplicaRow(Bytes("row"), Bytes("record"))], IsEnd: true) { PurgeNumber = 7 },
        ["replica-rows-floor-v1"] = new ReplicaRows([], IsEnd: true) { Floor = new RegisterFloor(Round: 3, Stamp: 20, Revision: 7) },
        ["replica-refusal-purge-v1"] = new ReplicaRefusal(RefusalReason.StalePurge, "7") { PurgeNumber = 7 },
        ["record-query-purge-v1"] = new RecordQuery(Range, [3], Bytes("row"), 100) { PurgeNumber = 7 },
        ["record-push-purge-v1"] = new RecordPush(Range, [new ReplicaRow(Bytes("row"), Bytes("record"))]) { PurgeNumber = 7 },
        ["purge-raise-v1"] = new PurgeRaise(Range, Ticket),
        ["purge-list-v1"] = new PurgeList(Range, Ticket, 5, 1000),
        ["purge-remove-v1"] = new PurgeRemove(Range, Ticket, [3, 9], [0x0123_4567_89AB_CDEF, 1]),
        ["purge-close-v1"] = new PurgeClose(Range, Ticket),
        ["purge-numbers-query-v1"] = new PurgeNumbersQuery(new RepairRange(0, 1, 0), 6),
        ["purge-prune-v1"] = new PurgePrune(Range, Ticket, [new PrunedKey(3, 9, [new VersionActor(Replica, 2), new VersionActor(new ReplicaId(3), 300)])]),
        ["purge-raised-v1"] = new PurgeRaised(HoldsCopies: true),
        ["purge-raised-marks-v1"] = new PurgeRaised(HoldsCopies: false) { Holders = [new ReplicaId(0x1122)], SurveyedTerm = 3 },
        ["purge-close-marks-v1"] = new PurgeClose(Range, Ticket) { Cleared = [new ReplicaId(0x1122)], SurveyedTerm = 3 },
        ["holdings-query-v1"] = new HoldingsQuery([Range], 3),
        ["holdings-report-v1"] = new HoldingsReport([0, 200]),
        ["replica-read-holder-v1"] = new ReplicaRead(Bytes("name")) { Holder = new ReplicaId(0x1122), PurgeNumber = 7 },
        ["purge-removed-v1"] = new PurgeRemoved(300),
        ["purge-numbers-v1"] = new PurgeNumbers(Bytes("numbers")),
        ["record-push-v1"] = new RecordPush(Range, [new ReplicaRow(Bytes("row"), RecordCodec.Encode(Versions.OneSibling()))]),
        ["transfer-query-purge-v1"] = new TransferQuery(Range, Bytes("row"), 4096, 7) { PurgeNumber = 6 },
        ["transfer-query-v1"] = new TransferQuery(Range, Bytes("row"), 4096, 7),
        ["entry-offer-v1"] = new EntryOffer(Range, [1, 2], [0x0123_4567_89AB_CDEF, 3]),
        ["tree-hashes-v1"] = new TreeHashes([0, 0x0123_4567]),
        ["leaf-entries-v1"] = new LeafEntries([1, 2], [0x0123_4567_89AB_CDEF, 3], IsEnd: false, 5),
        ["entries-wanted-v1"] = new EntriesWanted([1, 2]),
    };

    /// <summary>Control messages, which Hyperion serializes.</summary>
    public static Dictionary<string, IControlMessage> ControlMessages { get; } = new()
    {
        ["ring-query-v1"] = new RingQuery(Card),
        ["ring-answer-v1"] = new RingAnswer(Card, [1, 2, 3], 2),
        ["ring-prepare-v1"] = new RingPrepare(new Ballot(3, 9)),
        ["ring-promise-v1"] = new RingPromise(new Ballot(3, 9), 8, new Ballot(2, 8), [1, 2, 3]),
        ["ring-accept-v1"] = new RingAccept(new Ballot(3, 9), [1, 2, 3]),
        ["ring-accepted-v1"] = new RingAccepted(new Ballot(3, 9), 8),
        ["ring-reject-v1"] = new RingReject(new Ballot(3, 9), 8, new Ballot(4, 7)),
        ["ring-decided-v1"] = new RingDecided([1, 2, 3]),
        ["epoch-prepare-v1"] = new EpochPrepare(5, new RingPrepare(new Ballot(3, 9))),
        ["epoch-promise-v1"] = new EpochPromise(5, new RingPromise(new Ballot(3, 9), 8, new Ballot(2, 8), [1, 2, 3])),
        ["epoch-accept-v1"] = new EpochAccept(5, new RingAccept(new Ballot(3, 9), [1, 2, 3])),
        ["epoch-accepted-v1"] = new EpochAccepted(5, new RingAccepted(new Ballot(3, 9), 8)),
        ["epoch-reject-v1"] = new EpochReject(5, new RingReject(new Ballot(3, 9), 8, new Ballot(4, 7))),
        ["move-report-query-v1"] = new MoveReportQuery(5),
        ["move-report-v1"] = new MoveReport(8, 5, [1, 0, 0, 0, 5, 0, 0, 0, 0, 0, 0, 0], true, 4096, "pulls partition 1 from n2"),
        ["join-request-v1"] = new JoinRequest(Card),
        ["load-query-v1"] = new LoadQuery(5),
        ["node-report-query-v1"] = new NodeReportQuery(WithHistory: true),
        ["node-report-v1"] = new NodeReport(8, "{}"u8.ToArray()),
        ["ring-notice-v1"] = new RingNotice(Card, new RingVersion([1, 2], 5, [3, 4]), [5, 6]),
        ["ring-fetch-v1"] = new RingFetch([3, 4]),
        ["ring-decided-hash-v1"] = new RingDecidedHash(new RingVersion([1, 2], 5, [3, 4])),
        ["epoch-accept-delta-v1"] = new EpochAcceptDelta(5, new Ballot(3, 9), [1, 2, 3]),
        ["epoch-promise-delta-v1"] = new EpochPromiseDelta(5, new RingPromise(new Ballot(3, 9), 8, new Ballot(2, 8), [1, 2, 3])),
        ["delta-rejected-v1"] = new DeltaRejected(5, new Ballot(3, 9)),
        ["diagnostic-query-v1"] = new DiagnosticQuery("clients", "50"u8.ToArray()),
        ["compaction-query-v1"] = new CompactionQuery(Run: 3),
    };

    public static RingDocument Ring { get; } = new()
    {
        ClusterId = Cluster,
        Epoch = 3,
        Members =
        [
            new RingMember("n1", Replica, "10.0.0.1", 8101, "dc1", "r1", 1, RingMemberState.Member),
            new RingMember("n2", new ReplicaId(2), "10.0.0.2", 8102, "dc1", "r2", 2, RingMemberState.Removed),
            new RingMember("n3", new ReplicaId(3), "10.0.0.3", 8103, "dc2", "r1", 1, RingMemberState.Member),
        ],
        Partitions = [new Partition([0, 2], 1), new Partition([2, 0], 3)],
        Replicas = 2,
        WriteQuorum = 2,
        ReadQuorum = 1,
        ContextKey = [.. Enumerable.Range(0, 32).Select(i => (byte)i)],
    };

    /// <summary>A ring with two data centers.</summary>
    public static RingDocument RingOfTwo { get; } = Ring with { DataCenters = [new DataCenterReplicas("dc1", 1), new DataCenterReplicas("dc2", 1)] };

    public static RingDocument RingToBeJoined { get; } = Ring with { PartitionsWanted = 1 };

    /// <summary>One of the features belongs to a later release.</summary>
    public static RingDocument RingWithFeatures { get; } = Ring with { Features = [PreviousRelease.UnevenOwners, (NodeFeature)1000] };

    public static RingDocument RingWithConflictRules { get; } = Ring with
    {
        ConflictRules =
        [
            new ConflictRule([], ConflictPolicy.LastWriteWins),
            new ConflictRule([.. Encoding.UTF8.GetBytes("cart/")], ConflictPolicy.Siblings),
        ],
    };

    /// <summary>n4 replaces the lost n2. The first partition's move is pending, and the second has moved.</summary>
    public static RingDocument RingWithMoves { get; } = Ring with
    {
        Epoch = 9,
        Members =
        [
            .. Ring.Members.Select(member => member.Name == "n2" ? member with { State = RingMemberState.Lost } : member),
            new RingMember("n4", new ReplicaId(4), "10.0.0.4", 8104, "dc1", "r2", 2, RingMemberState.Joining) { Replaces = 1 },
        ],
        Partitions =
        [
            new Partition([0, 1], 8) { Next = [0, 3], Phase = MovePhase.Pending },
            new Partition([1, 2], 9) { Next = [3, 2], Phase = MovePhase.Moved },
        ],
        Generation = 1,
    };

    public static CausalContext Context { get; } = new(
        Versions.Vector(new Dot(new VersionActor(Replica, 1), 5), new Dot(new VersionActor(new ReplicaId(3), 2), 300)),
        Token.Of("name"u8), 4);

    public static Wire.NodeIdentity Identity { get; } = new()
    {
        Name = "n1",
        Replica = Replica.Value,
        Epoch = 5,
        Starts = 4,
        IsCleanlyStopped = true,
        Stores = 2,
        ClusterId = Google.Protobuf.ByteString.CopyFrom(Cluster.ToByteArray()),
    };

    public static Wire.PartitionEpochs Epochs { get; } = new()
    {
        Counter = 5,
        Stores =
        {
            new Wire.StoreEpochs { From = { 0, 1UL << 62, 1UL << 63 }, Epochs = { 3, 5, 3 } },
            new Wire.StoreEpochs { From = { 0 }, Epochs = { 4 } },
        },
    };

    public static Wire.PurgeNumbers KeptPurgeNumbers { get; } = new()
    {
        Ranges =
        {
            new Wire.PurgeRange { Number = 3, Id = 0x0123_4567_89AB_CDEF },
            new Wire.PurgeRange { From = 1UL << 62, Number = 4, IsOpen = true },
            new Wire.PurgeRange { From = 1UL << 63, Number = 5, Pruned = { new Wire.PrunedKey { Token = 1UL << 63, Replicas = { 3 }, Epochs = { 300 } } } },
        },
    };

    public static Wire.NodeIdentity IdentityInStore { get; } = new(Identity) { StoreIds = { 11, 12 }, Store = 2 };

    public static Wire.PeerMemories PeerMemories { get; } = new()
    {
        Generation = 1,
        Peers =
        {
            new Wire.PeerMemory
            {
                Replica = 2,
                Starts = 4,
                Process = 77,
                Stores = { new Wire.StoreProgress { Store = 11, Synced = 500 } },
                GoneStores = { 9 },
            },
        },
    };

    public static Wire.LostRanges LostRanges { get; } = new()
    {
        Ranges =
        {
            new Wire.LostRange { From = Google.Protobuf.ByteString.CopyFrom(1, 2), What = "a block is damaged", IsDamaged = true },
            new Wire.LostRange { Until = Google.Protobuf.ByteString.CopyFrom(9), What = "the store was gone" },
        },
    };

    public static Wire.RetiredDirectory RetiredDirectory { get; } = new() { Reason = "it is a backup", Place = 3 };

    public static Wire.RingAcceptorState AcceptorState { get; } = new()
    {
        Promised = new Wire.Ballot { Round = 4, Proposer = 9 },
        Accepted = new Wire.Ballot { Round = 3, Proposer = 8 },
        Ring = Google.Protobuf.ByteString.CopyFrom(RingCodec.Encode(Ring)),
    };

    private static Found Found() => new(
        ImmutableArray.Create(
            new VersionedValue(Bytes("john"), "text/plain", false, "[n1,1]"),
            new VersionedValue(default, "", true, "[n2,1]")),
        Bytes("context"), "0123456789abcdef", "[n1,1],[n2,1]", IsSloppy: true);

    private static ReadOnlyMemory<byte> Bytes(string text) => Encoding.UTF8.GetBytes(text);
}
