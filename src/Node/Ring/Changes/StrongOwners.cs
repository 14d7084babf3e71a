using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// What strong keys require of the moves of their partitions. Their owners decide by majorities, in all data centres together, whatever the ring's W and
/// R are. Pure.
/// </summary>
internal static class StrongOwners
{
    /// <summary>True if some keys are strong.</summary>
    public static bool Have(RingDocument ring) => ring.ConflictRules.Any(rule => rule.Policy == ConflictPolicy.Strong);

    /// <summary>True if the strong keys of a partition are unavailable until a recovery, because too many of its owners were removed.</summary>
    public static bool NeedsRecovery(RingDocument ring, Partition partition) =>
        partition.Owners.Count(place => ring.Members[place].IsPresent) <= partition.Owners.Length / 2 && Have(ring);

    /// <summary>
    /// True if the remaining owners of a list that becomes shorter must first pull what the others have. If one owner goes without a successor, every
    /// majority of the rest still meets every majority of before. If more go, a register that was agreed on could be at too few of them.
    /// </summary>
    public static bool MustGather(Partition partition) => partition.Owners.Length - partition.Next.Length > 1;

    /// <summary>
    /// True if the old owners of a partition can agree on nothing by an older ring any more: a majority of them has persisted the latest one. A lost owner
    /// does not count, because its disk may come back.
    /// </summary>
    public static bool AreCutOff(RingDocument ring, Partition partition, IMoveProgress progress) =>
        partition.Owners.Count(place => ring.Members[place].IsPresent && progress.PersistedBy(ring.Members[place].ReplicaId) >= partition.ChangedInEpoch)
            >= (partition.Owners.Length / 2) + 1;

    /// <summary>
    /// The ring in which partitions count as changed, with the same owners. It ends everything that the owners were about to agree on, because one of them
    /// has lost its rows, and with them what it had promised. Null if no partition needs that any more.
    /// </summary>
    /// <param name="ring">The ring.</param>
    /// <param name="lostIn">For each partition, the epoch of the ring by which the rows were lost.</param>
    public static RingDocument? Renewed(RingDocument ring, IReadOnlyDictionary<int, long> lostIn)
    {
        var epoch = ring.Epoch + 1;
        ImmutableArray<Partition> renewed =
        [
            .. ring.Partitions.Select((partition, number) =>
                lostIn.TryGetValue(number, out var lost) && partition.ChangedInEpoch <= lost ? partition with { ChangedInEpoch = epoch } : partition),
        ];
        return renewed.SequenceEqual(ring.Partitions) ? null : ring with { Epoch = epoch, Partitions = renewed };
    }
}
