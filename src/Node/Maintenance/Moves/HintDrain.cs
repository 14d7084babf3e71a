using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Tracks whether the hints that this node held when it applied a ring have been replayed. Thread-safe.</summary>
/// <remarks>While some member is always down, a node is never free of hints. But each target is free of them at some time.</remarks>
internal sealed class HintDrain
{
    private readonly Lock _gate = new();
    private HashSet<ReplicaId> _remaining = [];
    private long? _epoch;

    /// <summary>True if each target has been without hints in some call since the epoch changed.</summary>
    /// <param name="appliedEpoch">The epoch of the ring that all stores enforce.</param>
    /// <param name="hints">The node's hints.</param>
    public bool IsComplete(long appliedEpoch, HintIndex hints)
    {
        lock (_gate)
        {
            if (_epoch != appliedEpoch) _remaining = [.. hints.Targets];
            else _remaining.IntersectWith(hints.Targets);
            _epoch = appliedEpoch;
            return _remaining.Count == 0;
        }
    }
}
