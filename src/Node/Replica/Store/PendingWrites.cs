using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A write that is queued but not yet applied.</summary>
/// <param name="Work">
/// A <see cref="AssignDotRequest"/>, <see cref="ReplicaStore"/>, <see cref="RemoveRequest"/> or <see cref="StoreBarrier"/>, for example.
/// </param>
/// <param name="Caller">The recipient of the response.</param>
/// <param name="Row">The row to change.</param>
/// <param name="Fetched">The row as read from disk; null if no disk read was needed.</param>
internal readonly record struct PendingWrite(ReplicaWork Work, object Caller, RowId Row, FetchedRow? Fetched = null);

/// <summary>A row that was read from disk.</summary>
/// <param name="RowKey">The row key.</param>
/// <param name="Value">The encoded record; null if there is none.</param>
/// <param name="Failure">Why the row could not be read.</param>
internal sealed record FetchedRow(byte[] RowKey, ReadOnlyMemory<byte>? Value, Exception? Failure = null);

/// <summary>A store's FIFO queue of writes that have not been applied yet.</summary>
/// <remarks>
/// A write whose row must be read from disk is parked, and later writes to the same key queue behind it. When the row arrives, they go
/// ahead of all other writes. Writes to one key are therefore always applied in order. Holds at most <see cref="Limit"/> writes.
/// </remarks>
internal sealed class PendingWrites
{
    /// <summary>The maximum number of queued writes.</summary>
    public const int Limit = 20_000;

    private readonly Queue<PendingWrite> _waiting = new();

    /// <summary>Writes whose row has arrived from disk, and later writes to the same keys. They precede <see cref="_waiting"/>.</summary>
    private readonly Queue<PendingWrite> _ready = new();
    private readonly Dictionary<RowId, Queue<PendingWrite>> _parked = [];

    /// <summary>The keys of parked writes whose disk read may return an outdated row.</summary>
    private readonly HashSet<RowId> _outdated = [];
    private int _parkedCount;

    /// <summary>True if no more writes may be added.</summary>
    public bool IsFull => _waiting.Count + _ready.Count + _parkedCount >= Limit;

    /// <summary>True if no write is ready to apply. Parked writes do not count.</summary>
    public bool IsEmpty => _waiting.Count + _ready.Count == 0;

    public void Add(in PendingWrite write) => _waiting.Enqueue(write);

    /// <summary>Dequeues the next write that is ready to apply; false if there is none.</summary>
    public bool TryTake(out PendingWrite write) => _ready.TryDequeue(out write) || _waiting.TryDequeue(out write);

    /// <summary>Queues a write behind a parked write to the same key; false if there is none.</summary>
    public bool TryParkBehind(in PendingWrite write)
    {
        if (_parked.Count == 0 || !_parked.TryGetValue(write.Row, out var behind)) return false;
        behind.Enqueue(write);
        _parkedCount++;
        return true;
    }

    /// <summary>Parks the first write to a key until its row has been read from disk, or its metadata has been written.</summary>
    public void Park(in PendingWrite write)
    {
        Invariant.Assert(!_parked.ContainsKey(write.Row));
        _parked.Add(write.Row, new Queue<PendingWrite>([write]));
        _parkedCount++;
    }

    /// <summary>Releases the writes that were waiting for a row, ahead of all other writes.</summary>
    public void Resume(FetchedRow row)
    {
        var id = RowId.FromRowKey(row.RowKey);
        if (!TryRemove(id, out var writes)) return;

        // The fetched row is valid only for the first write. Each later write starts from the previous one's result.
        _ready.Enqueue(writes.Dequeue() with { Fetched = _outdated.Remove(id) ? null : row });
        while (writes.TryDequeue(out var write)) _ready.Enqueue(write);
    }

    /// <summary>Releases the writes that were waiting for a metadata write. They look up their row again.</summary>
    /// <param name="row">Their row.</param>
    /// <param name="skipsFirst">True to discard the write that needed the metadata.</param>
    public void Retry(RowId row, bool skipsFirst)
    {
        foreach (var write in Abandon(row).Skip(skipsFirst ? 1 : 0)) _ready.Enqueue(write with { Fetched = null });
    }

    /// <summary>
    /// Parks the released writes whose key has been parked again, which would otherwise overtake the parked write when it is released.
    /// </summary>
    public void ParkFollowers()
    {
        for (var left = _parked.Count == 0 ? 0 : _ready.Count; left > 0; left--)
        {
            var write = _ready.Dequeue();
            if (!TryParkBehind(write)) _ready.Enqueue(write);
        }
    }

    /// <summary>Removes and returns the writes that were waiting for a row that could not be read.</summary>
    public IReadOnlyCollection<PendingWrite> Abandon(RowId row)
    {
        _outdated.Remove(row);
        return TryRemove(row, out var writes) ? writes : [];
    }

    /// <summary>Makes the writes in a range look up their rows again, because the rows that they have read are about to change.</summary>
    public void DiscardFetchedRows(TokenRange tokens)
    {
        _outdated.UnionWith(_parked.Keys.Where(row => tokens.Contains(row.Token)));
        for (var left = _ready.Count; left > 0; left--)
        {
            var write = _ready.Dequeue();
            _ready.Enqueue(tokens.Contains(write.Row.Token) ? write with { Fetched = null } : write);
        }
    }

    private bool TryRemove(RowId row, out Queue<PendingWrite> writes)
    {
        if (!_parked.Remove(row, out writes!)) return false;
        _parkedCount -= writes.Count;
        return true;
    }
}
