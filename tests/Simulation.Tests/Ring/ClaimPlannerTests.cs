using System.Collections.Immutable;
using System.Numerics;
using AkkaKv.Protocol;
using CsCheck;
using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary>Properties of every placement, for 1 to 100 nodes on 1 to 5 racks in 1 to 3 data centers, with weights from 1 to 8.</summary>
public sealed class ClaimPlannerTests
{
    private static readonly Gen<Cluster> Clusters = Any(maximumNodes: 100);
    private static readonly Gen<Cluster> SmallClusters = Any(maximumNodes: 24);

    private readonly ITestOutputHelper _output;

    public ClaimPlannerTests(ITestOutputHelper output) => _output = output;

    [Fact]
    [Trait("Category", "Slow")]
    public void Every_data_center_should_have_its_n_distinct_owners_in_as_many_racks_as_there_are() => Clusters.Sample(cluster =>
    {
        var claim = cluster.Claim();
        foreach (var dataCenter in cluster.Replicas)
        {
            var racks = cluster.In(dataCenter.Name).Select(member => member.Rack).Distinct().Count();
            foreach (var list in claim)
            {
                var owners = list.Select(place => cluster.Members[place]).Where(member => member.DataCenter == dataCenter.Name).ToList();
                Assert.Equal(dataCenter.Replicas, owners.Distinct().Count());
                Assert.Equal(Math.Min(dataCenter.Replicas, racks), owners.Select(member => member.Rack).Distinct().Count());
            }
        }

        Assert.All(claim, list => Assert.Equal(list.Order(), list.Distinct().Order()));
    }, iter: 40, threads: 1);

    [Fact]
    public void Claim_should_be_the_same_every_time() => SmallClusters.Sample(cluster =>
        Assert.Equal(cluster.Claim().SelectMany(owners => owners), cluster.Claim().SelectMany(owners => owners)), iter: 20, threads: 1);

    [Fact]
    [Trait("Category", "Slow")]
    public void Load_should_be_within_5_percent_of_the_optimum_for_n_weights_and_racks() => Clusters.Sample(cluster =>
    {
        var loads = cluster.Loads(cluster.Claim());
        foreach (var dataCenter in cluster.Replicas)
        {
            var best = cluster.LeastLoadPerWeight(dataCenter);
            var worst = cluster.In(dataCenter.Name).Max(member => (double)loads[member] / member.Weight);
            Assert.True(worst <= 1.05 * best, $"{dataCenter}: {worst:0.000} partitions per weight, {best:0.000} are possible.");
        }
    }, iter: 40, threads: 1);

    [Fact]
    [Trait("Category", "Slow")]
    public void Equal_nodes_on_equal_racks_should_be_within_5_percent_of_the_mean_load()
    {
        var worst = (Ratio: 0.0, Shape: "");
        foreach (var nodes in (int[])[1, 2, 3, 4, 5, 6, 7, 9, 10, 12, 15, 20, 30, 40, 60, 100])
        {
            foreach (var racks in Enumerable.Range(1, 5).Where(racks => nodes % racks == 0))
            {
                for (var replicas = 1; replicas <= Math.Min(5, nodes); replicas++)
                {
                    var cluster = new Cluster(
                        [.. Enumerable.Range(0, nodes).Select(place => Member(place, "dc1", $"r{place % racks}", 1))], replicas);
                    var loads = cluster.Loads(cluster.Claim()).Values;
                    var ratio = loads.Max() / loads.Average();
                    if (ratio > worst.Ratio) worst = (ratio, $"{nodes} nodes, {racks} racks, N={replicas}, Q={cluster.Partitions}");
                    Assert.True(
                        ratio <= 1.05, $"{ratio:0.000} of the mean: {nodes} nodes, {racks} racks, N={replicas}, Q={cluster.Partitions}");
                }
            }
        }

        _output.WriteLine($"load max/mean at worst {worst.Ratio:0.000}: {worst.Shape}");
    }

    [Fact]
    public void Primary_owners_should_be_proportional_to_owned_partitions() => SmallClusters.Sample(cluster =>
    {
        var claim = cluster.Claim();
        var loads = cluster.Loads(claim);
        var skip = 0;
        foreach (var dataCenter in cluster.Replicas)
        {
            var at = skip;
            foreach (var member in cluster.In(dataCenter.Name))
            {
                var fair = (double)loads[member] / dataCenter.Replicas;
                Assert.InRange(claim.Count(owners => cluster.Members[owners[at]] == member), Math.Floor(fair), Math.Ceiling(fair));
            }

            skip += dataCenter.Replicas;
        }
    }, iter: 40, threads: 1);

    [Fact]
    [Trait("Category", "Slow")]
    public void Join_or_leave_within_a_cell_should_move_at_most_10_percent_more_than_the_nodes_share()
    {
        var forced = 0.0;
        var worst = (Ratio: 0.0, Shape: "");
        foreach (var nodes in (int[])[3, 4, 5, 6, 8, 9, 12, 20, 50, 99])
        {
            foreach (var racks in (int[])[1, 3, 5])
            {
                for (var replicas = 1; replicas <= Math.Min(3, nodes); replicas++)
                {
                    var few = new Cluster(
                        [.. Enumerable.Range(0, nodes).Select(place => Member(place, "dc1", $"r{place % racks}", 1))], replicas);
                    var many = few with { Members = few.Members.Add(Member(nodes, "dc1", $"r{nodes % racks}", 1)) };
                    Measure(few, many, "joins");
                    Measure(
                        many, few with { Members = [.. few.Members, many.Members[^1] with { State = RingMemberState.Removed }] }, "leaves");
                }
            }
        }

        _output.WriteLine(
            $"moves at worst {worst.Ratio:0.000} of the least: {worst.Shape}; {forced:0.000} where a rack is in every partition");

        void Measure(Cluster before, Cluster after, string what)
        {
            var previous = ClaimPlanner.Claim(before.Members, before.Partitions, before.Replicas, mode: CellMode.Ignore);
            var claim = ClaimPlanner.Claim(after.Members, before.Partitions, after.Replicas, previous, CellMode.Ignore);
            var moved = claim.Zip(previous, (now, then) => now.Except(then).Count()).Sum();
            var (had, has) = (before.Loads(previous), after.Loads(claim));
            // Every partition that a node gains has to move, so this is a lower bound for these loads.
            var least = after.Members.Sum(member => Math.Max(0, has.GetValueOrDefault(member) - had.GetValueOrDefault(member)));
            var ratio = (double)moved / Math.Max(1, least);
            var shape = $"{what} {before.Members.Length} nodes, {after.Racks} racks, N={after.N}: {moved} moves, {least} at least";
            // When a rack must be added to every partition, owners on other racks are displaced and gain partitions elsewhere. The sum does
            // not account for these forced moves.
            var isForced = after.Racks > 1
                && has.GroupBy(load => load.Key.Rack).Any(rack => rack.Sum(load => load.Value) == before.Partitions);
            if (isForced) forced = Math.Max(forced, ratio);
            else if (ratio > worst.Ratio) worst = (ratio, shape);
            Assert.True(moved <= (isForced ? 1.35 : 1.1) * least, shape);
            if (after.Racks == 1 && what == "joins")
                Assert.True(least <= 1.1 * before.Partitions * after.N / (before.Members.Length + 1) + 1, $"More than the new node's share: {shape}");
        }
    }

    [Fact]
    public void Claim_after_any_change_should_be_as_good_as_a_first_one() =>
        Gen.Select(SmallClusters, Gen.Int[0, 1000]).Sample((cluster, which) =>
    {
        var previous = cluster.Claim();
        var gone = which % cluster.Members.Length;
        var members = cluster.Members.SetItem(gone, cluster.Members[gone] with { State = RingMemberState.Removed })
            .Add(Member(cluster.Members.Length, cluster.Members[gone].DataCenter, $"r{which % 6}", 1 + which % 8));
        var after = cluster with { Members = members };
        var loads = after.Loads(ClaimPlanner.Claim(members, cluster.Partitions, cluster.Replicas, previous));
        Assert.DoesNotContain(members[gone], loads.Keys);
        foreach (var dataCenter in cluster.Replicas)
        {
            var worst = after.In(dataCenter.Name).Max(member => (double)loads.GetValueOrDefault(member) / member.Weight);
            Assert.True(worst <= 1.05 * after.LeastLoadPerWeight(dataCenter));
        }
    }, iter: 40, threads: 1);

    [Fact]
    public void Nothing_should_move_where_nothing_changes() => SmallClusters.Sample(cluster =>
    {
        var claim = cluster.Claim();
        var again = ClaimPlanner.Claim(cluster.Members, cluster.Partitions, cluster.Replicas, claim);
        Assert.Equal(claim.SelectMany(owners => owners), again.SelectMany(owners => owners));
    }, iter: 30, threads: 1);

    [Fact]
    public void Hundred_nodes_and_2048_partitions_should_be_planned_in_seconds()
    {
        var cluster = new Cluster([.. Enumerable.Range(0, 100).Select(place => Member(place, "dc1", $"r{place % 5}", 1 + place % 8))], 3);
        Assert.Equal(2048, cluster.Partitions);
        var begun = System.Diagnostics.Stopwatch.GetTimestamp();
        var claim = cluster.Claim();
        var took = System.Diagnostics.Stopwatch.GetElapsedTime(begun);
        _output.WriteLine($"100 nodes, 2048 partitions: {took.TotalMilliseconds:0} ms");
        Assert.Equal(2048, claim.Length);
        Assert.True(took < TimeSpan.FromSeconds(30), $"It took {took}.");
    }

    [Fact]
    public void Impossible_placement_should_be_explained()
    {
        ImmutableArray<RingMember> members = [Member(0, "east", "r1", 1), Member(1, "east", "r2", 1), Member(2, "west", "r1", 1)];
        var few = Assert.IsType<TooFewNodes>(PlacementError.Of(members, [new("east", 2), new("west", 2)]));
        Assert.Equal(("west", 1, 2), (few.DataCenter, few.Nodes, few.Replicas));
        Assert.Equal("west", Assert.IsType<DataCenterWithoutReplicas>(PlacementError.Of(members, [new("east", 2)])).DataCenter);
        Assert.Equal(new TooFewNodes("north", 0, 1), PlacementError.Of(members, [new("east", 1), new("west", 1), new("north", 1)]));
        Assert.Null(PlacementError.Of(members, [new("east", 2), new("west", 1)]));
        Assert.Contains(few.Message, Assert.Throws<ArgumentException>(
            () => ClaimPlanner.Claim(members, 16, [new("east", 2), new("west", 2)])).Message, StringComparison.Ordinal);
        Assert.Equal(
            new TooFewRacks("east", 2, 3),
            Assert.Single(PlacementError.WarningsOf(members.Add(Member(3, "east", "r2", 1)), [new("east", 3), new("west", 1)])));
    }

    [Fact]
    public void Fallbacks_should_prefer_the_local_data_center_and_spread_over_racks() => SmallClusters.Sample(cluster =>
    {
        var ring = cluster.Ring();
        foreach (var near in ring.DataCenters)
        {
            var fallbacks = ring.FallbacksOf(0, near).ToList();
            var abroad = fallbacks.FindIndex(member => ring.DataCenterOf(member) != near);
            Assert.True(abroad < 0 || fallbacks.Skip(abroad).All(member => ring.DataCenterOf(member) != near));
            if (fallbacks.Count == 0) continue;
            var taken = ring.OwnersIn(0, ring.DataCenterOf(fallbacks[0])).GroupBy(owner => owner.Rack)
                .ToDictionary(rack => rack.Key, rack => rack.Count());
            var least = fallbacks.Where(member => ring.DataCenterOf(member) == ring.DataCenterOf(fallbacks[0]))
                .Min(member => taken.GetValueOrDefault(member.Rack));
            Assert.Equal(least, taken.GetValueOrDefault(fallbacks[0].Rack));
        }
    }, iter: 40, threads: 1);

    [Fact]
    public void Walk_beyond_the_owners_should_meet_every_other_member_once() => SmallClusters.Sample(cluster =>
    {
        var ring = cluster.Ring();
        for (var partition = 0; partition < ring.Document.Partitions.Length; partition++)
        {
            var walk = ring.OwnersOf(partition).Concat(ring.FallbacksOf(partition, ring.DataCenters[^1])).Select(member => member.Name)
                .ToList();
            Assert.Equal(walk.Count, walk.Distinct().Count());
            Assert.Equal(cluster.Members.Length, walk.Count);
        }
    }, iter: 30, threads: 1);

    [Fact]
    public void Tokens_should_fall_into_the_partitions_that_begin_before_them() => Gen.Select(SmallClusters, Gen.ULong)
        .Sample((cluster, value) =>
    {
        var ring = cluster.Ring();
        var token = new Token(value);
        var partition = ring.PartitionOf(token);
        Assert.True(ring.StartOf(partition) <= token);
        if (partition + 1 < ring.Document.Partitions.Length) Assert.True(token < ring.StartOf(partition + 1));
        Assert.Equal(partition, ring.PartitionOf(ring.StartOf(partition)));
        Assert.Equal(1.0, ring.Members.Sum(member => ring.ShareOf(member.ReplicaId)), 6);
    }, iter: 30, threads: 1);

    [Fact]
    public void Ring_with_a_duplicate_or_reserved_replica_id_should_be_rejected()
    {
        var ring = new Cluster([.. Enumerable.Range(0, 3).Select(place => Member(place, "dc1", "r1", 1))], 2).Ring().Document;
        foreach (var replica in (ReplicaId[])[ring.Members[1].ReplicaId, VersionActor.Agreement.Replica])
        {
            var members = ring.Members.SetItem(0, ring.Members[0] with { ReplicaId = replica });
            Assert.Throws<InvalidDataException>(() => new Ring(ring with { Members = members }));
        }
    }

    [Fact]
    public void Ring_that_contradicts_itself_should_be_rejected()
    {
        var ring = new Cluster([.. Enumerable.Range(0, 3).Select(place => Member(place, "dc1", "r1", 1))], 2).Ring().Document;
        Assert.Throws<InvalidDataException>(() => new Ring(ring with { Partitions = [.. ring.Partitions.Skip(1)] }));
        Assert.Throws<InvalidDataException>(() => new Ring(ring with { Partitions = [ring.Partitions[0] with { Owners = [0, 0] }] }));
        Assert.Throws<InvalidDataException>(() => new Ring(ring with { Partitions = [ring.Partitions[0] with { Owners = [0, 3] }] }));
        Assert.Throws<InvalidDataException>(() => new Ring(ring with { Partitions = [ring.Partitions[0] with { Next = [1, 1], Phase = MovePhase.Pending }] }));
    }

    private static RingMember Member(int place, string dataCenter, string rack, int weight) => new(
        $"node{place}", new ReplicaId((ulong)place + 1), "host", 1, dataCenter, rack, weight, RingMemberState.Member);

    private static Gen<Cluster> Any(int maximumNodes) =>
        from dataCenters in Gen.Int[1, 3]
        from replicas in Gen.Int[1, 5]
        from racks in Gen.Int[1, 5]
        from nodes in Gen.Int[replicas * dataCenters, Math.Max(replicas * dataCenters, maximumNodes)]
        from drawn in Gen.Select(Gen.Int[1, 8], Gen.Int[1, racks]).Array[nodes]
        select new Cluster(
            [.. drawn.Select((node, place) => Member(place, $"dc{place % dataCenters}", $"r{node.Item2}", node.Item1))], replicas);

    /// <summary>A set of nodes, with N replicas in each data center.</summary>
    private sealed record Cluster(ImmutableArray<RingMember> Members, int N)
    {
        public int Partitions => (int)BitOperations.RoundUpToPowerOf2((uint)(20 * Members.Length));

        public int Racks => Members.Select(member => member.Rack).Distinct().Count();

        public ImmutableArray<DataCenterReplicas> Replicas => ClaimPlanner.ReplicasOf(Members, N, new Dictionary<string, int>());

        public IEnumerable<RingMember> In(string dataCenter) =>
            Members.Where(member => member.State == RingMemberState.Member && member.DataCenter == dataCenter);

        public ImmutableArray<ImmutableArray<int>> Claim() => ClaimPlanner.Claim(Members, Partitions, Replicas);

        public Dictionary<RingMember, int> Loads(ImmutableArray<ImmutableArray<int>> claim) =>
            claim.SelectMany(owners => owners).GroupBy(place => Members[place]).ToDictionary(group => group.Key, group => group.Count());

        /// <summary>
        /// The minimum, over all assignments of whole partitions, of the maximum load per weight, found by trying bounds. Under a bound b,
        /// a node takes at most min(Q, floor(b * weight)). A rack takes at most Q if there are N racks, and at least Q if there are fewer.
        /// </summary>
        public double LeastLoadPerWeight(DataCenterReplicas dataCenter)
        {
            var racks = In(dataCenter.Name).GroupBy(member => member.Rack).Select(rack => rack.ToList()).ToList();
            var bounds = In(dataCenter.Name).Select(member => member.Weight).Distinct()
                .SelectMany(weight => Enumerable.Range(1, Partitions).Select(load => (double)load / weight)).Distinct().Order().ToList();
            var (low, high) = (0, bounds.Count - 1);
            while (low < high)
            {
                var middle = (low + high) / 2;
                if (IsPossible(bounds[middle])) high = middle;
                else low = middle + 1;
            }

            return bounds[low];

            bool IsPossible(double bound)
            {
                var rooms = racks.Select(rack => rack.Sum(member => Math.Min(Partitions, (long)Math.Floor(bound * member.Weight + 1e-9))))
                    .ToList();
                return racks.Count >= dataCenter.Replicas
                    ? rooms.Sum(room => Math.Min(Partitions, room)) >= (long)Partitions * dataCenter.Replicas
                    : rooms.TrueForAll(room => room >= Partitions) && rooms.Sum() >= (long)Partitions * dataCenter.Replicas;
            }
        }

        public Ring Ring() => new(new RingDocument
        {
            ClusterId = Guid.Empty,
            Epoch = 1,
            Members = Members,
            Partitions = [.. Claim().Select(owners => new Partition(owners, 1))],
            Replicas = Replicas.Sum(dataCenter => dataCenter.Replicas),
            DataCenters = Replicas.Length > 1 ? Replicas : [],
            WriteQuorum = 1,
            ReadQuorum = 1,
            ContextKey = [.. new byte[32]],
        });
    }
}
