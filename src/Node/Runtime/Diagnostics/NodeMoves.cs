using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A node's progress with the partition moves of the current ring, in figures.</summary>
/// <param name="Arriving">Partitions that move to this node.</param>
/// <param name="Pulled">Those of them that the node has pulled completely.</param>
/// <param name="PulledBytes">Bytes pulled for the arriving partitions.</param>
/// <param name="ToHandOn">Partitions that the node does not own, and whose rows it has yet to give to the owners.</param>
internal readonly record struct MoveStatistics(int Arriving, int Pulled, long PulledBytes, int ToHandOn);

/// <summary>This node's progress with the partition moves of the current ring. Written by the <c>TransferActor</c>, read by any thread.</summary>
internal sealed class NodeMoves
{
    private readonly Lock _gate = new();
    private readonly HashSet<(int Partition, long Epoch)> _pulled = [];
    private volatile bool _isPaused;
    private MoveStatistics _figures;

    /// <summary>The latest ring for which the node was found to hold no stray copies; 0 for none.</summary>
    private long _ownOnlyAtEpoch;

    /// <summary>True while an operator has paused this node's moves: it begins no pull and hands on no stray copies.</summary>
    public bool IsPaused
    {
        get => _isPaused;
        set => _isPaused = value;
    }

    /// <summary>Replaces the moves for which this node has pulled everything.</summary>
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
            lock (_gate) return _figures;
        }
    }

    /// <summary>Replaces the figures.</summary>
    /// <param name="figures">The new figures.</param>
    /// <param name="ownOnlyAtEpoch">
    /// The ring by which the node holds no stray copies, which are rows of partitions that it does not own; 0 if it holds some, or has yet to look.
    /// </param>
    public void Note(MoveStatistics figures, long ownOnlyAtEpoch)
    {
        lock (_gate) (_figures, _ownOnlyAtEpoch) = (figures, ownOnlyAtEpoch);
    }

    /// <summary>The progress as the node reports it to the member that plans the next steps of the moves.</summary>
    /// <param name="self">This node.</param>
    /// <param name="takenEpoch">The ring that all its stores have taken. Rows that were its own by an older ring may be stray copies by this one.</param>
    public MoveReport Report(ReplicaId self, long takenEpoch)
    {
        lock (_gate)
        {
            return new MoveReport(
                self.Value, takenEpoch, MoveReports.Encode(_pulled), _ownOnlyAtEpoch >= takenEpoch && takenEpoch > 0, _figures.PulledBytes,
                (IsPaused ? "paused; " : "")
                + FormattableString.Invariant($"{_figures.Pulled} of {_figures.Arriving} partitions pulled, {_figures.ToHandOn} to hand on"));
        }
    }
}
