using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Finds the members that a ring change leaves with stray copies.</summary>
/// <remarks>
/// <para>A move completes only after its new owner has applied a ring with the old owners, so a departing owner is marked even if all other
/// owners skip that ring. The departing owner keeps its own marks, and purges follow them from there.</para>
/// <para>The target of a canceled move may have received records from any node that knew of the move, so all of those mark it.</para>
/// </remarks>
internal static class FormerOwners
{
    /// <summary>The members that a node must mark when it goes from one ring to a later one.</summary>
    public static IEnumerable<(TokenRange Range, ReplicaId Holder)> Between(RingDocument before, RingDocument after, ReplicaId self)
    {
        var count = Math.Max(before.Partitions.Length, after.Partitions.Length);
        for (var index = 0; index < count; index++)
        {
            var old = before.Partitions[index / (count / before.Partitions.Length)];
            var current = after.Partitions[index / (count / after.Partitions.Length)];
            if (old.ChangedInEpoch == current.ChangedInEpoch) continue;

            var oldWriters = IdsOf(before, old.Holders);
            var writers = IdsOf(after, current.Holders);
            var isInvolved = oldWriters.Contains(self) || writers.Contains(self);
            var candidates = isInvolved ? oldWriters : oldWriters.Except(IdsOf(before, old.Owners));
            foreach (var holder in candidates.Except(writers).Where(holder => holder != self)) yield return (RangeOf(index, count), holder);
        }
    }

    private static List<ReplicaId> IdsOf(RingDocument ring, IEnumerable<int> members) =>
        [.. members.Select(index => ring.Members[index].ReplicaId)];

    private static TokenRange RangeOf(int partition, int count)
    {
        var width = (UInt128.One << 64) / (uint)count;
        var first = width * (uint)partition;
        return new TokenRange(new Token((ulong)first), new Token((ulong)(first + width - 1)));
    }
}
