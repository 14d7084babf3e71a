using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>How a plan treats the cells of a ring (<see cref="CellPlanner"/>).</summary>
internal enum CellMode
{
    /// <summary>Keeps small cells small, and leaves large ones as they are.</summary>
    Keep,

    /// <summary>Also splits large cells.</summary>
    Regroup,

    /// <summary>Moves as little as possible, which joins cells.</summary>
    Ignore,
}

/// <summary>
/// Assigns owners to all partitions. Each partition gets N distinct nodes in every data center, on distinct racks if there are enough. Each
/// node gets partitions in proportion to its weight, and shares them with few peers. Pure and deterministic.
/// </summary>
/// <remarks>
/// Consistent hashing with random virtual nodes leaves some nodes about 20% above the mean load. Assigning equal-sized partitions by count
/// is exact (Dynamo, section 6.2, strategy 3). Data centers are independent: each has its own cells (<see cref="CellPlanner"/>) and its
/// own assignment (<see cref="CellAssignment"/>).
/// </remarks>
internal static class ClaimPlanner
{
    /// <summary>The replica count (N) for every data center with members: its own setting if it has one, otherwise the default.</summary>
    public static ImmutableArray<DataCenterReplicas> ReplicasOf(
        IEnumerable<RingMember> members, int replicas, IReadOnlyDictionary<string, int> byDataCenter) =>
    [
        .. Active(members).Select(member => member.DataCenter).Concat(byDataCenter.Keys).Distinct().Order(StringComparer.Ordinal)
            .Select(name => new DataCenterReplicas(name, byDataCenter.GetValueOrDefault(name, replicas))),
    ];

    /// <summary>
    /// The owners of each partition in order of preference, grouped by data center. Data centers with more replicas come first, because
    /// the first reachable owner coordinates the partition's strong keys.
    /// </summary>
    /// <param name="members">The ring's members, in ring order. Leaving and removed members get no partitions.</param>
    /// <param name="partitions">The number of partitions (Q).</param>
    /// <param name="replicas">
    /// N for each data center. Throws <see cref="ArgumentException"/> if <see cref="PlacementError.Of"/> returns an error.
    /// </param>
    /// <param name="previous">The current owners, which are kept where possible; null for a new ring.</param>
    /// <param name="mode">How to treat the current cells.</param>
    /// <param name="unmerged">The owners that show those cells, if <paramref name="previous"/> has merged partitions.</param>
    /// <returns>For each partition, indexes into <paramref name="members"/>.</returns>
    public static ImmutableArray<ImmutableArray<int>> Claim(
        IReadOnlyList<RingMember> members, int partitions, ImmutableArray<DataCenterReplicas> replicas,
        IReadOnlyList<ImmutableArray<int>>? previous = null, CellMode mode = CellMode.Keep,
        IReadOnlyList<ImmutableArray<int>>? unmerged = null)
    {
        if (PlacementError.Of(members, replicas) is { } error) throw new ArgumentException(error.Message, nameof(members));
        if (previous is not null && previous.Count != partitions)
            throw new ArgumentException($"Expected previous owners for {partitions} partitions, got {previous.Count}.", nameof(previous));
        var owners = new ImmutableArray<int>.Builder[partitions];
        for (var partition = 0; partition < partitions; partition++) owners[partition] = ImmutableArray.CreateBuilder<int>();
        foreach (var dataCenter in replicas.OrderByDescending(desired => desired.Replicas))
        {
            var nodes = NodesOf(members, dataCenter.Name);
            var kept = Localized(nodes, previous ?? Enumerable.Repeat(ImmutableArray<int>.Empty, partitions));
            var rules = new CellRules(nodes, dataCenter.Replicas);
            var shared = new SharedPartitions(nodes.Count, unmerged is null ? kept : Localized(nodes, unmerged));
            var cells = new CellPlanner(rules, shared).Plan(partitions, mode);
            var assigned = new CellAssignment(rules, cells, dataCenter.Replicas, kept).Run();
            for (var partition = 0; partition < partitions; partition++)
                owners[partition].AddRange(assigned[partition].Select(node => nodes[node].Place));
        }

        return [.. owners.Select(list => list.ToImmutable())];
    }

    /// <summary>The number of nodes that can get too many peers with these owners.</summary>
    public static int CountNodesInLargeCells(
        IReadOnlyList<RingMember> members, ImmutableArray<DataCenterReplicas> replicas, IEnumerable<ImmutableArray<int>> owners) =>
        replicas.Sum(dataCenter =>
        {
            var nodes = NodesOf(members, dataCenter.Name);
            var rules = new CellRules(nodes, dataCenter.Replicas);
            var cells = new SharedPartitions(nodes.Count, Localized(nodes, owners)).FindCells();
            return cells.Where(cell => !rules.IsSmall(cell)).Sum(cell => cell.Count);
        });

    /// <summary>Converts member indexes to indexes into a data center's nodes, and omits all other members.</summary>
    private static List<IReadOnlyList<int>> Localized(List<ClaimNode> nodes, IEnumerable<ImmutableArray<int>> owners)
    {
        var indexOf = nodes.Index().ToDictionary(node => node.Item.Place, node => node.Index);
        return [.. owners.Select(list => list.Where(indexOf.ContainsKey).Select(member => indexOf[member]).ToArray())];
    }

    private static IEnumerable<RingMember> Active(IEnumerable<RingMember> members) =>
        members.Where(member => member.TakesShare);

    private static List<ClaimNode> NodesOf(IReadOnlyList<RingMember> members, string dataCenter)
    {
        var racks = Active(members).Where(member => member.DataCenter == dataCenter)
            .Select(member => member.Rack).Distinct().Order(StringComparer.Ordinal).ToList();
        return
        [
            .. Enumerable.Range(0, members.Count)
                .Where(index => members[index].TakesShare && members[index].DataCenter == dataCenter)
                .Select(index => new ClaimNode(index, racks.IndexOf(members[index].Rack), members[index].Weight)),
        ];
    }
}
