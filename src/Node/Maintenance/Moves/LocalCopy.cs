using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The rules by which a partition crosses the WAN once when several owners in one data center receive it. Pure.</summary>
/// <remarks>
/// <para>If new owners in one data center would all read the same remote sources, only one of them does: the <em>importer</em>. The others
/// copy the partition from it, and it rejects them until its own pull is complete. It then holds every row that they would have read, and
/// has settled the strong keys with majorities of the old and the new owners.</para>
/// <para>The move waits for every new owner anyway, so it does not depend on any further node.</para>
/// </remarks>
internal static class LocalCopy
{
    /// <summary>The member from which a new owner copies a partition; null if it reads its <see cref="RingMoves.SourcesOf"/>.</summary>
    /// <param name="ring">The ring.</param>
    /// <param name="number">The number of a moving partition.</param>
    /// <param name="arrival">The index of the receiving member.</param>
    public static int? ImporterFor(RingDocument ring, int number, int arrival)
    {
        var partition = ring.Partitions[number];
        if (ring.DataCenters.IsEmpty || LocalRebuild.AppliesTo(ring, partition)) return null;
        if (!IsArriving(partition, arrival)) return null;

        var dataCenter = ring.Members[arrival].DataCenter;
        var sources = RingMoves.SourcesOf(ring, partition, arrival);
        if (sources.IsEmpty || RingCopies.In(ring, sources, dataCenter).Any()) return null;
        ImmutableArray<int> receivers =
        [
            .. RingCopies.In(ring, RingMoves.ArrivalsOf(partition), dataCenter).Where(other => other == arrival || HasSameSources(other)),
        ];
        var importer = receivers[number % receivers.Length];
        return importer == arrival ? null : importer;

        bool HasSameSources(int other) =>
            ring.Members[other].IsPresent && RingMoves.SourcesOf(ring, partition, other).SequenceEqual(sources);
    }

    /// <summary>The same check for a stream. A listing of ballots is served, because a new owner votes while it receives.</summary>
    public static ReplicaRefusal? RefusalOf(ReplicaId self, Ring ring, RowStreamRequest request, TransferLog log) =>
        request.WantsOnlyBallots ? null : RefusalOf(self, ring, request.Partition, request.FenceEpoch, log);

    /// <summary>The rejection for a transfer from this node while it is still receiving the partition; otherwise null.</summary>
    /// <param name="self">This node.</param>
    /// <param name="ring">Its ring, in which it has passed the <see cref="OwnerCheck"/>.</param>
    /// <param name="range">The partition.</param>
    /// <param name="fenceEpoch">The epoch of the ring in which the move began; null for a request that is not a transfer.</param>
    /// <param name="log">This node's pulls.</param>
    public static ReplicaRefusal? RefusalOf(ReplicaId self, Ring ring, RepairRange range, long? fenceEpoch, TransferLog log)
    {
        if (fenceEpoch is not { } epoch || ring.DataCenters.Length == 1) return null;
        var number = ring.PartitionOf(TokenRange.Of(range).First);
        var partition = ring.PartitionAt(number);
        var isArriving = partition.Next.Any(index => ring.Document.Members[index].ReplicaId == self && IsArriving(partition, index));
        // A source that rebuilds lost rows also sends transfer queries. With any other reason, the two nodes would wait for each other.
        return isArriving && !log.IsComplete((number, epoch))
            ? new ReplicaRefusal(RefusalReason.Rebuilding, "it is still receiving the partition from another data center")
            : null;
    }

    private static bool IsArriving(Partition partition, int member) =>
        partition.Phase == MovePhase.Pending && partition.Survivors.IsEmpty && !partition.Owners.Contains(member);
}
