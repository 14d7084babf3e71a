using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A cluster with three members in each data center, and a spare in the first.</summary>
/// <param name="replicas">N in each data center.</param>
internal sealed class SiteLayout(params int[] replicas)
{
    /// <summary>True for three spares in a further data center instead.</summary>
    public bool HasSpareSite { get; init; }

    public PlantedBug Bug { get; init; }

    public static SiteLayout Draw(int seed) => new(new Chance(seed ^ 0x5eed).OneOf<int[]>([[3, 1], [3, 2], [3, 3], [2, 2, 1], [3, 3, 1]]));

    /// <summary>Ends a member of the first data center, and commits the ring that replaces it with the spare.</summary>
    public static void Replace(Simulation simulation, SimNode lost)
    {
        lost.Retire();
        foreach (var node in simulation.Nodes) node.Believe(lost, isReachable: false);
        var edit = new ReplaceEdit(lost.Id, SimMoves.CardOf(simulation.Nodes[^1]), IsLost: true);
        simulation.Moves.Decide(RingChange.Apply(simulation.Ring.Document, [edit]));
    }

    /// <summary>Commits the ring that admits all spares.</summary>
    public static void AddSpareSite(Simulation simulation) => simulation.Moves.Decide(RingChange.Apply(
        simulation.Ring.Document, [.. simulation.Nodes.Except(simulation.Members).Select(spare => new JoinEdit(SimMoves.CardOf(spare)))]));

    /// <summary>Cuts or heals all links between some nodes and the others.</summary>
    public static void SetReachable(Simulation simulation, Func<SimNode, bool> isSelected, bool isReachable)
    {
        foreach (var from in simulation.Nodes)
        {
            foreach (var to in simulation.Nodes.Where(to => isSelected(to) != isSelected(from)))
            {
                if (isReachable) simulation.Network.Heal(from, to);
                else simulation.Network.Cut(from, to);
                from.Believe(to, isReachable && to.IsUp);
            }
        }
    }

    /// <summary>Starts the cluster. Keys with the prefix <c>strong</c> are strong.</summary>
    public Simulation Start(Faults faults, int seed, bool isTraced = false, bool isModelled = false, LaneSettings? lanes = null)
    {
        var simulation = Simulation.With(
            faults, seed, nodes: 3 * replicas.Length, bug: Bug, isTraced: isTraced, spares: HasSpareSite ? 3 : 1, isModelled: isModelled,
            partitions: PartitionCut.Least, dataCenters: replicas.Length, hasSpareSite: HasSpareSite, lanes: lanes);
        ImmutableArray<DataCenterReplicas> sites = [.. replicas.Select((count, index) => new DataCenterReplicas($"dc{index + 1}", count))];
        var ring = simulation.Ring.Document with
        {
            Epoch = 2,
            Replicas = replicas.Sum(),
            DataCenters = sites.Length > 1 ? sites : [],
            ConflictRules = [new ConflictRule([.. "strong"u8], ConflictPolicy.Strong)],
        };
        var owners = ClaimPlanner.Claim(ring.Members, ring.Partitions.Length, sites);
        simulation.Ring = new Ring(RuleChange.Marked(ring with { Partitions = [.. owners.Select(list => new Partition(list, ring.Epoch))] }));
        foreach (var node in simulation.Nodes) node.TakeRing(simulation.Ring);
        return simulation;
    }
}
