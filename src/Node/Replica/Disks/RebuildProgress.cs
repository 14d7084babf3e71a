using System.Collections.Concurrent;

namespace AkkaKv.Node;

/// <summary>The progress of rebuilding lost rows from other replicas. Thread-safe.</summary>
internal sealed class RebuildProgress
{
    private long _rows;
    private long _bytes;
    private long _ranges;
    private readonly ConcurrentQueue<string> _damage = new();
    private volatile string _waitingFor = "";

    /// <summary>The number of rows fetched since startup.</summary>
    public long Rows => Volatile.Read(ref _rows);

    /// <summary>The number of bytes fetched since startup.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>The number of ranges restored since startup. Each range is one store's share of one partition.</summary>
    public long RangesDone => Volatile.Read(ref _ranges);

    /// <summary>A description of what the rebuild is waiting for; empty while it makes progress or has nothing to fetch.</summary>
    public string WaitingFor
    {
        get => _waitingFor;
        set => _waitingFor = value;
    }

    /// <summary>Records corruption that was found in a store.</summary>
    public void NoteDamage(string what) => _damage.Enqueue(what);

    /// <summary>Returns the corruption found since the last call, for logging.</summary>
    public IEnumerable<string> TakeDamage()
    {
        while (_damage.TryDequeue(out var what)) yield return what;
    }

    /// <summary>Counts rows that were streamed and stored.</summary>
    public void AddRows(int rows) => Interlocked.Add(ref _rows, rows);

    /// <summary>Counts received bytes.</summary>
    public void AddBytes(long bytes) => Interlocked.Add(ref _bytes, bytes);

    /// <summary>Counts a restored range.</summary>
    public void Done() => Interlocked.Increment(ref _ranges);
}
