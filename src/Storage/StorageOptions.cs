namespace AkkaKv.Storage;

/// <summary>Tunes a store's memory use, disk use and latency. Any combination of options can read any existing store.</summary>
public sealed record StorageOptions
{
    /// <summary>
    /// The size at which the memtable becomes immutable and is flushed, from 4 KiB to 1 GiB. It also bounds the size of a commit log, and
    /// therefore recovery time. Default 64 MiB.
    /// </summary>
    public long MemtableLimitBytes { get; init; } = 64L << 20;

    /// <summary>
    /// The disk space preallocated for each commit log so that syncs need not extend the file, from 0 to 1280 MiB. One obsolete log of at
    /// most this size is kept and recycled as the next log; without one, that log is preallocated once the memtable is half full. A clean
    /// shutdown releases both. 0 disables preallocation and recycling. The default, null, means 1.25 times
    /// <see cref="MemtableLimitBytes"/>.
    /// </summary>
    public long? CommitLogSpaceBytes { get; init; }

    /// <summary>
    /// The number of immutable memtables that may wait to be flushed, at least 1. Commits are slowed at the limit and stall beyond it.
    /// Default 2.
    /// </summary>
    public int ImmutableMemtableLimit { get; init; } = 2;

    /// <summary>
    /// The write rate during a slowdown, which starts when <see cref="ImmutableMemtableLimit"/> is reached or level 0 has
    /// <see cref="SlowdownTables"/> tables. At least 1. Default 16 MiB per second.
    /// </summary>
    public long SlowedWriteBytesPerSecond { get; init; } = 16L << 20;

    /// <summary>
    /// The level 0 table count that triggers a compaction, at least 1. Lower values make reads cheaper and compaction more expensive.
    /// <see cref="int.MaxValue"/> disables automatic compaction, leaving only <see cref="LsmStore.CompactAsync"/>. Default 4.
    /// </summary>
    public int LevelZeroTables { get; init; } = 4;

    /// <summary>
    /// The level 0 table count at which writes are slowed, provided that compaction can make progress. At least 1. Default 12.
    /// </summary>
    public int SlowdownTables { get; init; } = 12;

    /// <summary>
    /// The level 0 table count at which writes stall, provided that compaction can make progress. At least <see cref="SlowdownTables"/>.
    /// Default 20.
    /// </summary>
    public int StopTables { get; init; } = 20;

    /// <summary>
    /// The minimum size limit of an intermediate level, at least 1 KiB. Levels whose limit would be smaller stay empty. Set it to about the
    /// size of level 0 when it is compacted. Default 256 MiB.
    /// </summary>
    public long LevelBaseBytes { get; init; } = 256L << 20;

    /// <summary>The size ratio between adjacent levels, from 2 to 100. Default 10.</summary>
    public int LevelMultiplier { get; init; } = 10;

    /// <summary>The target size of a compaction's output tables, from 1 KiB to 1 GiB. Default 64 MiB.</summary>
    public long TableTargetBytes { get; init; } = 64L << 20;

    /// <summary>The rate limit for compaction, in row bytes read per second. The default, 0, means no limit.</summary>
    public long CompactionBytesPerSecond { get; init; }

    /// <summary>
    /// Favors steady latency. Flushes, automatic compactions and deletions rest between short slices for as long as they keep up with the
    /// writes. A slowdown sets in gradually, and reaches <see cref="SlowedWriteBytesPerSecond"/> halfway to a stall. Default false.
    /// </summary>
    public bool IsPaced { get; init; }

    /// <summary>
    /// Seeds a random limit for each memtable, from 75 to 100% of <see cref="MemtableLimitBytes"/>. Replicas with different seeds flush and
    /// compact at different times, although they receive the same writes. The default, null, always uses the full limit.
    /// </summary>
    public int? StaggerSeed { get; init; }

    /// <summary>
    /// How long automatic compaction waits after the store opens, so that startup work has the disk first. It does not delay
    /// <see cref="LsmStore.CompactAsync"/>. From zero (the default) to one hour.
    /// </summary>
    public TimeSpan CompactionDelay { get; init; }

    /// <summary>
    /// Selects sharded compaction instead of leveled compaction. <see cref="LevelZeroTables"/>, <see cref="SlowdownTables"/> and
    /// <see cref="StopTables"/> then count the overlapping tables of similar size, and the level sizes are unused. Existing tables are
    /// converted in the background. Memtables are indexed by the leading bits of the keys, which makes writes and lookups faster. Default
    /// none.
    /// </summary>
    public ShardingOptions? Sharding { get; init; }

    /// <summary>
    /// Keeps sharded compaction within the free disk space. Compactions that write up to <see cref="MemtableLimitBytes"/> always run, so
    /// that a nearly full store can free space. Default none.
    /// </summary>
    public IFreeSpace? FreeSpace { get; init; }

    /// <summary>Identifies the application's tombstones and expiring values. Default none.</summary>
    public IRowClassifier? RowClassifier { get; init; }

    /// <summary>
    /// Makes each new table store the digests of its values of at least 1,000 bytes, for <see cref="IStorageEngine.Holds"/>. Such a table
    /// gets at least 16 Bloom filter bits per row if its rows average 2 KiB or more. Default none.
    /// </summary>
    public RowDigester? RowDigester { get; init; }

    /// <summary>A filter that can shrink values during compaction. Default none.</summary>
    public ICompactionFilter? CompactionFilter { get; init; }

    /// <summary>
    /// Receives batch notes. Once a store has been opened with a note keeper, releases without note support cannot open it. Default none.
    /// </summary>
    public INoteKeeper? NoteKeeper { get; init; }

    /// <summary>The size of the appended edits at which the manifest is rewritten, at least 1 byte. Default 4 MiB.</summary>
    public long ManifestEditLimitBytes { get; init; } = 4L << 20;

    /// <summary>
    /// The maximum size of the batches that share one append and sync, from 1 byte to 256 MiB. A larger batch is written alone, and further
    /// commits wait for the next group. Default 4 MiB.
    /// </summary>
    public long CommitGroupLimitBytes { get; init; } = 4L << 20;

    /// <summary>
    /// The maximum size of the queued batches and their overhead, excluding the group being written. At least 1 byte. Further requests are
    /// rejected with <see cref="CommitQueueFullException"/>, but an empty queue accepts a batch of any size. Default 64 MiB.
    /// </summary>
    public long CommitQueueLimitBytes { get; init; } = 64L << 20;

    /// <summary>
    /// With zero, the default, a commit is acknowledged once it is durable. With a positive interval of up to one minute, a commit is
    /// acknowledged and visible once it reaches the OS, and is synced within the interval. <b>A process crash loses nothing. A power loss
    /// can lose the most recent acknowledged commits, up to the interval plus the duration of a sync</b>, but never leaves gaps. Commits up
    /// to <see cref="IStorageEngine.SyncedSequence"/> are safe. A sync failure is detected only after the acknowledgment, and makes the
    /// store read-only.
    /// </summary>
    public TimeSpan SyncInterval { get; init; }

    /// <summary>The uncompressed size at which a data block is completed, from 64 B to 16 MiB. Default 4 KiB.</summary>
    public int BlockBytes { get; init; } = 4 << 10;

    /// <summary>
    /// If the indexes and filters of all tables would exceed this size, compactions and ingestions write blocks of two or four times
    /// <see cref="BlockBytes"/>. Existing tables keep their blocks, so leave room above it. At least 0. Default null, for no target.
    /// </summary>
    public long? MetadataTargetBytes { get; init; }

    /// <summary>
    /// The number of rows between restart points (full keys) in a data block. Other keys are prefix-compressed. At least 1. Default 16.
    /// </summary>
    public int RestartInterval { get; init; } = 16;

    /// <summary>
    /// Bloom filter bits per row, from 0 (no filter) to 64. The default, 10, filters out about 99% of lookups for missing keys.
    /// </summary>
    public int BloomBitsPerKey { get; init; } = 10;

    /// <summary>
    /// The compression of data and index blocks. A block that would shrink by less than an eighth is stored uncompressed. Default LZ4.
    /// </summary>
    public BlockCompression Compression { get; init; } = BlockCompression.Lz4;

    /// <summary>
    /// The compression of compaction outputs in the bottommost level. The default, null, means <see cref="Compression"/>. That level holds
    /// most of the data and is rewritten least often, so <see cref="BlockCompression.Zstd"/> is most cost-effective there. It never applies
    /// to flushes, and existing tables keep their compression until they are compacted.
    /// </summary>
    public BlockCompression? LastLevelCompression { get; init; }

    /// <summary>The <see cref="BlockCompression.Zstd"/> compression level, from 1 to 19. It does not affect read cost. Default 3.</summary>
    public int ZstdLevel { get; init; } = ZstdBlocks.DefaultLevel;

    /// <summary>
    /// The capacity of the cache of decompressed data blocks, or 0 to disable it. The indexes and filters of open tables use additional
    /// memory; see <see cref="CacheStatistics.PinnedBytes"/>. Ignored if <see cref="Cache"/> is set. Default 64 MiB.
    /// </summary>
    public long BlockCacheBytes { get; init; } = 64L << 20;

    /// <summary>
    /// A cache that also bounds the memory for indexes and filters, and that several stores can share. The default, null, gives the store
    /// its own cache of <see cref="BlockCacheBytes"/>, with at most <see cref="StorageCache.DefaultOpenFileLimit"/> open table files.
    /// </summary>
    public StorageCache? Cache { get; init; }

    /// <summary>
    /// The store's name in metrics, which distinguishes stores in the same process. The default, null, means the directory's name.
    /// </summary>
    public string? MetricsLabel { get; init; }

    /// <summary>The log format to write: the older, more widely readable version unless notes are possible.</summary>
    internal uint LogVersion => NoteKeeper is null ? LogFormat.Version : LogFormat.NotedVersion;

    /// <summary>Whether a compaction uses direct I/O where possible. Set by <see cref="PageCachePolicy"/>.</summary>
    internal bool BypassesPageCache { get; init; }

    internal bool HasHashedKeys => Sharding is not null;

    internal bool SummarizesRows => Sharding is not null || RowClassifier is not null;

    internal long LogSpaceBytes => CommitLogSpaceBytes ?? MemtableLimitBytes + MemtableLimitBytes / 4;

    internal string LabelOf(string directory) => MetricsLabel ?? Path.GetFileName(Path.TrimEndingDirectorySeparator(directory));

    internal BlockCompression CompressionOf(CompactionPick pick) => LastLevelCompression is { } last && pick.IsLast ? last : Compression;

    internal void Validate()
    {
        Require(MemtableLimitBytes is >= 4 << 10 and <= 1 << 30, nameof(MemtableLimitBytes), "4 KiB to 1 GiB");
        Require(CommitLogSpaceBytes is null or (>= 0 and <= 1280 << 20), nameof(CommitLogSpaceBytes), "0 to 1280 MiB");
        Require(ImmutableMemtableLimit >= 1, nameof(ImmutableMemtableLimit), "at least 1");
        Require(CommitGroupLimitBytes is >= 1 and <= 256 << 20, nameof(CommitGroupLimitBytes), "1 B to 256 MiB");
        Require(CommitQueueLimitBytes >= 1, nameof(CommitQueueLimitBytes), "at least 1");
        Require(SyncInterval >= TimeSpan.Zero && SyncInterval <= TimeSpan.FromMinutes(1), nameof(SyncInterval), "0 to 1 minute");
        Require(CompactionDelay >= TimeSpan.Zero && CompactionDelay <= TimeSpan.FromHours(1), nameof(CompactionDelay), "0 to 1 hour");
        Require(BlockBytes is >= 64 and <= 16 << 20, nameof(BlockBytes), "64 B to 16 MiB");
        Require(MetadataTargetBytes is null or >= 0, nameof(MetadataTargetBytes), "null or at least 0");
        Require(RestartInterval >= 1, nameof(RestartInterval), "at least 1");
        Require(BloomBitsPerKey is >= 0 and <= 64, nameof(BloomBitsPerKey), "0 to 64");
        Require(Enum.IsDefined(Compression), nameof(Compression), "a known compression");
        Require(LastLevelCompression is not { } last || Enum.IsDefined(last), nameof(LastLevelCompression), "null or a known compression");
        Require(ZstdLevel is >= 1 and <= ZstdBlocks.LimitLevel, nameof(ZstdLevel), $"1 to {ZstdBlocks.LimitLevel}");
        Require(BlockCacheBytes >= 0, nameof(BlockCacheBytes), "at least 0");
        Require(SlowedWriteBytesPerSecond >= 1, nameof(SlowedWriteBytesPerSecond), "at least 1");
        Require(LevelZeroTables >= 1, nameof(LevelZeroTables), "at least 1");
        Require(SlowdownTables >= 1, nameof(SlowdownTables), "at least 1");
        Require(StopTables >= SlowdownTables, nameof(StopTables), $"at least {nameof(SlowdownTables)}");
        Require(LevelBaseBytes >= 1 << 10, nameof(LevelBaseBytes), "at least 1 KiB");
        Require(LevelMultiplier is >= 2 and <= 100, nameof(LevelMultiplier), "2 to 100");
        Require(TableTargetBytes is >= 1 << 10 and <= 1 << 30, nameof(TableTargetBytes), "1 KiB to 1 GiB");
        Require(CompactionBytesPerSecond >= 0, nameof(CompactionBytesPerSecond), "at least 0");
        Require(ManifestEditLimitBytes >= 1, nameof(ManifestEditLimitBytes), "at least 1");
        if (Sharding is not { } sharding)
            return;

        var partitions = sharding.Partitions;
        Require(int.IsPow2(partitions) && partitions <= 1 << 16, nameof(sharding.Partitions), "a power of two up to 65,536");
        Require(sharding.MinimumTableBytes >= 1, nameof(sharding.MinimumTableBytes), "at least 1");
        Require(sharding.GarbageLimit is >= 0.1 and <= 10, nameof(sharding.GarbageLimit), "0.1 to 10");
    }

    private static void Require(bool holds, string option, string range)
    {
        if (!holds)
            throw new ArgumentOutOfRangeException(option, $"{option} must be {range}.");
    }
}
