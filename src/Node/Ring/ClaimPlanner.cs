using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Assigns the owners of all partitions. Each partition gets N distinct nodes in every data centre, on distinct racks if there are enough.
/// Each node gets partitions in proportion to its weight, and as few partitions as possible move from their present owners. Pure and
/// deterministic.
/// </summary>
/// <remarks>
/// Consistent hashing with random virtual nodes distributes partitions by chance, which loads some nodes a fifth above the mean. Equal
/// partitions that are assigned by count are exact (Dynamo, section 6.2, strategy 3). Data centres are independent: each has its own
/// targets (<see cref="ClaimTargets"/>) and its own assignment (<see cref="ClaimDeal"/>).
/// </remarks>
internal static class ClaimPlanner
{
    /// <summary>
    /// The number of replicas (N) in every data centre that has members: the common one, unless the data centre has a number of its own.
    /// </summary>
    public static ImmutableArray<DataCenterReplicas> ReplicasOf(
        IEnumerable<RingMember> members, int replicas, IReadOnlyDictionary<string, int> byDataCenter) =>
    [
        .. Active(members).Select(member => member.DataCenter).Concat(byDataCenter.Keys).Distinct().Order(StringComparer.Ordinal)
            .Select(name => new DataCenterReplicas(name, byDataCenter.GetValueOrDefault(name, replicas))),
    ];

    /// <summary>
    /// The owners of each partition: those of the first data centre in order of preference, then those of the next, and so on.
    /// </summary>
    /// <param name="members">The ring's members, in its order. Members that leave or are gone get no partitions.</param>
    /// <param name="partitions">The number of partitions (Q).</param>
    /// <param name="replicas">
    /// N of each data centre. Throws <see cref="ArgumentException"/> if <see cref="PlacementError.Of"/> finds a fault.
    /// </param>
    /// <param name="previous">The present owners of the same partitions, which are kept where possible; null if there are none.</param>
    /// <returns>For each partition, places in <paramref name="members"/>.</returns>
    public static ImmutableArray<ImmutableArray<int>> Claim(
        IReadOnlyList<RingMember> members, int partitions, ImmutableArray<DataCenterReplicas> replicas,
        IReadOnlyList<ImmutableArray<int>>? previous = null)
    {
        if (PlacementError.Of(members, replicas) is { } fault) throw new ArgumentException(fault.Message, nameof(members));
        if (previous is not null && previous.Count != partitions)
            throw new ArgumentException($"There were {previous.Count} partitions, and there are to be {partitions}.", nameof(previous));
        var owners = new ImmutableArray<int>.Builder[partitions];
        for (var partition = 0; partition < partitions; partition++) owners[partition] = ImmutableArray.CreateBuilder<int>();
        foreach (var dataCenter in replicas)
        {
            var nodes = NodesOf(members, dataCenter.Name);
            var placeOf = new Dictionary<int, int>();
            for (var node = 0; node < nodes.Count; node++) placeOf[nodes[node].Place] = node;
            IReadOnlyList<int> Kept(int partition) => previous is null
                ? []
                : [.. previous[partition].Where(placeOf.ContainsKey).Select(place => placeOf[place])];

            var dealt = new ClaimDeal(nodes, dataCenter.Replicas, [.. Enumerable.Range(0, partitions).Select(Kept)]).Run();
            for (var partition = 0; partition < partitions; partition++)
                owners[partition].AddRange(dealt[partition].Select(node => nodes[node].Place));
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
                .Where(place => members[place].TakesShare && members[place].DataCenter == dataCenter)
                .Select(place => new ClaimNode(place, racks.IndexOf(members[place].Rack), members[place].Weight)),
        ];
    }
}
