using BitFaster.Caching.Counters;

namespace AkkaKv.Storage;

/// <summary>One store's share of a <see cref="StorageCache"/>: its referenced tables and its counters. Thread-safe.</summary>
internal sealed class TableCache(StorageCache shared)
{
    /// <summary>Includes obsolete tables that snapshots still use. Also the lock for <see cref="_directoryLock"/>.</summary>
    private readonly HashSet<Table> _tables = [];

    private readonly Counter _hits = new();
    private readonly Counter _misses = new();
    private long _metadataBytes;
    private long _metadataLoads;
    private long _fileOpens;
    private int _openFiles;
    private IDisposable? _directoryLock;

    public StorageCache Shared => shared;

    public int StoreId { get; } = shared.NewStoreId();

    /// <summary>The data blocks that lookups and scans have read from files.</summary>
    public long Misses => _misses.Count();

    public CacheStatistics Statistics => new()
    {
        UsedBytes = shared.Blocks.UsedBytesOf(StoreId),
        PinnedBytes = Interlocked.Read(ref _metadataBytes),
        Hits = _hits.Count(),
        Misses = Misses,
        MetadataLoads = Interlocked.Read(ref _metadataLoads),
        OpenFiles = Volatile.Read(ref _openFiles),
        FileOpens = Interlocked.Read(ref _fileOpens),
    };

    /// <summary>Returns the table's ID for the block cache.</summary>
    public long Add(Table table)
    {
        lock (_tables)
            _tables.Add(table);
        return shared.AddTable(table.Info.FileBytes);
    }

    public void Remove(Table table)
    {
        IDisposable? directoryLock = null;
        lock (_tables)
        {
            _tables.Remove(table);
            if (_tables.Count == 0)
                (directoryLock, _directoryLock) = (_directoryLock, null);
        }

        directoryLock?.Dispose();
        shared.RemoveTable(table.Info.FileBytes);
    }

    /// <summary>Releases the directory lock of a closed store, while keeping its remaining snapshots readable.</summary>
    /// <remarks>
    /// The directory's next owner may delete files, so the tables that snapshots use are opened now and stay open. If they exceed the open
    /// file limit, the lock is instead held until the last snapshot is released.
    /// </remarks>
    public void Close(IDisposable directoryLock)
    {
        List<Table> used;
        lock (_tables)
        {
            if (_tables.Count > shared.OpenFileLimit)
            {
                _directoryLock = directoryLock;
                return;
            }

            used = [.. _tables.Where(table => table.TryAcquire())];
        }

        foreach (var table in used)
        {
            table.Parts.KeepOpen();
            table.Release();
        }

        directoryLock.Dispose();
    }

    public void CountHit() => _hits.Increment();

    public void CountMiss() => _misses.Increment();

    public void MetadataLoaded(long bytes)
    {
        Interlocked.Increment(ref _metadataLoads);
        Interlocked.Add(ref _metadataBytes, bytes);
    }

    public void MetadataFreed(long bytes) => Interlocked.Add(ref _metadataBytes, -bytes);

    public void FileOpened()
    {
        Interlocked.Increment(ref _fileOpens);
        Interlocked.Increment(ref _openFiles);
    }

    public void FileClosed() => Interlocked.Decrement(ref _openFiles);
}
