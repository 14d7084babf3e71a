using System.Text;
using Akka.Actor;
using Akka.TestKit;
using Akka.TestKit.Xunit2;
using AkkaKv.Protocol;
using AkkaKv.Testing;
using Microsoft.Extensions.Time.Testing;
using Record = AkkaKv.Protocol.Record;

namespace AkkaKv.Node.Tests;

/// <summary>Interactions between writes that are committed together.</summary>
public sealed class WriteRoundTests : TestKit
{
    private const long Never = long.MaxValue;

    private readonly GatedEngine _engine = new();
    private readonly FakeTimeProvider _time = new(DateTimeOffset.UnixEpoch.AddYears(56));
    private readonly WriteIdSource _writeIds = new();
    private readonly IActorRef _store;
    private readonly TestProbe _rateLimiter;
    private readonly TestProbe _asker;

    public WriteRoundTests()
        : base(ActorTests.Hocon)
    {
        _store = Sys.ActorOf(BareStore.Props([_engine], 0, MergeOf(0xA), _time));
        _rateLimiter = CreateTestProbe();
        _asker = CreateTestProbe();
    }

    [Fact]
    public void Each_caller_should_get_its_responses_for_a_commit_in_one_message()
    {
        var other = CreateTestProbe();
        Together(() =>
        {
            for (ulong number = 1; number <= 40; number++) AssignDot(number % 2 == 0 ? _asker : other, number, $"key-{number}", "x");
        });

        foreach (var (caller, first) in new[] { (other, 1), (_asker, 2) })
        {
            var numbers = Enumerable.Range(0, 20).Select(i => (ulong)(first + 2 * i));
            var assigned = caller.ExpectMsg<Batch<WorkResponse>>(Eventually.Limit);
            Assert.All(assigned.Items, reply => Assert.IsType<DotAssigned>(reply.Message));
            Assert.Equal(numbers, assigned.Items.Select(reply => reply.Number));
            var stored = caller.ExpectMsg<Batch<WorkResponse>>(Eventually.Limit);
            Assert.All(stored.Items, reply => Assert.IsType<ReplicaStored>(reply.Message));
            Assert.Equal(numbers, stored.Items.Select(reply => reply.Number));
        }
    }

    [Fact]
    public void Rows_should_be_looked_up_together_and_once_in_a_round()
    {
        var before = 0;
        Together(() =>
        {
            before = _engine.LookUps.Count;
            for (ulong number = 0; number < 80; number++) AssignDot(_asker, number, $"key-{number % 40}", "x");
        });
        Stored(80);

        var lookUps = _engine.LookUps[before..];
        Assert.Equal(40, lookUps.Sum());
        Assert.InRange(lookUps.Count, 1, 5);
    }

    [Fact]
    public void Writes_to_a_key_should_be_applied_in_order_within_and_across_batches()
    {
        for (var batch = 0; batch < 3; batch++)
        {
            var first = (ulong)batch * 10;
            Together(() =>
            {
                for (var number = first; number < first + 10; number++) AssignDot(_asker, number, "a", $"{number}");
            });
            var assigned = _asker.ExpectMsg<Batch<WorkResponse>>(Eventually.Limit).Items;
            Assert.Equal(
                Enumerable.Range(1, 10).Select(count => first + (ulong)count),
                assigned.Select(reply => Assert.Single(((DotAssigned)reply.Message).Record.Siblings).Dot.Counter));
            Stored(10);
        }
    }

    [Fact]
    public void Failed_writes_should_not_affect_others()
    {
        _engine.IsOnDisk = row => Encoding.UTF8.GetString(row.AsSpan(RowKey.TokenBytes)) == "unknown"
            ? throw new InvalidDataException("the lookup fails")
            : false;
        Together(() =>
        {
            AssignDot(_asker, 1, "a", "x");
            Store(2, "b", [1, 2, 3]);
            AssignDot(_asker, 3, "unknown", "x");
            AssignDot(_asker, 4, "a", "y");
            AssignDot(_asker, 5, "c", "x");
        });

        var now = _asker.ExpectMsg<Batch<WorkResponse>>(Eventually.Limit).Items.ToDictionary(reply => reply.Number, reply => reply.Message);
        Assert.Equal([2ul, 3ul], now.Where(answer => answer.Value is ReplicaRefusal { Reason: RefusalReason.Unreadable }).Select(answer => answer.Key));
        Assert.Equal([1ul, 4ul, 5ul], now.Where(answer => answer.Value is DotAssigned).Select(answer => answer.Key));
        Assert.Equal([1ul, 4ul, 5ul], _asker.ExpectMsg<Batch<WorkResponse>>(Eventually.Limit).Items.Select(reply => reply.Number));
        Assert.Equal(3, _engine.Commits[^1]);
    }

    [Fact]
    public void Hints_should_be_stored_with_their_record_even_if_the_copy_was_removed()
    {
        var record = RecordCodec.Encode(MergeOf(0xB).AssignDot(null, DotRequestOf("a", "x")).Record!);
        _store.Tell(new ReplicaWork(1, new StoreHintsRequest(new ReplicaStore("a"u8.ToArray(), record), [new ReplicaId(0xC)]), Never), _asker);
        _asker.ExpectMsg<WorkResponse>(answer => Assert.IsType<ReplicaStored>(answer.Message), Eventually.Limit);
        Assert.Equal(record, _engine.Get(RowKey.Of("a"u8))!.Value.ToArray());
    }

    [Fact]
    public void Superseding_record_should_be_stored_byte_for_byte()
    {
        var elsewhere = MergeOf(0xB);
        var first = elsewhere.AssignDot(null, DotRequestOf("a", "first")).Record!;
        var second = RecordCodec.Encode(elsewhere.AssignDot(first, DotRequestOf("a", "second")).Record!);
        Store(1, "a", RecordCodec.Encode(first));
        _asker.ExpectMsg<WorkResponse>(answer => Assert.IsType<ReplicaStored>(answer.Message), Eventually.Limit);
        Store(2, "a", second);
        _asker.ExpectMsg<WorkResponse>(answer => Assert.IsType<ReplicaStored>(answer.Message), Eventually.Limit);
        Assert.Equal(second, _engine.Get(RowKey.Of("a"u8))!.Value.ToArray());
    }

    /// <summary>
    /// Three replicas write at random on top of the records they have seen. Writes can be concurrent, retried or superseding.
    /// </summary>
    [Fact]
    public void Storing_a_record_should_equal_merging_it()
    {
        Seeded.Run(300, seed =>
        {
            var random = new Random(seed);
            var replicas = Enumerable.Range(1, 3).Select(id => MergeOf((ulong)id)).ToArray();
            var held = new Record?[3];
            for (var step = 0; step < 12; step++)
            {
                var (at, from) = (random.Next(3), random.Next(3));
                var dotRequest = DotRequestOf("a", "x");
                if (random.Next(3) == 0) dotRequest = dotRequest with { Write = dotRequest.Write with { WriteId = dotRequest.Write.WriteId!.Value.AsRetry() } };
                if (held[from] is not { } incoming || at == from)
                {
                    held[at] = replicas[at].AssignDot(held[at], dotRequest with { SupersedesLocalVersions = random.Next(2) == 0, Supersedes = held[from]?.Vector ?? VersionVector.Empty }).Record;
                    continue;
                }

                var outcome = replicas[at].Store(Token.Of("a"u8), held[at], incoming);
                var merged = held[at] is { } mine ? Record.Merge(mine, incoming) : incoming;
                Assert.Equal(merged, outcome.Record);
                Assert.Equal(!merged.Equals(held[at]), outcome.IsChanged);
                held[at] = outcome.Record;
            }
        });
    }

    private RecordMerge MergeOf(ulong replica) => new(new ReplicaId(replica), new WholeEpoch(1, () => 2), new HybridLogicalClock(_time));

    private AssignDotRequest DotRequestOf(string key, string value) => new()
    {
        Write = new Put(key, value) { WriteId = _writeIds.Next() },
        Supersedes = VersionVector.Empty,
        SupersedesLocalVersions = true,
    };

    private void AssignDot(TestProbe caller, ulong number, string key, string value) =>
        _store.Tell(new ReplicaWork(number, DotRequestOf(key, value), Never), caller);

    private void Store(ulong number, string key, byte[] record) =>
        _store.Tell(new ReplicaWork(number, new ReplicaStore(Encoding.UTF8.GetBytes(key), record), Never), _asker);

    /// <summary>Queues the requests behind an in-flight commit, so that they form one round.</summary>
    private void Together(Action ask)
    {
        using var asked = new ManualResetEventSlim();
        using var committing = new ManualResetEventSlim();
        // The storage actor is blocked, so all requests are in its mailbox when it resumes.
        _engine.BeforeCommit = () =>
        {
            committing.Set();
            Assert.True(asked.Wait(Eventually.Limit), "the test has asked");
            return Task.CompletedTask;
        };
        AssignDot(_rateLimiter, 0, "pace", "x");
        _rateLimiter.ExpectMsg<WorkResponse>(answer => Assert.IsType<DotAssigned>(answer.Message), Eventually.Limit);
        Assert.True(committing.Wait(Eventually.Limit), "the store commits");
        ask();
        _engine.BeforeCommit = () => Task.CompletedTask;
        asked.Set();
        _rateLimiter.ExpectMsg<WorkResponse>(answer => Assert.IsType<ReplicaStored>(answer.Message), Eventually.Limit);
    }

    private void Stored(int count)
    {
        var stored = 0;
        while (stored < count) stored += _asker.ExpectMsg<Batch<WorkResponse>>(Eventually.Limit).Items.Count(reply => reply.Message is ReplicaStored);
    }
}
