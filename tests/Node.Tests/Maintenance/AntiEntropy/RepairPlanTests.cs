using AkkaKv.Protocol;
using Microsoft.Extensions.Time.Testing;

namespace AkkaKv.Node.Tests;

public sealed class RepairPlanTests
{
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(10);

    private static readonly ExchangeReport Equal = new() { Outcome = ExchangeOutcome.Equal };
    private static readonly ExchangeReport Failed = new() { Outcome = ExchangeOutcome.Failed };

    private readonly FakeTimeProvider _time = new(DateTimeOffset.UnixEpoch.AddYears(56));
    private readonly RepairLog _log;

    public RepairPlanTests() => _log = new RepairLog(_time);

    [Fact]
    public void Pairwise_exchanges_should_cover_all_owners()
    {
        var ring = RingOf([0, 1, 2]);
        var pairs = Enumerable.Range(0, 3).Select(place =>
        {
            var log = new RepairLog(_time);
            log.Use(ring, Member(place));
            return (Member(place), RepairPlan.Next(ring, Member(place), log, _ => true, _time.GetUtcNow(), Interval)!.Value.Peer);
        });
        Assert.Equal([(Member(0), Member(1)), (Member(1), Member(2)), (Member(2), Member(0))], pairs);
    }

    [Fact]
    public void Exchange_with_another_data_center_should_follow_a_local_one()
    {
        var document = RingOf([1, 0, 2]).Document;
        var ring = new Ring(document with
        {
            Members = [.. document.Members.Select((member, index) => member with { DataCenter = index < 2 ? "east" : "west" })],
            DataCenters = [new DataCenterReplicas("east", 2), new DataCenterReplicas("west", 1)],
        });
        _log.Use(ring, Member(0));
        for (var interval = 0; interval < 2; interval++)
        {
            Assert.Equal((0, Member(1)), Next(ring));
            _log.Add(0, Member(1), Equal, ringEpoch: 1);
            Assert.Null(Next(ring, owner => owner != Member(2)));
            Assert.Equal((0, Member(2)), Next(ring));
            _log.Add(0, Member(2), Equal, ringEpoch: 1);
            Assert.Null(Next(ring));
            _time.Advance(Interval);
        }
    }

    [Fact]
    public void Unreachable_owner_should_be_skipped()
    {
        var ring = RingOf([0, 1, 2]);
        _log.Use(ring, Member(0));
        Assert.Equal((0, Member(2)), Next(ring, peer => peer != Member(1)));
        Assert.Null(Next(ring, _ => false));
    }

    [Fact]
    public void Each_partition_should_be_compared_once_per_interval_oldest_first()
    {
        var ring = RingOf([0, 1], [1, 2], [2, 0], [0, 2]);
        _log.Use(ring, Member(0));
        Assert.Equal([0, 2, 3], _log.Owned);

        var order = new List<int>();
        while (Next(ring) is var (partition, peer))
        {
            order.Add(partition);
            _log.Add(partition, peer, Equal, ringEpoch: 1);
            _time.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.Equal([0, 2, 3], order);
        Assert.Equal(3, _log.OldestSeconds, precision: 3);
        _time.Advance(Interval - TimeSpan.FromSeconds(3));
        Assert.Equal(0, Next(ring)!.Value.Partition);
        _log.Add(0, Member(1), Equal, ringEpoch: 1);
        Assert.Null(Next(ring));
    }

    [Fact]
    public void Failed_exchange_should_be_retried_after_a_delay()
    {
        var ring = RingOf([0, 1]);
        _log.Use(ring, Member(0));
        _log.Add(0, Member(1), Failed, ringEpoch: 1);
        Assert.Null(Next(ring));
        _time.Advance(TimeSpan.FromSeconds(31));
        Assert.NotNull(Next(ring));
        // This says nothing about the replicas' contents.
        Assert.Equal(31, _log.OldestSeconds, precision: 3);
        Assert.Null(_log.Of(0)!.WholeAt);
    }

    [Fact]
    public void Clock_that_falls_back_should_not_keep_partitions_from_being_compared()
    {
        var ring = RingOf([0, 1]);
        var log = new RepairLog(_time);
        log.Use(ring, Member(0));
        log.Add(0, Member(1), Equal, ringEpoch: 1);
        Assert.NotNull(RepairPlan.Next(ring, Member(0), log, _ => true, _time.GetUtcNow().AddYears(-1), Interval));
    }

    /// <summary>Data on one of five owners must reach three, so each owner compares with two others.</summary>
    [Fact]
    public void Owners_should_be_compared_until_a_majority_holds_everything_before_keys_become_strong()
    {
        var ring = RingOf([0, 1, 2, 3, 4]);
        _log.Use(ring, Member(0));
        _log.Add(0, Member(1), Equal, ringEpoch: 1);
        var becoming = new Ring(
            RuleChange.Fenced(ring.Document with { Epoch = 2, ConflictRules = [new ConflictRule([], ConflictPolicy.NearlyStrong)] }));
        _log.Use(becoming, Member(0));
        _log.Add(0, Member(1), Equal, ringEpoch: 1);
        Assert.Equal((0, Member(1)), Next(becoming));
        _log.Add(0, Member(1), Equal, ringEpoch: 2);
        Assert.False(_log.IsComparedSince(2));
        Assert.Equal((0, Member(2)), Next(becoming));
        _log.Add(0, Member(2), Equal, ringEpoch: 2);
        Assert.Null(Next(becoming));
        Assert.True(_log.IsComparedSince(2));
        Assert.False(_log.IsComparedSince(3));

        _log.Use(new Ring(becoming.Document with { Epoch = 3 }), Member(0));
        Assert.True(_log.IsComparedSince(3));
        _log.Use(new Ring(RuleChange.Fenced(becoming.Document with { Epoch = 4 })), Member(0));
        Assert.False(_log.IsComparedSince(4));
    }

    private (int Partition, ReplicaId Peer)? Next(Ring ring, Func<ReplicaId, bool>? isReachable = null) =>
        RepairPlan.Next(ring, Member(0), _log, isReachable ?? (_ => true), _time.GetUtcNow(), Interval);

    private static ReplicaId Member(int place) => new((ulong)place + 1);

    private static Ring RingOf(params int[][] owners) => new(new RingDocument
    {
        ClusterId = Guid.NewGuid(),
        Epoch = 1,
        Members = [.. Enumerable.Range(0, 5)
            .Select(place => new RingMember($"n{place}", Member(place), "h", 1, "dc1", "r1", 1, RingMemberState.Member))],
        Partitions = [.. owners.Select(places => new Partition([.. places], 1))],
        Replicas = owners[0].Length,
        WriteQuorum = 1,
        ReadQuorum = 1,
        ContextKey = [.. new byte[32]],
    });
}
