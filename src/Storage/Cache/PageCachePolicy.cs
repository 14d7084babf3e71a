namespace AkkaKv.Storage;

/// <summary>Decides whether compactions bypass the OS page cache. Thread-safe.</summary>
/// <remarks>
/// <para>Writing a table through the page cache takes several times the CPU time of direct I/O. That pays only if its blocks are read
/// before they are evicted or compacted. The cache is therefore bypassed only while both of these hold:</para>
/// <list type="bullet">
/// <item>The tables are much larger than the memory that the stores were given, so the page cache is unlikely to hold them all.</item>
/// <item>The store commits far more than it reads from its tables, measured since the flush before the last.</item>
/// </list>
/// <para>Reads that hit the page cache count too, so bypassing it does not change the measurement.</para>
/// <para>Flushes always use the page cache, because a compaction soon reads their tables and frees the pages.</para>
/// </remarks>
/// <param name="options">The store's options.</param>
/// <param name="cache">Provides the size of the tables and the number of block reads.</param>
/// <param name="committed">Returns the store's totals of committed rows and bytes.</param>
internal sealed class PageCachePolicy(StorageOptions options, TableCache cache, Func<(long Rows, long Bytes)> committed)
{
    /// <summary>Caching this much data and its compacted copies costs about as much CPU time as one read from the disk.</summary>
    public const int CommittedBytesPerRead = 8 << 10;

    /// <summary>Keeps large values cached if they are read about as often as they are written.</summary>
    public const int CommittedRowsPerRead = 2;

    /// <summary>With a node's default budget, tables of this multiple of its cache and memtables roughly fill the page cache.</summary>
    public const int TableBytesPerMemoryByte = 4;

    private readonly Lock _gate = new();
    private Totals _atWindowStart;
    private Totals _atLastFlush;

    /// <summary>Moves the measured window. Call it when a flush starts.</summary>
    public void OnFlush()
    {
        lock (_gate)
        {
            _atWindowStart = _atLastFlush;
            _atLastFlush = ReadTotals();
        }
    }

    /// <summary>The options for a compaction that starts now.</summary>
    public StorageOptions Apply(StorageOptions tableOptions) =>
        tableOptions with { BypassesPageCache = options.HasHashedKeys && ExceedsMemory() && IsMostlyWritten() };

    private bool ExceedsMemory()
    {
        var memtableBytes = options.MemtableLimitBytes * (options.ImmutableMemtableLimit + 1L);
        return (cache.Shared.TableBytes / TableBytesPerMemoryByte) - memtableBytes > cache.Shared.CapacityBytes;
    }

    private bool IsMostlyWritten()
    {
        lock (_gate)
        {
            var now = ReadTotals();
            var reads = now.BlockReads - _atWindowStart.BlockReads;
            return now.CommittedBytes - _atWindowStart.CommittedBytes > reads * CommittedBytesPerRead
                && now.CommittedRows - _atWindowStart.CommittedRows > reads * CommittedRowsPerRead;
        }
    }

    private Totals ReadTotals()
    {
        var (rows, bytes) = committed();
        return new Totals(rows, bytes, cache.Misses);
    }

    private readonly record struct Totals(long CommittedRows, long CommittedBytes, long BlockReads);
}
