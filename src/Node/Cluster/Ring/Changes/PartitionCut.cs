using System.Collections.Immutable;
using System.Diagnostics;
using System.Globalization;
using System.Numerics;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Changes the partition count by splitting or merging partitions. Pure. The resulting ring renumbers its partitions.</summary>
/// <remarks>
/// <para><em>Splitting</em>: each child inherits its parent's owners and the epoch in which they last changed. No rows move, no request
/// becomes stale, and nodes that still use the previous ring contact the same owners. A split takes one step and is allowed only while no
/// partition is moving, because moves are identified by partition number.</para>
/// <para><em>Merging</em>: partitions can merge only once they have the same owners. The ring records the target count
/// (<see cref="RingDocument.PartitionsWanted"/>). The plan assigns the same owners to all partitions in a group, and they move as usual.
/// When all moves have finished, the next ring merges each group. The merged partition takes the latest change epoch of its parts.</para>
/// <para>Per-range state is keyed by token rather than partition number: dot epochs, purge numbers, hints, lost rows and Merkle tree
/// leaves. State that is keyed by number, such as which owners have been compared, is discarded.</para>
/// </remarks>
internal static class PartitionCut
{
    /// <summary>The minimum partition count.</summary>
    public const int Least = 8;

    /// <summary>The maximum partition count, which equals the minimum number of leaves in a node's Merkle tree.</summary>
    public const int Most = 65536;

    /// <summary>Splits the partitions or starts a merge. <paramref name="ring"/> already carries the new epoch.</summary>
    public static RingDocument Apply(RingDocument ring, int wanted)
    {
        Debug.Assert(ring.Partitions.All(partition => partition.ChangedInEpoch < ring.Epoch));
        if (wanted is < Least or > Most || !BitOperations.IsPow2(wanted))
        {
            throw new RingChangeException(string.Create(
                CultureInfo.InvariantCulture, $"The number of partitions must be a power of two from {Least} to {Most}, not {wanted}."));
        }

        if (wanted < ring.Partitions.Length) return ring with { PartitionsWanted = wanted };
        if (wanted > ring.Partitions.Length && ring.Partitions.Any(partition => partition.Phase != MovePhase.None))
        {
            throw new RingChangeException(
                "Cannot split partitions while partition moves are in progress. Retry when 'akkakv cluster moves' shows none.");
        }

        var parts = wanted / ring.Partitions.Length;
        var split = ring.Partitions.SelectMany(partition => Enumerable.Repeat(partition, parts));
        return ring with { PartitionsWanted = 0, Partitions = [.. split] };
    }

    /// <summary>How many partitions will merge into one, or 1 if no merge is pending.</summary>
    public static int GroupOf(RingDocument ring) => ring.PartitionsWanted == 0 ? 1 : ring.Partitions.Length / ring.PartitionsWanted;

    /// <summary>True if all partitions within each group have the same owners, in any order.</summary>
    public static bool AreAlike(IReadOnlyList<ImmutableArray<int>> lists, int group) => group == 1 || lists.Chunk(group).All(AreAlike);

    /// <summary>Merges each group into one partition. Returns null if no merge is pending or it is not possible yet.</summary>
    public static RingDocument? Joined(RingDocument ring)
    {
        var group = GroupOf(ring);
        if (group == 1 || ring.Partitions.Any(partition => partition.Phase != MovePhase.None)) return null;
        if (!AreAlike([.. ring.Partitions.Select(partition => partition.Owners)], group)) return null;
        return ring with
        {
            Epoch = ring.Epoch + 1,
            PartitionsWanted = 0,
            Partitions =
                [.. ring.Partitions.Chunk(group).Select(parts => new Partition(parts[0].Owners, parts.Max(part => part.ChangedInEpoch)))],
        };
    }

    /// <summary>True if some group's partitions have different target owners and can all be replanned now.</summary>
    public static bool IsDue(RingDocument ring)
    {
        var group = GroupOf(ring);
        return group > 1 && ring.Partitions.Chunk(group).Any(parts =>
            parts.All(part => part.Phase != MovePhase.Moved) && !AreAlike([.. parts.Select(part => part.Target)]));
    }

    /// <summary>One owner list per group, for the planner to preserve where possible. Nodes that own the most parts come first.</summary>
    public static ImmutableArray<ImmutableArray<int>> Merged(IReadOnlyList<ImmutableArray<int>> lists, int group) =>
    [
        .. lists.Chunk(group).Select(parts => parts.SelectMany(owners => owners)
            .GroupBy(owner => owner).OrderByDescending(owner => owner.Count()).Select(owner => owner.Key).ToImmutableArray()),
    ];

    /// <summary>Copies each group's owner list to all partitions in the group.</summary>
    public static ImmutableArray<ImmutableArray<int>> Spread(ImmutableArray<ImmutableArray<int>> lists, int group) =>
        [.. lists.SelectMany(list => Enumerable.Repeat(list, group))];

    private static bool AreAlike(ImmutableArray<int>[] parts) =>
        parts.All(part => part.Length == parts[0].Length && part.Order().SequenceEqual(parts[0].Order()));
}
