using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A node's progress on the current ring's partition moves.</summary>
/// <param name="Arriving">The number of partitions moving to this node.</param>
/// <param name="Pulled">The number of those partitions that have finished streaming.</param>
/// <param name="PulledBytes">The bytes streamed for the arriving partitions.</param>
/// <param name="ToHandOff">The number of partitions that the node does not own and must still hand off to their owners.</param>
internal readonly record struct MoveStatistics(int Arriving, int Pulled, long PulledBytes, int ToHandOff)
{
    public int Remaining => Arriving - Pulled;
}

/// <summary>What a node has received since partitions last began to move, or since it started.</summary>
internal sealed record ReceiveProgress
{
    public int CompletedPartitions { get; init; }

    /// <summary>The size of the completed partitions.</summary>
    public long CompletedBytes { get; init; }

    /// <summary>The durable bytes of unfinished partitions.</summary>
    public long PartialBytes { get; init; }

    public long BytesPerSecond { get; init; }

    /// <summary>The estimated size of one partition, based on this node's data; 0 if unknown.</summary>
    public long PartitionBytes { get; init; }

    /// <summary>The latest failure of a transfer or handoff that has not succeeded since.</summary>
    public string? Error { get; init; }
}

/// <summary>Tracks this node's progress on partition moves. Written by <c>TransferActor</c>; safe to read from any thread.</summary>
internal sealed class NodeMoves(TransferLog log)
{
    private readonly HintDrain _earlierHints = new();
    private volatile Snapshot _latest = new(default, new ReceiveProgress(), [], 0);
    private volatile bool _isPaused;

    private sealed record Snapshot(MoveStatistics Statistics, ReceiveProgress Progress, List<(int, long)> Pulled, long CleanEpoch);

    /// <summary>True while an operator has paused this node's moves. It starts no transfers and hands off no stray copies.</summary>
    public bool IsPaused
    {
        get => _isPaused;
        set => _isPaused = value;
    }

    /// <summary>The durable progress of the partitions that are moving to this node.</summary>
    public TransferLog Log => log;

    public ReceiveProgress Progress => _latest.Progress;

    public MoveStatistics Statistics => _latest.Statistics;

    /// <summary>The ring epoch for which the node has confirmed that it has nothing to hand off, or 0.</summary>
    public long CleanEpoch => _latest.CleanEpoch;

    public void Update(MoveScheduler scheduler, ReceiveProgress progress)
    {
        var pulls = log.Pulls.Where(pull => scheduler.Arriving.Contains((pull.Partition, pull.Epoch))).ToList();
        var pulled = pulls.Where(pull => pull.IsComplete).Select(pull => (pull.Partition, pull.Epoch)).ToList();
        progress = progress with
        {
            PartialBytes = pulls.Where(pull => !pull.IsComplete).Sum(pull => pull.Bytes),
            Error = scheduler.HasFailures ? progress.Error : null,
        };
        var statistics = new MoveStatistics(
            Arriving: scheduler.Arriving.Count(move => !scheduler.IsReconciling(move.Partition)),
            Pulled: pulled.Count(move => !scheduler.IsReconciling(move.Partition)),
            PulledBytes: pulls.Sum(pull => pull.Bytes),
            ToHandOff: scheduler.StrayPartitions);
        _latest = new Snapshot(statistics, progress, pulled, scheduler.CleanEpoch);
    }

    /// <summary>Reports the progress of pulls and handoffs, given the epoch of the ring that all stores enforce.</summary>
    public MoveReport Report(ReplicaId self, long appliedEpoch)
    {
        var (statistics, progress, pulled, cleanEpoch) = _latest;
        // A received partition is no longer arriving in the next ring, but it still counts here.
        var received = Math.Max(progress.CompletedPartitions, statistics.Pulled);
        // Rows that the node owned under an older ring may be stray under this one.
        return new MoveReport(
            self.Value, appliedEpoch, MoveReports.Encode(pulled), cleanEpoch >= appliedEpoch && appliedEpoch > 0, statistics.PulledBytes,
            (IsPaused ? "paused; " : "")
            + $"{received} of {received + statistics.Remaining} partitions received, {statistics.ToHandOff} to hand off");
    }

    /// <summary>
    /// The report from which the next ring is planned. A node must have replayed all its hints before it leaves. Before keys become
    /// strong, it must have replayed those from earlier rings, and compared its partitions under this one (<see cref="RuleChange"/>).
    /// </summary>
    public MoveReport Report(ReplicaId self, long appliedEpoch, Ring? ring, HintIndex hints, Func<long, bool> isComparedSince)
    {
        var report = Report(self, appliedEpoch);
        var isBecomingStrong = ring is { Conflicts.HasBecoming: true };
        var isLeaving = ring?.StateOf(self) == RingMemberState.Leaving;
        var areHintsReplayed = isBecomingStrong && !isLeaving ? _earlierHints.IsComplete(appliedEpoch, hints) : hints.Targets.Count == 0;
        var isDone = areHintsReplayed && (!isBecomingStrong || isComparedSince(appliedEpoch));
        return isDone ? report : report with { HoldsOnlyItsOwn = false };
    }
}
