using CsCheck;

namespace AkkaKv.Protocol.Tests;

public class ProtocolCodecTests
{
    public static TheoryData<Type> MessageTypes => [.. RandomMessages.TypesOf(typeof(IProtocolMessage))];

    private static IEnumerable<MessageKind> Kinds => Enum.GetValues<MessageKind>().Where(kind => kind != MessageKind.None);

    [Theory]
    [MemberData(nameof(MessageTypes))]
    [Trait("Category", "Slow")]
    public void Every_message_type_has_a_kind_and_survives_the_wire(Type type) => Gen.Int.Sample(
        seed =>
        {
            var message = (IProtocolMessage)RandomMessages.Of(type, new Random(seed));
            var kind = ProtocolCodec.KindOf(message);
            var bytes = ProtocolCodec.Encode(message);
            var decoded = ProtocolCodec.Decode(kind, bytes);
            Assert.NotEqual(MessageKind.None, kind);
            Assert.Equal(Structure.Of(message), Structure.Of(decoded));
            Assert.Equal(bytes, ProtocolCodec.Encode(decoded));
        },
        iter: 100);

    [Fact]
    public void Every_kind_but_none_is_the_kind_of_a_message() => Assert.Equal(
        Kinds.Order(),
        RandomMessages.TypesOf(typeof(IProtocolMessage))
            .SelectMany(type => Enumerable.Range(1, 20).Select(seed => (IProtocolMessage)RandomMessages.Of(type, new Random(seed))))
            .Select(ProtocolCodec.KindOf).Distinct().Order());

    /// <summary>These numbers are part of the wire format. Add a line for a new message, but never change one.</summary>
    [Fact]
    public void Kinds_are_frozen() => Assert.Equal(
        """
        None=0 Put=1 Delete=2 Get=3 Scan=4 MultiGet=5 MultiPut=6 ClientRingQuery=7 Add=8 Acquire=9 Release=10
        Written=11 Deleted=12 Found=13 NotFound=14 ScanPage=15 Failure=16 MultiReply=17 ClientRing=18 Added=19 Acquired=20
        ReplicaRead=21 ReplicaStore=22 ReplicaScan=23 HintSettled=24 HintReport=25 RegisterPrepare=26 RegisterQuery=27 RegisterAccept=28
        ReplicaKeyScan=29 PartitionPrepare=30
        ReplicaRecord=31 ReplicaStored=32 ReplicaRows=33 ReplicaRefusal=34 RegisterVote=35 ReplicaKeys=36 ConditionUnlock=37
        LaneHello=41 LaneWelcome=42 LaneRefused=43 LaneFrame=44 LaneAck=45
        SignOfLife=51
        TreeQuery=61 LeafQuery=62 RecordQuery=63 RecordPush=64 EntryOffer=65 TreeHashes=71 LeafEntries=72 EntriesWanted=73
        PurgeRaise=80 PurgeList=81 PurgeRemove=82 PurgeClose=83 PurgeNumbersQuery=84 PurgeRaised=85 PurgeRemoved=86 PurgeNumbers=87
        PurgePrune=89
        TransferQuery=90 HoldingsQuery=91 HoldingsReport=92 AddWithExpiry=100
        ListKeys=110 KeyPage=111 QueryIndex=112
        ChangeSubscribe=150 ChangeSubscribed=151 ChangePoll=152 ChangeBatch=153 ChangeRead=155 ChangePage=156 ChangeImport=157
        WatchKeys=160 WatchBatch=161 ContinueWatch=162 CancelWatch=163 WatchUpdate=164
        Reserve=170 NoValue=171
        ChannelPublish=175 ChannelCountQuery=176 ChannelListQuery=177 ChannelCounts=178 ChannelNames=179
        Transact=180 Transacted=181 ReadKey=182 StageIntent=183 ResolveIntent=184 KeyRead=185
        ForwardCommands=186 ForwardedReplies=187
        RegisterVectorQuery=190 RegisterVector=191 StepVector=192 StepResults=193
        DataCenterQuery=200 DataCenterStatus=201 BacklogQuery=202 BacklogReport=203 RelayedWrite=204
        MergeableUpdate=205 Updated=206
        DelegatedHint=230 Declare=240 Declared=241
        """.ReplaceLineEndings(" "),
        string.Join(' ', Enum.GetValues<MessageKind>().Select(kind => $"{kind}={(int)kind}")));

    [Fact]
    public void Enumerations_on_the_wire_are_frozen()
    {
        Assert.Equal(
            "StrongKeys=6 Restore=15 ProtectedAkkaPort=16 Channels=19 Transactions=26 SecondCopies=38 ThirdCopies=43 IdleClientLanes=49 RequiresLogin=52",
            string.Join(' ', Enum.GetValues<NodeFeature>().Select(feature => $"{feature}={(int)feature}")));
        Assert.Equal(
            "None=0 Version030=100 Version040=101 Version050=102 Version060=103",
            string.Join(' ', Enum.GetValues<ClusterVersion>().Select(version => $"{version}={(int)version}")));
        Assert.Equal(
            "Overloaded=1 ReadOnly=2 Unreadable=3 StaleRing=4 Expired=5 Unreachable=6 TooManySiblings=7 Changed=20 Overdue=21 TreeNotReady=40 NotComparable=41 " +
            "StalePurge=50 VectorFull=51 Unconfirmed=60 Rebuilding=61 IndexNotReady=62 NoSpace=63 MissingValues=64 NotRelayed=65 LockedByYounger=66 LockedByOlder=67",
            string.Join(' ', Enum.GetValues<RefusalReason>().Select(reason => $"{reason}={(int)reason}")));
        Assert.Equal(
            "None=0 Outdated=1 Copied=2 Removed=3 Occupied=4 Doubtful=5 Repeated=6",
            string.Join(' ', Enum.GetValues<LaneVerdict>().Select(verdict => $"{verdict}={(int)verdict}")));
        Assert.Equal(
            "None=0 ETagIs=1 VersionIs=2 Exists=3 DoesNotExist=4",
            string.Join(' ', Enum.GetValues<WriteConditionKind>().Select(kind => $"{kind}={(int)kind}")));
        Assert.Equal(
            "Member=1 Removed=2 Joining=3 Leaving=4 Lost=5",
            string.Join(' ', Enum.GetValues<RingMemberState>().Select(state => $"{state}={(int)state}")));
        Assert.Equal(
            "None=0 Pending=1 Moved=2",
            string.Join(' ', Enum.GetValues<MovePhase>().Select(phase => $"{phase}={(int)phase}")));
        Assert.Equal(
            "Siblings=0 LastWriteWins=1 KeepConcurrent=2 Strong=3 BecomingStrong=4 NearlyStrong=5",
            string.Join(' ', Enum.GetValues<ConflictPolicy>().Select(policy => $"{policy}={(int)policy}")));
        Assert.Equal([0, 1, -1, -2], new[] { Consistency.Default, Consistency.One, Consistency.Quorum, Consistency.All }.Select(level => level.Code));
    }

    [Fact]
    public void Garbage_is_invalid_data_and_nothing_else() => Gen.Select(Gen.Int[1, 73], Gen.Byte.Array[0, 64])
        .Sample((number, garbage) => OnlyInvalidData(() => ProtocolCodec.Decode((MessageKind)number, garbage)), iter: 20_000);

    [Fact]
    [Trait("Category", "Slow")]
    public void Truncated_and_corrupt_messages_are_messages_or_invalid_data() =>
        Gen.Select(RandomMessages.Any<IProtocolMessage>(), Gen.Int[0, int.MaxValue], Gen.Byte).Sample(
            (message, at, damage) =>
            {
                var bytes = ProtocolCodec.Encode(message);
                if (bytes.Length == 0) return;
                var kind = ProtocolCodec.KindOf(message);
                OnlyInvalidData(() => ProtocolCodec.Decode(kind, bytes.AsMemory(0, at % bytes.Length)));
                bytes[at % bytes.Length] ^= damage;
                OnlyInvalidData(() => ProtocolCodec.Decode(kind, bytes));
            },
            iter: 10_000);

    [Fact]
    public void A_request_without_its_head_is_invalid_data()
    {
        foreach (var kind in new[] { MessageKind.Put, MessageKind.Delete, MessageKind.Get })
            Assert.Throws<InvalidDataException>(() => ProtocolCodec.Decode(kind, ReadOnlyMemory<byte>.Empty));
    }

    [Fact]
    public void An_unknown_kind_is_invalid_data() => Assert.Throws<InvalidDataException>(() => ProtocolCodec.Decode((MessageKind)999, new byte[3]));

    [Fact]
    public void Corrupt_records_are_records_or_invalid_data() => Gen.Select(RecordHistory.Runs(12), Gen.Int[0, int.MaxValue], Gen.Byte).Sample(
        (run, at, damage) =>
        {
            foreach (var state in run.Reached)
            {
                var bytes = RecordCodec.Encode(state.Record);
                OnlyInvalidData(() => RecordCodec.Decode(bytes.AsMemory(0, at % bytes.Length)));
                bytes[at % bytes.Length] ^= damage;
                OnlyInvalidData(() => RecordCodec.Decode(bytes));
            }
        },
        iter: 2_000);

    [Fact]
    public void Garbage_is_not_a_record_or_a_ring() => Gen.Byte.Array[0, 64].Sample(
        garbage =>
        {
            OnlyInvalidData(() => RecordCodec.Decode(garbage));
            OnlyInvalidData(() => RingCodec.Decode(garbage));
        },
        iter: 20_000);

    [Fact]
    public void An_index_beyond_the_vector_is_invalid()
    {
        var id = RecordCodec.ToWire(new WriteId(Versions.SomeClient, 1));
        foreach (var place in new[] { 1u, uint.MaxValue })
        {
            var wire = new Wire.Record { Vector = { new Wire.VectorEntry { Replica = 1, Epoch = 1, Counter = 1 } } };
            wire.Siblings.Add(new Wire.Sibling { Actor = place, Counter = 1, WriteId = id });
            Assert.Throws<InvalidDataException>(() => RecordCodec.Decode(Google.Protobuf.MessageExtensions.ToByteArray(wire)));
        }
    }

    [Fact]
    public void A_ring_survives_encoding() => Gen.Int.Sample(seed =>
    {
        var ring = (RingDocument)RandomMessages.Of(typeof(RingDocument), new Random(seed));
        Assert.Equal(Structure.Of(ring), Structure.Of(RingCodec.Decode(RingCodec.Encode(ring))));
    });

    [Fact]
    public void A_ring_keeps_the_fields_of_a_later_release()
    {
        var wire = Wire.RingDocument.Parser.ParseFrom(RingCodec.Encode(Samples.RingWithFeatures));
        Google.Protobuf.MessageExtensions.MergeFrom(wire, [0x98, 0x3F, 7]);
        Google.Protobuf.MessageExtensions.MergeFrom(wire.Members[1], [0x9A, 0x3F, 2, 8, 9]);
        var bytes = Google.Protobuf.MessageExtensions.ToByteArray(wire);
        var ring = RingCodec.Decode(bytes);
        Assert.Equal(bytes, RingCodec.Encode(ring));

        // A release that does not recognize the fields must preserve them when it changes the ring.
        var next = Wire.RingDocument.Parser.ParseFrom(RingCodec.Encode(ring with { Epoch = 4, Members = ring.Members.SetItem(1, ring.Members[1] with { Weight = 9 }) }));
        (wire.Epoch, wire.Members[1].Weight) = (4, 9);
        Assert.Equal(wire, next);
    }

    [Fact]
    public void Remaining_time_never_rounds_to_zero_or_overflows()
    {
        Assert.Equal(TimeSpan.FromMilliseconds(1), Sent(TimeSpan.FromTicks(1)));
        Assert.Equal(TimeSpan.FromMilliseconds(uint.MaxValue), Sent(TimeSpan.MaxValue));
        Assert.Equal(TimeSpan.Zero, Sent(TimeSpan.FromSeconds(-1)));

        static TimeSpan? Sent(TimeSpan timeout)
        {
            var get = new Get("key") { Timeout = timeout };
            return ((Get)ProtocolCodec.Decode(MessageKind.Get, ProtocolCodec.Encode(get))).Timeout;
        }
    }

    [Fact]
    public void A_condition_of_a_newer_release_is_not_read_as_none()
    {
        var put = new Put("key", "value") { Condition = new WriteCondition((WriteConditionKind)77, "x") };
        Assert.Equal(put.Condition, ((Put)ProtocolCodec.Decode(MessageKind.Put, ProtocolCodec.Encode(put))).Condition);
    }

    private static void OnlyInvalidData(Action decode)
    {
        try
        {
            decode();
        }
        catch (InvalidDataException)
        {
            // Expected for invalid input.
        }
    }
}
