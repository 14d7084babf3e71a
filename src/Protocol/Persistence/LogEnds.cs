namespace AkkaKv.Protocol;

/// <summary>The end of a log, as the writer in this process knows it, with the writer's claim.</summary>
/// <param name="Last">The sequence number of the last decided event.</param>
/// <param name="Generation">The highest generation in the log.</param>
/// <param name="Noted">The end that the head row records.</param>
/// <param name="Claim">The writer's claim; <see cref="LogClaim.None"/> until it writes.</param>
internal readonly record struct LogEnd(long Last, ulong Generation, long Noted, LogClaim Claim)
{
    /// <summary>For an index, the operation that last compared this end with the head row.</summary>
    public PersistenceOperation Checked { get; init; }
}

/// <summary>
/// An LRU cache of log ends. An operation removes its entry and puts it back only on success, so the next operation after a failure reads
/// the log again. Thread-safe.
/// </summary>
internal sealed class LogEnds(int limit)
{
    private readonly Dictionary<string, LinkedListNode<(string Id, LogEnd End)>> _nodes = new(StringComparer.Ordinal);
    private readonly LinkedList<(string Id, LogEnd End)> _byUse = new();
    private readonly Lock _lock = new();

    /// <summary>The number of cached ends.</summary>
    public int Count
    {
        get
        {
            lock (_lock) return _nodes.Count;
        }
    }

    /// <summary>Removes and returns the end of a log; null if it is not cached.</summary>
    public LogEnd? Take(string persistenceId)
    {
        lock (_lock)
        {
            if (!_nodes.Remove(persistenceId, out var node)) return null;
            _byUse.Remove(node);
            return node.Value.End;
        }
    }

    /// <summary>Caches the end of a log. If there are too many, drops the least recently used one.</summary>
    public void Keep(string persistenceId, LogEnd end)
    {
        lock (_lock)
        {
            if (_nodes.Remove(persistenceId, out var node)) _byUse.Remove(node);
            _nodes[persistenceId] = _byUse.AddLast((persistenceId, end));
            if (_nodes.Count <= limit) return;
            _nodes.Remove(_byUse.First!.Value.Id);
            _byUse.RemoveFirst();
        }
    }
}
