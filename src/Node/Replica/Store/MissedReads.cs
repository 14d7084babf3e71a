using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>Retries the lookups that missed the page cache before it passes them to the <see cref="RowReaders{TState}"/>.</summary>
/// <remarks>
/// On Linux, a failed lookup starts the disk read. On a busy node with an SSD, the block usually arrives by the next iteration of the event
/// loop. Looking the row up again then saves two thread switches, and lets its response share a frame with the others. Not thread-safe.
/// </remarks>
/// <param name="engine">The store to read from.</param>
/// <param name="limit">The maximum number of reads that wait here or for a reader.</param>
/// <param name="onRead">Called with each group of results, on the caller's thread or a reader's. Must not throw.</param>
/// <param name="delays">Receives the slow reads; may be null.</param>
internal sealed class MissedReads<TState>(
    IStorageEngine engine, int limit, Action<IReadOnlyList<RowRead<TState>>> onRead, DelayLog? delays = null)
{
    private readonly RowReaders<TState> _readers = new(engine, limit, onRead, delays);
    private readonly Queue<(byte[] RowKey, TState State)> _missed = new();

    /// <summary>True if <see cref="Retry"/> has no work.</summary>
    public bool IsEmpty => _missed.Count == 0;

    /// <summary>Queues a read; false if too many are waiting.</summary>
    public bool TryAdd(byte[] rowKey, TState state)
    {
        if (_missed.Count + _readers.Waiting >= limit) return false;
        _missed.Enqueue((rowKey, state));
        return true;
    }

    /// <summary>Looks up each queued row without waiting for the disk, and passes those that are still missing to the readers.</summary>
    public void Retry()
    {
        List<RowRead<TState>>? rows = null;
        while (_missed.TryDequeue(out var missed))
        {
            if (LookUp(missed.RowKey, missed.State) is { } row)
            {
                (rows ??= new(_missed.Count + 1)).Add(row);
                continue;
            }

            var isQueued = _readers.TryRead(missed.RowKey, missed.State);
            Invariant.Assert(isQueued);
        }

        if (rows is not null) onRead(rows);
    }

    private RowRead<TState>? LookUp(byte[] rowKey, TState state)
    {
        try
        {
            return engine.TryGetFromMemory(rowKey, out var value) switch
            {
                MemoryLookup.OnDisk => null,
                MemoryLookup.Found => new RowRead<TState>(state, value, null),
                _ => new RowRead<TState>(state, null, null),
            };
        }
        catch (Exception e)
        {
            return new RowRead<TState>(state, null, e);
        }
    }
}
