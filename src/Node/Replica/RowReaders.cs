using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>The result of reading one row.</summary>
/// <param name="Asked">The state that the caller passed with the row key.</param>
/// <param name="Value">The row's value; null if there is none.</param>
/// <param name="Failure">Why the row could not be read; null if it was.</param>
internal readonly record struct RowRead<TState>(TState Asked, ReadOnlyMemory<byte>? Value, Exception? Failure);

/// <summary>A queue of reads that may touch the disk, drained by a few thread pool workers.</summary>
/// <remarks>
/// <para>While the queue is short, a reader takes one row at a time, so a slow read does not block others. When the queue is long, a reader
/// takes its share, up to <see cref="GroupLimit"/>: rows in the same block are then read together, and their responses share a message. An
/// unreadable row does not affect the others.</para>
/// <para>Runs at most <see cref="ReaderLimit"/> readers. Thread-safe.</para>
/// </remarks>
/// <param name="engine">The store to read from.</param>
/// <param name="limit">The queue's capacity.</param>
/// <param name="onRead">Called on a reader's thread with each group of results, possibly concurrently. Must not throw.</param>
internal sealed class RowReaders<TState>(IStorageEngine engine, int limit, Action<IReadOnlyList<RowRead<TState>>> onRead)
    : IThreadPoolWorkItem
{
    private const int ReaderLimit = 8;
    private const int GroupLimit = 16;

    /// <summary>Also the lock that guards the queue and <see cref="_readers"/>.</summary>
    private readonly Queue<(byte[] RowKey, TState State)> _waiting = new();
    private int _readers;

    /// <summary>Queues a read; false if the queue is full.</summary>
    public bool TryRead(byte[] rowKey, TState state)
    {
        lock (_waiting)
        {
            if (_waiting.Count >= limit) return false;
            _waiting.Enqueue((rowKey, state));
            if (_readers == ReaderLimit) return true;
            _readers++;
        }

        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        return true;
    }

    /// <summary>Reads one group, then requeues itself behind the thread pool's other work.</summary>
    void IThreadPoolWorkItem.Execute()
    {
        var group = Take();
        if (group.Count > 0) onRead(Read(group));
        lock (_waiting)
        {
            if (_waiting.Count == 0)
            {
                _readers--;
                return;
            }
        }

        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    private List<(byte[] RowKey, TState State)> Take()
    {
        lock (_waiting)
        {
            var group = new List<(byte[] RowKey, TState State)>(Math.Clamp(_waiting.Count / ReaderLimit, 1, GroupLimit));
            while (group.Count < group.Capacity && _waiting.TryDequeue(out var next)) group.Add(next);
            return group;
        }
    }

    private List<RowRead<TState>> Read(List<(byte[] RowKey, TState State)> group)
    {
        if (group.Count > 1)
        {
            try
            {
                var values = engine.Get(group.ConvertAll(row => (ReadOnlyMemory<byte>)row.RowKey));
                return [.. group.Select((row, index) => new RowRead<TState>(row.State, values[index], null))];
            }
            catch (Exception)
            {
                // The exception does not identify the failing row, so read each row separately.
            }
        }

        return group.ConvertAll(row => Read(row.RowKey, row.State));
    }

    private RowRead<TState> Read(byte[] rowKey, TState state)
    {
        try
        {
            return new RowRead<TState>(state, engine.Get(rowKey), null);
        }
        catch (Exception e)
        {
            return new RowRead<TState>(state, null, e);
        }
    }
}
