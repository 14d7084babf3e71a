using System.Collections.Immutable;
using System.Globalization;
using System.Numerics;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>One ring change within a cell: a node joins or leaves.</summary>
/// <param name="Nodes">The node count before the change.</param>
/// <param name="Racks">The number of racks, assigned round-robin.</param>
/// <param name="HasWeights">True for weights that cycle from 1 to 8, false for equal weights.</param>
/// <param name="IsJoin">True if a node joins, false if the last node leaves.</param>
internal sealed record PlannerCase(int Nodes, int Racks, bool HasWeights, bool IsJoin)
{
    private const int Replicas = 3;
    private const int PartitionsPerNode = 20;
    private const int HeaviestWeight = 8;

    /// <summary>The partition count Q: at least 20 per node, both before and after the change.</summary>
    public int Partitions => (int)BitOperations.RoundUpToPowerOf2((uint)(PartitionsPerNode * Math.Max(Nodes, After)));

    private int After => IsJoin ? Nodes + 1 : Nodes - 1;

    /// <summary>A short description.</summary>
    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture, $"{Nodes} -> {After} nodes, {Racks} racks, {(HasWeights ? "weights 1..8" : "equal weights")}, Q={Partitions}");

    /// <summary>Plans the change and measures the result.</summary>
    public PlannerFigures Run()
    {
        var all = Math.Max(Nodes, After);
        ImmutableArray<RingMember> members = [.. Enumerable.Range(0, all).Select(Member)];
        ImmutableArray<DataCenterReplicas> replicas = [new("", Replicas)];
        var before = IsJoin ? members.RemoveAt(all - 1) : members;
        var after = IsJoin ? members : members.SetItem(all - 1, members[all - 1] with { State = RingMemberState.Leaving });
        var previous = ClaimPlanner.Claim(before, Partitions, replicas, mode: CellMode.Ignore);
        var claim = ClaimPlanner.Claim(after, Partitions, replicas, previous, CellMode.Ignore);

        var has = Loads(claim, all);
        var active = Enumerable.Range(0, After).ToList();
        var moves = claim.Zip(previous, (now, then) => now.Except(then).Count()).Sum();
        var least = LeastMoves.Between(previous, claim, [.. Enumerable.Range(0, all).Select(place => place % Racks)], Replicas);
        var mean = (double)Partitions * Replicas / active.Sum(place => members[place].Weight);
        var worst = active.Max(place => (double)has[place] / members[place].Weight);
        return new PlannerFigures(worst / mean, worst / Best([.. active.Select(place => members[place])]), (double)moves / Math.Max(1, least), moves);
    }

    private RingMember Member(int place) => new(
        string.Create(CultureInfo.InvariantCulture, $"n{place + 1}"), new ReplicaId((ulong)place + 1), "host", 1, "",
        string.Create(CultureInfo.InvariantCulture, $"r{place % Racks}"), HasWeights ? 1 + place % HeaviestWeight : 1, RingMemberState.Member);

    private static int[] Loads(ImmutableArray<ImmutableArray<int>> claim, int nodes)
    {
        var loads = new int[nodes];
        foreach (var owner in claim.SelectMany(owners => owners)) loads[owner]++;
        return loads;
    }

    /// <summary>
    /// The lowest achievable maximum load per weight, found by search. Under a bound b, a node takes at most Q and at most floor(b *
    /// weight) partitions. With at least N racks, a rack takes at most Q; with fewer, each takes at least Q.
    /// </summary>
    private double Best(ImmutableArray<RingMember> members)
    {
        var racks = members.GroupBy(member => member.Rack).Select(rack => rack.ToList()).ToList();
        var bounds = members.Select(member => member.Weight).Distinct()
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
            var rooms = racks.Select(rack => rack.Sum(member => Math.Min(Partitions, (long)Math.Floor(bound * member.Weight + 1e-9)))).ToList();
            return racks.Count >= Replicas
                ? rooms.Sum(room => Math.Min(Partitions, room)) >= (long)Partitions * Replicas
                : rooms.TrueForAll(room => room >= Partitions) && rooms.Sum() >= (long)Partitions * Replicas;
        }
    }
}

/// <summary>The quality of a plan.</summary>
/// <param name="LoadByMean">The maximum load per weight, divided by the mean.</param>
/// <param name="LoadByBest">The maximum load per weight, divided by the optimum for N, the weights and the racks.</param>
/// <param name="MovesByLeast">The replica moves, divided by the minimum that reaches these loads with distinct nodes and racks.</param>
/// <param name="Moves">The number of replica moves.</param>
internal sealed record PlannerFigures(double LoadByMean, double LoadByBest, double MovesByLeast, int Moves);
