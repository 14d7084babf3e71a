using System.Collections.Immutable;

namespace AkkaKv.Storage;

/// <summary>A store's cumulative counters and durations since it was opened, and its current sizes.</summary>
/// <remarks>Each value is accurate on its own, but the values may be sampled at slightly different times.</remarks>
public sealed record StorageStatistics
{
    /// <summary>Commit and log statistics.</summary>
    public required CommitStatistics Commits { get; init; }

    /// <summary>Flush and compaction statistics.</summary>
    public required CompactionStatistics Compaction { get; init; }

    /// <summary>Memtable and SSTable sizes.</summary>
    public required TableStatistics Tables { get; init; }

    /// <summary>Block cache statistics.</summary>
    public required CacheStatistics Cache { get; init; }

    /// <summary>Total bytes written to disk per commit log byte, or 0 before the first write.</summary>
    public double WriteAmplification => Commits.LogBytesWritten == 0
        ? 0
        : (double)(Commits.LogBytesWritten + Compaction.FlushBytesWritten + Compaction.BytesWritten) / Commits.LogBytesWritten;
}

/// <summary>Statistics for commits, the commit log and write throttling.</summary>
public sealed record CommitStatistics
{
    /// <summary>Bytes appended to commit logs.</summary>
    public long LogBytesWritten { get; init; }

    /// <summary>Commit log syncs that made rows or a seal record durable.</summary>
    public long Syncs { get; init; }

    /// <summary>Total time spent in those syncs, including the appends that they performed.</summary>
    public TimeSpan SyncTime { get; init; }

    /// <summary>The size of the queued requests. See <see cref="StorageOptions.CommitQueueLimitBytes"/>.</summary>
    public long QueuedBytes { get; init; }

    /// <summary>Commits and other requests rejected because the queue was full.</summary>
    public long Refusals { get; init; }

    /// <summary>The number of write slowdowns caused by pending flushes or compactions.</summary>
    public long Slowdowns { get; init; }

    /// <summary>Total time spent in write slowdowns.</summary>
    public TimeSpan SlowedTime { get; init; }

    /// <summary>Whether commits are currently stalled, waiting for a flush or compaction.</summary>
    public bool IsStalled { get; init; }

    /// <summary>The number of write stalls.</summary>
    public long Stalls { get; init; }

    /// <summary>Total time spent in write stalls. A stall is added when it ends.</summary>
    public TimeSpan StalledTime { get; init; }
}

/// <summary>Statistics for flushes and compactions.</summary>
public sealed record CompactionStatistics
{
    /// <summary>The number of memtables flushed.</summary>
    public long Flushes { get; init; }

    /// <summary>Bytes written by flushes.</summary>
    public long FlushBytesWritten { get; init; }

    /// <summary>The number of compactions that rewrote tables.</summary>
    public long Merges { get; init; }

    /// <summary>The number of trivial moves, which change the level of one or more tables without rewriting them.</summary>
    public long Moves { get; init; }

    /// <summary>Bytes read by compactions.</summary>
    public long BytesRead { get; init; }

    /// <summary>Bytes written by compactions.</summary>
    public long BytesWritten { get; init; }

    /// <summary>
    /// Whether a compaction is running or about to be planned. False once compaction has settled, and while it is paused.
    /// </summary>
    public bool IsActive { get; init; }

    /// <summary>
    /// The overlapping tables that wait for compaction, which <see cref="StorageOptions.SlowdownTables"/> and
    /// <see cref="StorageOptions.StopTables"/> limit.
    /// </summary>
    public long Backlog { get; init; }

    /// <summary>
    /// The error that stopped compaction, or null. It is an I/O error (retried after <see cref="LsmStore.CompactionRetry"/>), a compaction
    /// filter error or the most recent corruption. Commits and reads continue.
    /// </summary>
    public Exception? Failure { get; init; }

    /// <summary>
    /// The paths of corrupt tables. Compaction skips them, and the tables that depend on them, until they are dropped or the store is
    /// reopened.
    /// </summary>
    public IReadOnlyList<string> StuckTables { get; init; } = [];
}

/// <summary>Memtable and SSTable sizes. All are 0 for a closed store.</summary>
public sealed record TableStatistics
{
    /// <summary>The size of the active memtable, in bytes.</summary>
    public long MemtableBytes { get; init; }

    /// <summary>The number of immutable memtables waiting to be flushed.</summary>
    public int ClosedMemtables { get; init; }

    /// <summary>The size of the immutable memtables, in bytes.</summary>
    public long ClosedMemtableBytes { get; init; }

    /// <summary>Live tables of every level, level 0 first.</summary>
    public ImmutableArray<int> CountPerLevel { get; init; } = [];

    /// <summary>Bytes of the live tables of every level, level 0 first.</summary>
    public ImmutableArray<long> BytesPerLevel { get; init; } = [];

    /// <summary>The number of range drops whose hidden rows may still be in a table or memtable.</summary>
    public int PendingRangeDrops { get; init; }
}

/// <summary>The store's use of its cache.</summary>
public sealed record CacheStatistics
{
    /// <summary>Bytes of the store's cached data blocks.</summary>
    public long UsedBytes { get; init; }

    /// <summary>Bytes of the store's indexes, filters and digests in memory. Not included in <see cref="UsedBytes"/>.</summary>
    public long PinnedBytes { get; init; }

    /// <summary>Block lookups served from the cache.</summary>
    public long Hits { get; init; }

    /// <summary>Block lookups that required a file read.</summary>
    public long Misses { get; init; }

    /// <summary>Indexes and filters read from tables. If this grows steadily with reads, the cache is too small to hold them.</summary>
    public long MetadataLoads { get; init; }

    /// <summary>The tables whose indexes and filters are still to be read in the background, after the store has opened.</summary>
    public int UncheckedTables { get; init; }

    /// <summary>The number of table files that are currently open.</summary>
    public int OpenFiles { get; init; }

    /// <summary>The number of times that a table file was opened, including after an eviction.</summary>
    public long FileOpens { get; init; }
}
