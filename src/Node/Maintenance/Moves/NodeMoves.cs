using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A node's progress on the current ring's partition moves.</summary>
/// <param name="Arriving">The number of partitions moving to this node.</param>
/// <param name="Pulled">The number of those partitions that have finished streaming.</param>
/// <param name="PulledBytes">The bytes streamed for the arriving partitions.</param>
/// <param name="ToHandOn">The number of partitions that the node does not own and must still hand off to their owners.</param>
internal readonly record struct MoveStatistics(int Arriving, int Pulled, long PulledBytes, int ToHandOn)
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
    private readonly Lock _gate = new();
    private readonly HashSet<(int Partition, long Epoch)> _pulled = [];
    private volatile bool _isPaused;
    private volatile ReceiveProgress _progress = new();
    private MoveStatistics _statistics;

    /// <summary>The latest ring epoch at which the node was found to hold no stray copies; 0 for none.</summary>
    private long _ownOnlyAtEpoch;

    /// <summary>True while an operator has paused this node's moves. It starts no transfers and hands off no stray copies.</summary>
    public bool IsPaused
    {
        get => _isPaused;
        set => _isPaused = value;
    }

    /// <summary>The durable progress of the partitions that are moving to this node.</summary>
    public TransferLog Log => log;

    /// <summary>Adapts the node's streaming rate to its load; null if that is disabled.</summary>
    public StreamThrottle? Throttle { get; init; }

    public ReceiveProgress Progress
    {
        get => _progress;
        set => _progress = value;
    }

    /// <summary>Replaces the set of moves that have finished streaming to this node.</summary>
    public void Use(IEnumerable<(int Partition, long Epoch)> pulled)
    {
        lock (_gate)
        {
            _pulled.Clear();
            _pulled.UnionWith(pulled);
        }
    }

    public MoveStatistics Figures
    {
        get
        {
            lock (_gate) return _statistics;
        }
    }

    /// <summary>Replaces the statistics.</summary>
    /// <param name="statistics">The new statistics.</param>
    /// <param name="ownOnlyAtEpoch">
    /// The ring epoch at which the node holds no stray copies (rows of partitions that it does not own); 0 if it holds some or has not
    /// checked yet.
    /// </param>
    public void Note(MoveStatistics statistics, long ownOnlyAtEpoch)
    {
        lock (_gate) (_statistics, _ownOnlyAtEpoch) = (statistics, ownOnlyAtEpoch);
    }

    /// <summary>Builds the progress report for the member that plans the next step of each move.</summary>
    /// <param name="self">This node.</param>
    /// <param name="takenEpoch">
    /// The ring epoch that all of the node's stores have applied. Rows that it owned at an older epoch may be stray copies at this one.
    /// </param>
    public MoveReport Report(ReplicaId self, long takenEpoch)
    {
        lock (_gate)
        {
            return new MoveReport(
                self.Value, takenEpoch, MoveReports.Encode(_pulled), _ownOnlyAtEpoch >= takenEpoch && takenEpoch > 0,
                _statistics.PulledBytes,
                (IsPaused ? "paused; " : "")
                + FormattableString.Invariant(
                    $"{_statistics.Pulled} of {_statistics.Arriving} partitions received, {_statistics.ToHandOn} to hand off"));
        }
    }
}
