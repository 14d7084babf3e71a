using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Chooses among the owners from which a node copies a partition. Pure.</summary>
internal static class CopySources
{
    /// <summary>
    /// The order in which to read sources. The first sends most of the data, so the local ones come first, and each partition starts with
    /// a different one.
    /// </summary>
    public static List<ReplicaId> Ordered(Ring ring, int partition, ReplicaId self, IEnumerable<ReplicaId> sources)
    {
        var byIsLocal = sources.ToLookup(source => ring.DataCenterOf(source) == ring.DataCenterOf(self));
        return [.. Rotated([.. byIsLocal[true]]), .. Rotated([.. byIsLocal[false]])];

        IEnumerable<ReplicaId> Rotated(List<ReplicaId> list) => list.Select((_, index) => list[(index + partition) % list.Count]);
    }

    /// <summary>
    /// True if an owner that has lost ordinary keys may serve them again without the rows of some owners in other data centers, because
    /// every read quorum would still see the writes that it must. All remaining owners must have sent intact copies.
    /// </summary>
    public static bool CanSkip(Ring ring, int partition, ReplicaId self, IReadOnlyCollection<ReplicaId> skipped)
    {
        var owners = ring.OwnersOf(partition);
        if (ring.PartitionAt(partition).Phase != MovePhase.None || owners.Any(owner => !owner.IsPresent)) return false;
        var local = ring.DataCenterOf(self);
        var remote = skipped.Select(ring.DataCenterOf).ToHashSet();
        if (remote.Contains(local) || ring.OwnersIn(partition, local).Length < 2) return false;

        // A cluster-wide write is missed only if this node and skipped owners alone have acknowledged it. If the skipped ones are exactly
        // half of all owners, they all have it, and every majority includes one of them.
        var mayMissWrite = 2 * (skipped.Count + 1) > owners.Length;
        return !mayMissWrite || (2 * skipped.Count == owners.Length && remote.Count == 1);
    }
}
