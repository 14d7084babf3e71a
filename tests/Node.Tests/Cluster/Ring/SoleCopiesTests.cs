using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>The node is the only one in the tiebreaker, and owns both partitions.</summary>
public sealed class SoleCopiesTests : IDisposable
{
    private static readonly string[] DataCenters = ["central", "east", "east", "west", "west"];
    private static readonly ReplicaId Self = new(1);
    private static readonly ReplicaId East = new(2);

    private readonly LoneNode _node = new();

    private PeerProgressFile Progress => _node.Parts.Peers.Progress;

    public void Dispose() => _node.Dispose();

    [Fact]
    public void New_node_should_have_none_unless_the_ring_accepts_single_copies()
    {
        Assert.False(Start(starts: 1, RingOf() with { WriteQuorum = 1 }).AreRuledOut);
        Assert.True(Start(starts: 1, RingOf()).AreRuledOut);
    }

    [Fact]
    public void Upgraded_node_should_first_deliver_its_hints_and_compare_every_partition()
    {
        var copies = Start(starts: 5, RingOf());
        copies.OnCompared(0, East, ringEpoch: 1);
        copies.Check(hasHints: false);
        Assert.False(copies.AreRuledOut);

        copies.OnCompared(1, East, ringEpoch: 1);
        copies.Check(hasHints: true);
        Assert.False(copies.AreRuledOut);

        copies.Check(hasHints: false);
        Assert.True(copies.AreRuledOut);
    }

    [Fact]
    public void Result_should_survive_a_restart_but_not_a_start_of_an_earlier_release()
    {
        Start(starts: 1, RingOf());

        Assert.True(Start(starts: 2, RingOf()).AreRuledOut);
        Assert.False(Start(starts: 4, RingOf()).AreRuledOut);
        Assert.False(Start(starts: 5, RingOf()).AreRuledOut);
    }

    [Fact]
    public void Comparisons_should_count_only_since_the_data_center_became_a_tiebreaker()
    {
        var copies = Start(starts: 1, RingOf() with { DataCenters = [new("central", 1), new("east", 2), new("west", 1)] });
        copies.Use(RingOf() with { Epoch = 2 });
        foreach (var epoch in new[] { 1, 2 })
        {
            copies.OnCompared(0, East, epoch);
            copies.OnCompared(1, East, epoch);
            copies.Check(hasHints: false);
            Assert.Equal(epoch == 2, copies.AreRuledOut);
        }
    }

    private static RingDocument RingOf()
    {
        var ring = Rings.Of([.. Enumerable.Range(1, 5).Select(number => new ReplicaId((ulong)number))]);
        return ring with
        {
            Epoch = 1,
            Members = [.. ring.Members.Select((member, index) => member with { DataCenter = DataCenters[index] })],
            DataCenters = [new("central", 1), new("east", 2), new("west", 2)],
            Replicas = 5,
            Partitions = [new Partition([0, 1, 2, 3, 4], ChangedInEpoch: 1), new Partition([0, 1, 2, 3, 4], ChangedInEpoch: 1)],
        };
    }

    private SoleCopies Start(ulong starts, RingDocument ring)
    {
        var copies = new SoleCopies(Self, Progress, starts);
        copies.Use(ring);
        return copies;
    }
}
