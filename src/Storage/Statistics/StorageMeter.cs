using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;

namespace AkkaKv.Storage;

/// <summary>
/// The "AkkaKv.Storage" meter, which publishes <see cref="StorageStatistics"/> for every open store in the process.
/// docs/reference/storage.md lists the instruments.
/// </summary>
/// <remarks>
/// All instruments except the two histograms are observable, so they cost nothing until they are collected. Instruments are static, because
/// collectors treat a disposed instrument as the end of its series. Stores register when they open and unregister when they close. They are
/// held weakly, so metrics do not keep a leaked store alive.
/// </remarks>
internal static class StorageMeter
{
    public const string Name = "AkkaKv.Storage";

    private const string StoreTag = "akkakv.storage.store";
    private const string LevelTag = "akkakv.storage.level";

    private static readonly Meter Meter = new(Name, typeof(StorageMeter).Assembly.GetName().Version?.ToString(3));
    private static readonly ConditionalWeakTable<LsmStore, KeyValuePair<string, object?>[]> Stores = [];

    private static readonly InstrumentAdvice<double> Times = new()
    {
        HistogramBucketBoundaries =
            [0.00005, 0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
    };

    /// <summary>Tagged by store, because each store may be on a different disk.</summary>
    private static readonly Histogram<double> SyncDurations = Meter.CreateHistogram(
        FullName("log.sync.duration"), "s", "Duration of a commit log sync.", tags: null, Times);

    private static readonly Histogram<double> ReadDurations = Meter.CreateHistogram(
        FullName("block.read.duration"), "s", "Time to read, verify and decompress an uncached block.", tags: null, Times);

    static StorageMeter()
    {
        Count("log.written", "By", "Bytes appended to commit logs.", stats => stats.Commits.LogBytesWritten);
        Count("log.syncs", "{sync}", "Commit log syncs.", stats => stats.Commits.Syncs);
        Time("log.sync.time", "Total time spent syncing the commit log.", stats => stats.Commits.SyncTime);
        Size("commit.queued", "By", "Size of the queued commits.", stats => stats.Commits.QueuedBytes);
        Count("commit.refusals", "{commit}", "Commits rejected because the queue was full.", stats => stats.Commits.Refusals);
        Count("commit.slowdowns", "{slowdown}", "Write slowdowns.", stats => stats.Commits.Slowdowns);
        Time("commit.slowed.time", "Total time spent in write slowdowns.", stats => stats.Commits.SlowedTime);
        Count("commit.stalls", "{stall}", "Write stalls caused by pending flushes or compactions.", stats => stats.Commits.Stalls);
        Time("commit.stalled.time", "Total time spent in write stalls.", stats => stats.Commits.StalledTime);
        Count("flush.written", "By", "Bytes written by memtable flushes.", stats => stats.Compaction.FlushBytesWritten);
        Count("compaction.read", "By", "Bytes read by compactions.", stats => stats.Compaction.BytesRead);
        Count("compaction.written", "By", "Bytes written by compactions.", stats => stats.Compaction.BytesWritten);
        Size("compaction.active", "{compaction}", "1 until compaction has settled, else 0.", stats => stats.Compaction.IsActive ? 1 : 0);
        Size("compaction.backlog", "{table}", "Overlapping SSTables waiting for compaction.", stats => stats.Compaction.Backlog);
        Size("compaction.stuck_tables", "{table}", "Corrupt SSTables left uncompacted.", stats => stats.Compaction.StuckTables.Count);
        Size("memtable.size", "By", "Size of all memtables.", stats => stats.Tables.MemtableBytes + stats.Tables.ClosedMemtableBytes);
        Size("memtable.closed", "{memtable}", "Immutable memtables waiting to be flushed.", stats => stats.Tables.ClosedMemtables);
        PerLevel("table.count", "{table}", "Live SSTables per level.", (stats, level) => stats.Tables.CountPerLevel[level]);
        PerLevel("table.size", "By", "Size of the live SSTables per level.", (stats, level) => stats.Tables.BytesPerLevel[level]);
        Size("block_cache.size", "By", "Size of the data blocks in the block cache.", stats => stats.Cache.UsedBytes);
        Size("block_cache.pinned", "By", "Size of the indexes, filters and digests in memory.", stats => stats.Cache.PinnedBytes);
        Count("block_cache.hits", "{block}", "Block cache hits.", stats => stats.Cache.Hits);
        Count("block_cache.misses", "{block}", "Block cache misses.", stats => stats.Cache.Misses);
        Count("block_cache.metadata_loads", "{block}", "Indexes and filters read from SSTables.", stats => stats.Cache.MetadataLoads);
        Size("file.count", "{file}", "Open SSTable files.", stats => stats.Cache.OpenFiles);
        Count("file.opens", "{file}", "Times that an SSTable file was opened.", stats => stats.Cache.FileOpens);
        Meter.CreateObservableGauge(
            FullName("read_only"), () => Observe(store => store.State.AcceptsCommits ? 0 : 1),
            "{store}", "1 if the store is read-only, else 0.");
    }

    /// <summary>Returns the timestamp for <see cref="EndRead"/>. Reads skip the clock unless their durations are being collected.</summary>
    public static long BeginRead() => ReadDurations.Enabled ? Stopwatch.GetTimestamp() : 0;

    public static void EndRead(long started)
    {
        if (started != 0)
            ReadDurations.Record(Stopwatch.GetElapsedTime(started).TotalSeconds);
    }

    public static void Synced(string store, TimeSpan duration) =>
        SyncDurations.Record(duration.TotalSeconds, new KeyValuePair<string, object?>(StoreTag, store));

    /// <summary>Observes the store until it is removed or garbage collected.</summary>
    public static void Add(LsmStore store) => Stores.Add(store, [new(StoreTag, store.Label)]);

    public static void Remove(LsmStore store) => Stores.Remove(store);

    private static string FullName(string name) => $"akkakv.storage.{name}";

    private static void Count(string name, string unit, string description, Func<StorageStatistics, long> value) =>
        Meter.CreateObservableCounter(FullName(name), () => Observe(store => value(store.Statistics)), unit, description);

    private static void Time(string name, string description, Func<StorageStatistics, TimeSpan> value) =>
        Meter.CreateObservableCounter(FullName(name), () => Observe(store => value(store.Statistics).TotalSeconds), "s", description);

    private static void Size(string name, string unit, string description, Func<StorageStatistics, long> value) =>
        Meter.CreateObservableUpDownCounter(FullName(name), () => Observe(store => value(store.Statistics)), unit, description);

    private static void PerLevel(string name, string unit, string description, Func<StorageStatistics, int, long> value) =>
        Meter.CreateObservableUpDownCounter(FullName(name), () => ObserveLevels(value), unit, description);

    private static List<Measurement<T>> Observe<T>(Func<LsmStore, T> value) where T : struct
    {
        var seen = new List<Measurement<T>>();
        foreach (var (store, tags) in Stores)
            seen.Add(new Measurement<T>(value(store), tags));
        return seen;
    }

    private static List<Measurement<long>> ObserveLevels(Func<StorageStatistics, int, long> value)
    {
        var seen = new List<Measurement<long>>();
        foreach (var (store, tags) in Stores)
        {
            var statistics = store.Statistics;
            for (var level = 0; level < statistics.Tables.CountPerLevel.Length; level++)
                seen.Add(new Measurement<long>(value(statistics, level), [.. tags, new(LevelTag, level)]));
        }

        return seen;
    }
}
