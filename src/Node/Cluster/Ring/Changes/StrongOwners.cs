using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The constraints that strong keys put on partition moves. Strong keys use majorities across all data centers, regardless of the ring's W
/// and R. Pure.
/// </summary>
internal static class StrongOwners
{
    /// <summary>True if some keys are strong.</summary>
    public static bool Have(RingDocument ring) =>
        ring.ConflictRules.Any(rule => rule.Policy == ConflictPolicy.Strong) || ring.Features.Contains(NodeFeature.Transactions);

    /// <summary>True if too many of a partition's owners were removed, so its strong keys are unavailable until a recovery.</summary>
    public static bool NeedsRecovery(RingDocument ring, Partition partition) =>
        partition.Owners.Count(index => ring.Members[index].IsPresent) <= partition.Owners.Length / 2 && Have(ring);

    /// <summary>
    /// True if the remaining owners of a shrinking list must first stream from the others. If one owner leaves without a replacement, every
    /// new majority still intersects every old majority. If more leave, a committed register could remain on too few owners.
    /// </summary>
    public static bool MustGather(Partition partition) => partition.Owners.Length - partition.Next.Length > 1;

    /// <summary>
    /// True if at least half of a partition's old owners have persisted its latest change, so the others cannot reach consensus under an
    /// older ring. A lost owner does not count, because its disk may come back.
    /// </summary>
    public static bool AreCutOff(RingDocument ring, Partition partition, IMoveProgress progress)
    {
        var persisted = partition.Owners.Count(
            index => ring.Members[index].IsPresent && progress.PersistedBy(ring.Members[index].ReplicaId) >= partition.ChangedInEpoch);
        return 2 * persisted >= partition.Owners.Length && !NeedsRecovery(ring, partition);
    }

    /// <summary>
    /// Marks partitions as changed without changing their owners, which aborts all consensus rounds in flight. This is needed when an owner
    /// has lost its rows, and with them its promises. Returns null if no partition still needs it.
    /// </summary>
    /// <param name="ring">The ring.</param>
    /// <param name="lostIn">For each partition, the ring epoch in which the rows were lost.</param>
    public static RingDocument? Renewed(RingDocument ring, IReadOnlyDictionary<int, long> lostIn)
    {
        var epoch = ring.Epoch + 1;
        ImmutableArray<Partition> renewed =
        [
            .. ring.Partitions.Select((partition, number) =>
                lostIn.TryGetValue(number, out var lost) && partition.ChangedInEpoch <= lost
                    ? partition with { ChangedInEpoch = epoch }
                    : partition),
        ];
        return renewed.SequenceEqual(ring.Partitions) ? null : ring with { Epoch = epoch, Partitions = renewed };
    }
}
