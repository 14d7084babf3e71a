using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A write that was requested and is not applied yet.</summary>
/// <param name="Work">
/// A <see cref="MintRequest"/>, <see cref="ReplicaStore"/>, <see cref="RemoveRequest"/> or <see cref="StoreBarrier"/>, for example.
/// </param>
/// <param name="Caller">Gets the answer.</param>
/// <param name="RowKey">The row to change.</param>
/// <param name="Fetched">The row as it was read from disk; null if it was not needed.</param>
internal readonly record struct PendingWrite(ReplicaWork Work, object Caller, byte[] RowKey, FetchedRow? Fetched = null);

/// <summary>A row that was read from disk.</summary>
/// <param name="RowKey">The row key.</param>
/// <param name="Value">The encoded record; null if there is none.</param>
/// <param name="Failure">Why the row could not be read.</param>
internal sealed record FetchedRow(byte[] RowKey, ReadOnlyMemory<byte>? Value, Exception? Failure = null);

/// <summary>The writes of a store that wait to be applied, in the order in which they came.</summary>
/// <remarks>
/// A write whose row must be read from disk is set aside, with all later writes of its key behind it. Once the row is there, they go first. So
/// the writes of one key are always applied in order. Bound: <see cref="Limit"/>.
/// </remarks>
internal sealed class PendingWrites
{
    /// <summary>The most writes that may wait.</summary>
    public const int Limit = 20_000;

    private readonly Queue<PendingWrite> _waiting = new();

    /// <summary>Writes whose row has been read from disk, with the later writes of the same keys. They go before <see cref="_waiting"/>.</summary>
    private readonly Queue<PendingWrite> _ready = new();
    private readonly Dictionary<byte[], Queue<PendingWrite>> _setAside = new(RowKeyComparer.Instance);
    private int _setAsideCount;

    /// <summary>True if no more writes may be added.</summary>
    public bool IsFull => _waiting.Count + _ready.Count + _setAsideCount >= Limit;

    /// <summary>True if no write can be taken now.</summary>
    public bool IsEmpty => _waiting.Count + _ready.Count == 0;

    public void Add(PendingWrite write) => _waiting.Enqueue(write);

    /// <summary>Takes the next write that can be applied; false if there is none.</summary>
    public bool TryTake(out PendingWrite write) => _ready.TryDequeue(out write) || _waiting.TryDequeue(out write);

    /// <summary>Puts a write behind an earlier one of its key that waits for its row; false if there is none.</summary>
    public bool TrySetBehind(in PendingWrite write)
    {
        if (_setAside.Count == 0 || !_setAside.TryGetValue(write.RowKey, out var behind)) return false;
        behind.Enqueue(write);
        _setAsideCount++;
        return true;
    }

    /// <summary>Sets a write aside until its row has been read. REQUIRES: no other write of its key is set aside.</summary>
    public void SetAside(in PendingWrite write)
    {
        _setAside.Add(write.RowKey, new Queue<PendingWrite>([write]));
        _setAsideCount++;
    }

    /// <summary>The row has been read: the writes that waited for it can be taken, before all others.</summary>
    public void Resume(FetchedRow row)
    {
        if (!TryRemove(row.RowKey, out var writes)) return;

        // The row is right for the first write only; the next ones start from its result.
        _ready.Enqueue(writes.Dequeue() with { Fetched = row });
        while (writes.TryDequeue(out var write)) _ready.Enqueue(write);
    }

    /// <summary>The row could not be read: removes and returns the writes that waited for it.</summary>
    public IReadOnlyCollection<PendingWrite> Abandon(byte[] rowKey) => TryRemove(rowKey, out var writes) ? writes : [];

    private bool TryRemove(byte[] rowKey, out Queue<PendingWrite> writes)
    {
        if (!_setAside.Remove(rowKey, out writes!)) return false;
        _setAsideCount -= writes.Count;
        return true;
    }
}
