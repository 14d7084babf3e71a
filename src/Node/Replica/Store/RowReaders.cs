using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>The result of reading one row.</summary>
/// <param name="Asked">The state that the caller passed with the row key.</param>
/// <param name="Value">The row's value; null if there is none.</param>
/// <param name="Failure">Why the row could not be read; null if it was.</param>
internal readonly record struct RowRead<TState>(TState Asked, ReadOnlyMemory<byte>? Value, Exception? Failure);

/// <summary>A queue of reads that may touch the disk, drained by a few of the <see cref="WorkerThreads.DiskReaders"/>.</summary>
/// <remarks>
/// <para>A reader takes up to <see cref="GroupLimit"/> rows, so that they share a thread wake-up and their responses share a message. On
/// Linux, the failed page cache lookups have already started their disk reads, which therefore run in parallel. A row never waits for a
/// reader that is busy with an earlier group, and an unreadable row does not affect the others.</para>
/// <para>Runs at most <see cref="ReaderLimit"/> readers. Thread-safe.</para>
/// </remarks>
/// <param name="engine">The store to read from.</param>
/// <param name="limit">The queue's capacity.</param>
/// <param name="onRead">Called on a reader's thread with each group of results, possibly concurrently. Must not throw.</param>
/// <param name="delays">Receives the slow reads; may be null.</param>
internal sealed class RowReaders<TState>(
    IStorageEngine engine, int limit, Action<IReadOnlyList<RowRead<TState>>> onRead, DelayLog? delays = null)
    : IThreadPoolWorkItem
{
    private const int ReaderLimit = 8;
    private const int GroupLimit = 16;

    /// <summary>Also the lock that guards the queue and the counts.</summary>
    private readonly Queue<(byte[] RowKey, TState State)> _waiting = new();
    private int _readers;

    /// <summary>The readers that are scheduled but have not taken their rows yet.</summary>
    private int _starting;

    /// <summary>The number of reads that no reader has taken yet.</summary>
    public int Waiting
    {
        get
        {
            lock (_waiting) return _waiting.Count;
        }
    }

    private bool NeedsReader => _waiting.Count > _starting * GroupLimit;

    /// <summary>Queues a read; false if the queue is full.</summary>
    public bool TryRead(byte[] rowKey, TState state)
    {
        lock (_waiting)
        {
            if (_waiting.Count >= limit) return false;
            _waiting.Enqueue((rowKey, state));
            if (_readers == ReaderLimit || !NeedsReader) return true;
            _readers++;
            _starting++;
        }

        return WorkerThreads.DiskReaders.TryRun(this);
    }

    void IThreadPoolWorkItem.Execute()
    {
        do
        {
            var group = Take();
            if (group.Count == 0) continue;
            var startedAt = Environment.TickCount64;
            var rows = Read(group);
            delays?.RecordDisk(Environment.TickCount64 - startedAt);
            onRead(rows);
        }
        while (TryContinue());
    }

    private bool TryContinue()
    {
        lock (_waiting)
        {
            if (!NeedsReader)
            {
                _readers--;
                return false;
            }

            _starting++;
            return true;
        }
    }

    private List<(byte[] RowKey, TState State)> Take()
    {
        lock (_waiting)
        {
            _starting--;
            var group = new List<(byte[] RowKey, TState State)>(Math.Min(_waiting.Count, GroupLimit));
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
