namespace AkkaKv.Storage;

/// <summary>
/// Bounds the memory and the file descriptors that stores use for reading. It holds data blocks, indexes, filters and open table files.
/// Any number of stores can share one through <see cref="StorageOptions.Cache"/>. Thread-safe.
/// </summary>
/// <remarks>
/// <para>The memory is outside the managed heap. It is allocated as the cache fills, and freed when the last store and its snapshots are
/// closed.</para>
/// <para>Indexes and filters take priority over data blocks, because reloading one costs as much as reading many blocks. They may use up to
/// seven eighths of the capacity. Beyond that, filters are evicted before indexes that are in use. A read can briefly exceed either limit
/// by the index, filter and file that it is using.</para>
/// <para>The digests of <see cref="StorageOptions.RowDigester"/> count as indexes, but use only the space that indexes and filters leave
/// free.</para>
/// </remarks>
public sealed class StorageCache
{
    /// <summary>The default for <see cref="OpenFileLimit"/>.</summary>
    public const int DefaultOpenFileLimit = 4096;

    /// <summary>
    /// Enough for the hot blocks. A hit in the OS page cache costs little more than one here, so a larger cache would mostly hold second
    /// copies of its pages and displace others.
    /// </summary>
    private const long HotBlockBytes = 256 << 20;

    /// <summary>Guards the count and the size of the tables.</summary>
    private readonly Lock _gate = new();

    private readonly bool _hasFixedBlockBytes;

    /// <summary>The temporary limit for data blocks.</summary>
    private long _shrunkBytes = long.MaxValue;
    private int _tables;
    private long _tableBytes;
    private long _lastTable;
    private int _lastStore;

    /// <summary>Creates an empty cache.</summary>
    /// <param name="capacityBytes">The limit for data blocks, indexes and filters together.</param>
    /// <param name="openFileLimit">The number of table files that stay open, at least 1.</param>
    /// <param name="dataBlockBytes">
    /// A fixed part of the capacity for data blocks, which leaves the rest to indexes and filters. By default, data blocks use the
    /// space that indexes and filters do not need, up to 256 MiB or an eighth of the capacity, whichever is more.
    /// </param>
    public StorageCache(long capacityBytes, int openFileLimit = DefaultOpenFileLimit, long? dataBlockBytes = null)
        : this(capacityBytes, openFileLimit, dataBlockBytes, blockSize: 4 << 10)
    {
    }

    private StorageCache(long capacityBytes, int openFileLimit, long? dataBlockBytes, int blockSize)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(capacityBytes);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(openFileLimit);
        if (dataBlockBytes < 0 || dataBlockBytes > capacityBytes)
            throw new ArgumentOutOfRangeException(nameof(dataBlockBytes), dataBlockBytes, "The size must be from 0 to the capacity.");

        CapacityBytes = capacityBytes;
        _hasFixedBlockBytes = dataBlockBytes is not null;
        Blocks = new BlockCache(dataBlockBytes ?? Math.Max(capacityBytes / 8, Math.Min(capacityBytes, HotBlockBytes)), blockSize);
        Metadata = new ClockCache(capacityBytes - (dataBlockBytes ?? capacityBytes / 8));
        Files = new ClockCache(openFileLimit);
    }

    /// <summary>The limit for data blocks, indexes and filters together, in bytes.</summary>
    public long CapacityBytes { get; }

    /// <summary>The size of the cached data blocks, indexes and filters, in bytes.</summary>
    public long UsedBytes => Blocks.UsedBytes + Metadata.Used;

    /// <summary>The number of table files that stay open. Other tables are reopened when they are read.</summary>
    public int OpenFileLimit => (int)Files.Limit;

    /// <summary>The number of table files that the cache holds open.</summary>
    public int OpenFiles => (int)Files.Used;

    internal BlockCache Blocks { get; }

    /// <summary>The indexes and filters. Call <see cref="Rebalance"/> after changing it.</summary>
    internal ClockCache Metadata { get; }

    internal ClockCache Files { get; }

    /// <summary>The file size of the tables of all stores that share this cache.</summary>
    internal long TableBytes
    {
        get
        {
            lock (_gate)
                return _tableBytes;
        }
    }

    internal bool HasDigests => Metadata.UsedByOptional > 0;

    /// <summary>
    /// Frees about this many bytes of data blocks, and keeps the remaining ones from growing until <see cref="Regrow"/>. Data blocks keep
    /// an eighth of the capacity, or the fixed part that the constructor was given.
    /// </summary>
    public void Shrink(long bytes)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(bytes);
        if (_hasFixedBlockBytes)
            return;

        Volatile.Write(ref _shrunkBytes, Math.Max(Blocks.UsedBytes - bytes, CapacityBytes / 8));
        Rebalance();
    }

    /// <summary>Lets data blocks use the memory that <see cref="Shrink"/> has taken from them.</summary>
    public void Regrow()
    {
        Volatile.Write(ref _shrunkBytes, long.MaxValue);
        Rebalance();
    }

    /// <summary>Returns the configured cache, or else a new one that does not limit indexes and filters.</summary>
    internal static StorageCache For(StorageOptions options) =>
        options.Cache ?? new StorageCache(long.MaxValue, DefaultOpenFileLimit, options.BlockCacheBytes, options.BlockBytes);

    internal int NewStoreId() => Interlocked.Increment(ref _lastStore);

    /// <summary>Returns the new table's ID.</summary>
    internal long AddTable(long fileBytes)
    {
        lock (_gate)
        {
            _tables++;
            _tableBytes += fileBytes;
            return ++_lastTable;
        }
    }

    /// <summary>Every user of the block cache holds a table, so without tables its memory can be freed.</summary>
    internal void RemoveTable(long fileBytes)
    {
        lock (_gate)
        {
            _tableBytes -= fileBytes;
            if (--_tables == 0)
                Blocks.Clear();
        }
    }

    /// <summary>Gives data blocks the space that indexes and filters do not use.</summary>
    internal void Rebalance() =>
        Blocks.Resize(Math.Min(CapacityBytes - Math.Min(Metadata.Used, Metadata.Limit), Volatile.Read(ref _shrunkBytes)));
}
