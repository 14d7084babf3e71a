using System.Collections.Immutable;
using System.Numerics;
using AkkaKv.Protocol;
using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary>Rings with three replicas, whose nodes take their racks in turn. The output has the figures of the sizing page.</summary>
public sealed class CellPlacementTests(ITestOutputHelper output)
{
    private const int Replicas = 3;

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Growth_to_30_nodes_should_limit_peers(int racks)
    {
        var ring = Found(nodes: 3, racks, heaviest: 1, partitions: 512);
        for (var node = 3; node < 30; node++)
        {
            ring = Settled(RingChange.Apply(ring, [new JoinEdit(CardOf(node, racks, heaviest: 1))]));
            AssertGood(ring);
        }

        AssertGood(Settled(RingChange.Apply(Found(nodes: 30, racks, heaviest: 1, partitions: 512, CellMode.Ignore), [new RegroupEdit()])));
    }

    [Theory]
    [Soak("ordinary-seeds")]
    [InlineData(1, 1)]
    [InlineData(2, 1)]
    [InlineData(3, 1)]
    [InlineData(5, 1)]
    [InlineData(1, 4)]
    [InlineData(3, 4)]
    public void Growth_to_100_nodes_should_limit_peers_and_move_at_most_twice_the_new_shares(int racks, int heaviest)
    {
        var ring = Found(nodes: 3, racks, heaviest, partitions: 2_048);
        var moves = 0.0;
        var shares = 0.0;
        List<double> ratios = [];
        for (var node = 3; node < 100; node++)
        {
            var card = CardOf(node, racks, heaviest);
            var plan = RingPlan.Of(ring, [new JoinEdit(card)]);
            ring = Settled(plan.After);
            var share = (double)Replicas * ring.Partitions.Length * card.Weight / ring.Members.Sum(member => member.Weight);
            moves += plan.Moves;
            shares += share;
            ratios.Add(plan.Moves / share);
            AssertGood(ring);
        }

        output.WriteLine($"{moves / shares:0.00} times the shares; by join, mean {ratios.Average():0.00} and at most {ratios.Max():0.00}; {PairRisk.Of(ring)}");
        Assert.InRange(moves / shares, 0.5, 2);
    }

    [Theory]
    [Soak("ordinary-seeds")]
    [InlineData(1)]
    [InlineData(3)]
    public void Founded_and_regrouped_rings_should_limit_peers(int racks)
    {
        foreach (var nodes in (int[])[12, 30, 99, 300])
        {
            var partitions = (int)BitOperations.RoundUpToPowerOf2((uint)(20 * nodes));
            var founded = Found(nodes, racks, heaviest: 1, partitions);
            var scattered = Found(nodes, racks, heaviest: 1, partitions, CellMode.Ignore);
            var regrouping = RingPlan.Of(scattered, [new RegroupEdit()]);

            AssertGood(founded);
            AssertGood(Settled(regrouping.After));
            output.WriteLine($"{nodes} nodes; regrouping moves {(double)regrouping.Moves / (Replicas * partitions):P0}");
            output.WriteLine($"  one cell: {Describe(scattered)}");
            output.WriteLine($"  small cells: {Describe(founded)}");
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    [InlineData(4)]
    public void Shrinking_and_merging_partitions_should_keep_the_limit(int racks)
    {
        var chance = new Chance(racks);
        var ring = Settled(RingChange.Apply(Found(nodes: 48, racks, heaviest: 1, partitions: 2_048), [new PartitionsEdit(1_024)]));
        ring = PartitionCut.Joined(ring)!;
        for (var left = 0; left < 36; left++)
        {
            AssertGood(ring);
            var leaver = chance.OneOf([.. ring.Members.Where(member => member.TakesShare && member.Rack == $"r{left % racks}")]);
            ring = Settled(RingChange.Apply(ring, [new LeaveEdit(leaver.Name)]));
        }
    }

    [Fact]
    public void Split_should_be_finished_after_partitions_that_could_not_be_redirected()
    {
        var ring = RingChange.Apply(Found(nodes: 10, racks: 1, heaviest: 1, partitions: 256), [new JoinEdit(CardOf(10, racks: 1, heaviest: 1))]);
        ring = ring with { Partitions = [.. ring.Partitions.Select(partition => partition.Next.IsEmpty ? partition : partition with { Phase = MovePhase.Moved })] };

        ring = RingChange.Apply(ring, [.. Enumerable.Range(11, 5).Select(node => new JoinEdit(CardOf(node, racks: 1, heaviest: 1)))]);
        Assert.Null(RingChange.Replanned(ring));
        ring = Settled(RingChange.Replanned(Settled(RingCodec.Decode(RingCodec.Encode(ring))))!);

        AssertGood(ring);
        Assert.Null(RingChange.Replanned(ring));
    }

    [Fact]
    public void Ring_of_an_earlier_release_should_move_only_what_a_change_needs()
    {
        var ring = Found(nodes: 31, racks: 1, heaviest: 1, partitions: 1_024, CellMode.Ignore);

        Assert.Null(RingChange.Replanned(ring));
        Assert.Equal(Replicas * 1_024 / 32, RingPlan.Of(ring, [new JoinEdit(CardOf(31, racks: 1, heaviest: 1))]).Moves);
    }

    [Fact]
    public void Fatal_pairs_should_be_those_that_share_a_partition()
    {
        var ring = Found(nodes: 6, racks: 1, heaviest: 1, partitions: 8);

        Assert.Equal(new PairRisk(2, 6.0 / 15), PairRisk.Of(ring with { Partitions = [new([0, 1, 2], 1), new([3, 4, 5], 1)] }));
        Assert.Equal(new PairRisk(4, 0), PairRisk.Of(ring with { Partitions = [new([0, 1, 2, 3, 4], 1)] }));
        Assert.Equal(new PairRisk(1, 9.0 / 15), PairRisk.Of(ring with { Partitions = [new([0, 1], 1)] }));
    }

    /// <summary>Checks the peers, the racks, and the load against the optimum without cells.</summary>
    private static void AssertGood(RingDocument ring)
    {
        var members = ring.Members.Where(member => member.TakesShare).ToList();
        var racks = members.Select(member => member.Rack).Distinct().ToList();
        var risk = PairRisk.Of(ring);
        Assert.True(risk.MostPeers <= CellRules.PeerLimit, $"{members.Count} nodes: {risk}");
        var rackCounts = ring.Partitions.Select(partition => partition.Owners.DistinctBy(owner => ring.Members[owner].Rack).Count());
        Assert.Equal(Math.Min(Replicas, racks.Count), rackCounts.Min());

        var nodes = members.ConvertAll(member => new ClaimNode(0, racks.IndexOf(member.Rack), member.Weight));
        var targets = ClaimTargets.Of(nodes, ring.Partitions.Length, Replicas, new int[nodes.Count]);
        var optimum = targets.Zip(nodes, (target, node) => (double)target / node.Weight).Max();
        var loads = ring.Partitions.SelectMany(partition => partition.Owners).CountBy(owner => owner).ToList();
        Assert.Equal(members.Count, loads.Count);
        Assert.InRange(loads.Max(load => (double)load.Value / ring.Members[load.Key].Weight), optimum, 1.05 * optimum);
    }

    /// <summary>The rebuild after a loss is in units of one node's data. Its duration follows the busiest sender or receiver.</summary>
    private static string Describe(RingDocument ring)
    {
        var risk = PairRisk.Of(ring);
        var nodes = ring.Members.Length;
        var share = (double)Replicas * ring.Partitions.Length / nodes;
        var copies = RingPlan.Of(ring, [new RemoveEdit("n0")]).Copies.ToList();
        var busiest = copies.CountBy(copy => copy.Source).Concat(copies.CountBy(copy => copy.Target)).Max(count => count.Value);
        var affected = Replicas / (risk.FatalShare * nodes * (nodes - 1) / 2);
        return $"{risk.MostPeers} peers, {risk.FatalShare:P0} fatal pairs, each {affected:P2} of keys; rebuild {copies.Count / share:0.0}, busiest {busiest / share:P0}";
    }

    private static MemberCard CardOf(int node, int racks, int heaviest) =>
        new($"n{node}", (ulong)node + 1, "host", 1, "", $"r{node % racks}", 1 + (node % heaviest));

    private static RingDocument Settled(RingDocument ring) =>
        ring with { Partitions = [.. ring.Partitions.Select(partition => new Partition(partition.Target, ring.Epoch))] };

    private static RingDocument Found(int nodes, int racks, int heaviest, int partitions, CellMode mode = CellMode.Keep)
    {
        ImmutableArray<RingMember> members =
        [
            .. Enumerable.Range(0, nodes).Select(node => CardOf(node, racks, heaviest)).Select(card =>
                new RingMember(card.Name, new ReplicaId(card.Replica), card.Host, card.Port, "", card.Rack, card.Weight, RingMemberState.Member)),
        ];
        return new RingDocument
        {
            ClusterId = Guid.Empty,
            Epoch = 1,
            Members = members,
            Partitions = [.. ClaimPlanner.Claim(members, partitions, [new("", Replicas)], mode: mode).Select(owners => new Partition(owners, 1))],
            Replicas = Replicas,
            WriteQuorum = 2,
            ReadQuorum = 2,
            ContextKey = [.. new byte[32]],
        };
    }
}
