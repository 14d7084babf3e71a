using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Assigns owners to all partitions. Each partition gets N distinct nodes in every data center, on distinct racks if there are enough. Each
/// node gets partitions in proportion to its weight, and as few partitions as possible move. Pure and deterministic.
/// </summary>
/// <remarks>
/// Consistent hashing with random virtual nodes leaves some nodes about 20% above the mean load. Assigning equal-sized partitions by count
/// is exact (Dynamo, section 6.2, strategy 3). Data centers are independent: each has its own targets (<see cref="ClaimTargets"/>) and its
/// own assignment (<see cref="ClaimAssignment"/>).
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
    /// The owners of each partition: those of the first data center in order of preference, then those of the next, and so on.
    /// </summary>
    /// <param name="members">The ring's members, in ring order. Leaving and removed members get no partitions.</param>
    /// <param name="partitions">The number of partitions (Q).</param>
    /// <param name="replicas">
    /// N for each data center. Throws <see cref="ArgumentException"/> if <see cref="PlacementError.Of"/> returns an error.
    /// </param>
    /// <param name="previous">The current owners, which are kept where possible; null for a new ring.</param>
    /// <returns>For each partition, indexes into <paramref name="members"/>.</returns>
    public static ImmutableArray<ImmutableArray<int>> Claim(
        IReadOnlyList<RingMember> members, int partitions, ImmutableArray<DataCenterReplicas> replicas,
        IReadOnlyList<ImmutableArray<int>>? previous = null)
    {
        if (PlacementError.Of(members, replicas) is { } error) throw new ArgumentException(error.Message, nameof(members));
        if (previous is not null && previous.Count != partitions)
            throw new ArgumentException($"Expected previous owners for {partitions} partitions, got {previous.Count}.", nameof(previous));
        var owners = new ImmutableArray<int>.Builder[partitions];
        for (var partition = 0; partition < partitions; partition++) owners[partition] = ImmutableArray.CreateBuilder<int>();
        foreach (var dataCenter in replicas)
        {
            var nodes = NodesOf(members, dataCenter.Name);
            var indexOf = new Dictionary<int, int>();
            for (var node = 0; node < nodes.Count; node++) indexOf[nodes[node].Place] = node;
            IReadOnlyList<int> Kept(int partition) => previous is null
                ? []
                : [.. previous[partition].Where(indexOf.ContainsKey).Select(index => indexOf[index])];

            var assigned = new ClaimAssignment(nodes, dataCenter.Replicas, [.. Enumerable.Range(0, partitions).Select(Kept)]).Run();
            for (var partition = 0; partition < partitions; partition++)
                owners[partition].AddRange(assigned[partition].Select(node => nodes[node].Place));
        }

        return [.. owners.Select(list => list.ToImmutable())];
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
