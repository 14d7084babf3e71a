using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Checks whether this node may serve another node's request for the records of a partition.</summary>
internal static class OwnerCheck
{
    /// <summary>The rejection for a request; null if it can be served.</summary>
    /// <param name="self">This node.</param>
    /// <param name="disk">Its stores.</param>
    /// <param name="ring">Its ring.</param>
    /// <param name="range">The partition.</param>
    /// <param name="fenceEpoch">For a transfer to a new owner, the epoch of the ring in which the move began; otherwise null.</param>
    public static ReplicaRefusal? RefusalOf(ReplicaId self, NodeDisk disk, Ring ring, RepairRange range, long? fenceEpoch) =>
        RefusalOf(self, ring, disk.AppliedRing.Epoch, range, fenceEpoch, disk.Gate);

    public static ReplicaRefusal? RefusalOf(
        ReplicaId self, Ring ring, long appliedEpoch, RepairRange range, long? fenceEpoch, ReplicaGate? gate = null)
    {
        var shape = new LeafShape((int)Math.Min(range.LeafBits, LeafShape.SliceBits));
        var partitions = ring.Document.Partitions.Length;
        if (shape.Leaves < partitions)
            return new ReplicaRefusal(RefusalReason.NotComparable, "a Merkle tree leaf covers more than one partition");
        if (shape.StartOf((int)Math.Min(range.FromLeaf, int.MaxValue)) is not { } start) return null;
        var partition = ring.PartitionOf(start);
        var leaves = shape.RangeOf(partition, partitions);
        // Until the stores use the ring with the move, they still accept writes whose coordinators do not know the new owner.
        if (fenceEpoch > appliedEpoch)
            return new ReplicaRefusal(RefusalReason.StaleRing, $"this node does not use ring {fenceEpoch} yet");
        // The requester's move has ended, and this node may never have seen it, in which case it has not marked the requester.
        if (ring.PartitionAt(partition) is { Phase: MovePhase.None } stable && fenceEpoch < stable.ChangedInEpoch)
            return new ReplicaRefusal(RefusalReason.StaleRing, $"the partition's owners have changed since ring {fenceEpoch}");
        if (leaves != new LeafRange((int)range.FromLeaf, (int)range.UntilLeaf) || !ring.WriteOwnerIdsOf(partition).Contains(self))
            return new ReplicaRefusal(RefusalReason.StaleRing, $"this node does not own the partition in ring {ring.Epoch}");
        // The new owner may stream from this node alone, so this node must have all of the partition's rows.
        return fenceEpoch is not null && shape.RowsOf(leaves) is var (from, until) && gate?.IsLost(from, until) == true
            ? new ReplicaRefusal(RefusalReason.Rebuilding, "the node is rebuilding lost rows of this partition from the other owners")
            : null;
    }
}
