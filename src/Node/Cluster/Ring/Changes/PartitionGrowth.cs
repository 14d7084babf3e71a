using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides when the partitions are split without an operator. Pure.</summary>
/// <remarks>
/// The count only grows, so it cannot oscillate. A split moves no data and needs only the majority that decides any ring
/// (<see cref="PartitionCut"/>).
/// </remarks>
internal static class PartitionGrowth
{
    /// <summary>With fewer partitions for each node, the nodes' shares become uneven.</summary>
    public const int PartitionsPerNode = 20;

    private const int SampledPartitions = 9;

    /// <summary>True if an operator has chosen the partition count.</summary>
    /// <param name="ring">The ring.</param>
    /// <param name="settings">
    /// Decides for a ring of an earlier release, which does not record the choice. Any count but the default was then set by an operator.
    /// </param>
    public static bool IsPinned(RingDocument ring, ClusterSettings settings) => ring.PartitionSizing switch
    {
        PartitionSizing.Automatic => false,
        PartitionSizing.Unspecified => !settings.GrowsPartitions || ring.Partitions.Length != ClusterSettings.DefaultPartitions,
        _ => true,
    };

    /// <summary>Applies an operator's choice. <paramref name="ring"/> already carries the new epoch.</summary>
    public static RingDocument Apply(RingDocument ring, PartitionsEdit edit) => edit.Partitions is { } count
        ? PartitionCut.Apply(ring, count) with { PartitionSizing = PartitionSizing.Pinned }
        : ring with { PartitionSizing = PartitionSizing.Automatic, PartitionsWanted = 0 };

    /// <summary>
    /// Splits the partitions for joining members before their moves are planned, so that they get even shares.
    /// <paramref name="ring"/> already carries the new epoch and the new members.
    /// </summary>
    public static RingDocument BeforeJoins(RingDocument ring) =>
        ring.PartitionSizing == PartitionSizing.Automatic && CanSplit(ring) ? Split(ring, partitionsForData: 0) : ring;

    /// <summary>
    /// The next ring, which has more partitions, or records that those of an upgraded cluster may grow. Null if nothing is due, or if the
    /// partitions may not be split now.
    /// </summary>
    /// <param name="ring">The ring.</param>
    /// <param name="settings">The settings of the deciding node.</param>
    /// <param name="dataBytes">The size of one replica of all partitions (<see cref="EstimateDataBytes"/>).</param>
    public static RingDocument? Next(RingDocument ring, ClusterSettings settings, long dataBytes)
    {
        if (IsPinned(ring, settings) || !CanSplit(ring)) return null;
        var partitionsForData = (dataBytes + settings.PartitionLimitBytes - 1) / settings.PartitionLimitBytes;
        var next = Split(ring with { Epoch = ring.Epoch + 1, PartitionSizing = PartitionSizing.Automatic }, partitionsForData);
        var isChanged = next.Partitions.Length != ring.Partitions.Length || next.PartitionSizing != ring.PartitionSizing;
        return isChanged ? next : null;
    }

    /// <summary>Doubles a partition count until it suits the nodes and the data, or until the ring would be too large.</summary>
    public static int CountFor(int current, int nodes, int replicas, long partitionsForData = 0)
    {
        var needed = Math.Min(Math.Max(nodes * PartitionsPerNode, partitionsForData), PartitionCut.Most);
        var count = current;
        while (count < needed && RingTooLarge.Of(2 * count, replicas) is null) count *= 2;
        return count;
    }

    /// <summary>
    /// Estimates the size of one replica of all partitions from some of a node's own. Keys are hashed, so no other node need be asked. The
    /// median ignores a few unusually large partitions, because a split is never undone automatically.
    /// </summary>
    /// <returns>The estimate; zero if the node owns no partition.</returns>
    public static long EstimateDataBytes(Ring ring, ReplicaId self, Func<TokenRange, long> bytesOf)
    {
        var partitions = ring.Document.Partitions.Length;
        ImmutableArray<int> owned = [.. Enumerable.Range(0, partitions).Where(partition => ring.OwnerIdsOf(partition).Contains(self))];
        if (owned.IsEmpty) return 0;
        var samples = Math.Min(SampledPartitions, owned.Length);
        var sizes = Enumerable.Range(0, samples).Select(sample => bytesOf(ring.RangeOf(owned[sample * owned.Length / samples])));
        return sizes.Order().ElementAt((samples - 1) / 2) * partitions;
    }

    private static bool CanSplit(RingDocument ring) =>
        ring.PartitionsWanted == 0 && ring.Partitions.All(partition => partition.Phase == MovePhase.None);

    private static RingDocument Split(RingDocument ring, long partitionsForData)
    {
        var nodes = ring.Members.Count(member => member.TakesShare);
        return PartitionCut.Apply(ring, CountFor(ring.Partitions.Length, nodes, ring.Replicas, partitionsForData));
    }
}
