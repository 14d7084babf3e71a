using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Chooses the owner that leads a partition's background work. Pure.</summary>
/// <remarks>
/// All first owners are in one data center, which suits strong keys. Background work rotates among the data centers instead, in proportion
/// to their replicas, and goes to the first owner there. Tiebreakers take no turn, because they have few nodes.
/// </remarks>
internal static class MaintenanceOrder
{
    public static RingMember LeaderOf(Ring ring, int partition) => Of(ring, partition).First();

    public static IEnumerable<int> PartitionsLedBy(Ring ring, ReplicaId node) => Enumerable.Range(0, ring.Document.Partitions.Length)
        .Where(partition => ring.OwnerIdsOf(partition).Contains(node) && LeaderOf(ring, partition).ReplicaId == node);

    /// <summary>All owners, in the order in which they take over as the leader.</summary>
    public static IEnumerable<RingMember> Of(Ring ring, int partition)
    {
        var owners = ring.OwnersOf(partition);
        if (ring.DataCenters.Length < 2) return owners;
        var candidates = owners.RemoveAll(owner => ring.Tiebreakers.Contains(owner.DataCenter));
        if (candidates.IsEmpty) return owners;
        var dataCenter = candidates[partition % candidates.Length].DataCenter;
        return owners.OrderBy(owner => owner.DataCenter != dataCenter);
    }
}
