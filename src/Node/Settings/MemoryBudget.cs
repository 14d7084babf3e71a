using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>Divides a node's memory among its consumers. None of the parts depends on the amount of data.</summary>
/// <remarks>
/// The runtime, the managed heap and the Merkle tree leaves come first. Memtables get up to two thirds of the rest, because smaller
/// memtables increase write amplification, while the OS page cache makes up for a smaller cache. If that is not enough for three memtables
/// per store, the budget gives up the third before it makes them smaller. Redis connections get up to half of what remains, hints up to a
/// quarter, and the caches get the rest.
/// </remarks>
internal sealed record MemoryBudget
{
    /// <summary>The code, the JIT compiler's data and the thread stacks of a node under load.</summary>
    public const long RuntimeBytes = 144 * MiB;

    public const long PromiseCacheLimitBytes = 64 * MiB;

    private const long MiB = 1 << 20;
    private const long FullMemtableBytes = 64 * MiB;
    private const long MinimumCacheBytes = 8 * MiB;
    private const long RowCacheLimitBytes = 256 * MiB;
    private const long HintMemoryLimitBytes = 1024 * MiB;
    private const long RedisConnectionBytes = 8 * 1024;
    private const int OpenFileLimit = 65_536;

    /// <param name="node">The total, the overrides, and the settings of the consumers.</param>
    /// <param name="stores">The number of stores.</param>
    /// <param name="diskLimitBytes">The largest automatic memtable that suits the size of the disk.</param>
    public MemoryBudget(NodeSettings node, int stores, long diskLimitBytes = long.MaxValue)
    {
        var (settings, repair) = (node.Memory, node.Repair);
        Settings = settings;
        HeapBytes = Math.Min((32 * MiB) + (TotalBytes / 8), 2048 * MiB);

        KeepsLastChanges = repair.IsEnabled && TotalBytes >= 1024 * MiB;
        KeepsSubleaves = repair.IsEnabled && TotalBytes >= 2048 * MiB;
        // Each store copies its leaves and subleaves to save them.
        var leafArrays = ((KeepsSubleaves ? 4L : 2L) * stores) + (KeepsLastChanges ? 1 : 0);
        LeafBytes = repair.IsEnabled ? (leafArrays * sizeof(ulong)) << repair.LeafBits : 0;
        var storage = TotalBytes - RuntimeBytes - HeapBytes - LeafBytes;
        var perStore = storage * 2 / 3 / stores;
        MemtablesPerStore = perStore >= 3 * (settings.MemtableBytes ?? FullMemtableBytes) ? 3 : 2;
        var automatic = Math.Min(perStore / MemtablesPerStore, diskLimitBytes);
        MemtableBytes = settings.MemtableBytes ?? (int)Math.Clamp(automatic & -MiB, 4 * MiB, FullMemtableBytes);
        KeyIndexMemtableBytes = (int)Math.Min(Math.Clamp(TotalBytes / 128 / stores, MiB, 16 * MiB), MemtableBytes / 4);
        AllMemtableBytes = (long)stores * MemtablesPerStore * (MemtableBytes + KeyIndexMemtableBytes);

        var rest = Math.Max(storage - AllMemtableBytes, MinimumCacheBytes);
        RedisBytes = Math.Min((node.Redis?.Connections ?? 0) * RedisConnectionBytes, (rest - MinimumCacheBytes) / 2);
        HintBytes = Math.Min(Math.Min(TotalBytes / 24, rest / 4), HintMemoryLimitBytes);
        rest -= RedisBytes + HintBytes;
        RowCacheBytes = (int)((settings.RowCacheBytes ?? Math.Min(rest / 8, RowCacheLimitBytes)) / stores);
        AllRowCacheBytes = (long)stores * RowCacheBytes;
        rest = Math.Max(rest - AllRowCacheBytes, MinimumCacheBytes / 2);
        CacheBytes = settings.DataBlockBytes is { } blocks ? Math.Max(rest, blocks + Math.Max(rest / 8, MinimumCacheBytes)) : rest;
    }

    public MemorySettings Settings { get; }

    public long TotalBytes => Settings.TotalBytes;

    /// <summary>The managed heap, apart from the leaves.</summary>
    public long HeapBytes { get; }

    /// <summary>The part of the heap that requests share; see <see cref="MemoryAccountant"/>.</summary>
    public long RequestBytes => HeapBytes * 2 / 3;

    /// <summary>The limit of the <see cref="LargeReadWindow"/>. A read holds about three copies of its row.</summary>
    public long LargeReadBytes => RequestBytes / 4;

    /// <summary>The part of the heap that caches the pages of Redis collections.</summary>
    public long PageCacheBytes => HeapBytes / 8;

    /// <summary>The part of the heap that caches the promises of strong keys.</summary>
    public long PromiseCacheBytes => Math.Min(HeapBytes / 8, PromiseCacheLimitBytes);

    public long LeafBytes { get; }

    /// <summary>True if the node remembers the last change of each leaf. In a small budget, the memtables need that memory more.</summary>
    public bool KeepsLastChanges { get; }

    /// <summary>True if the node may divide its leaves. A smaller budget suits so little data that the leaves stay small.</summary>
    public bool KeepsSubleaves { get; }

    /// <summary>The active memtable and those that may wait to be flushed. With only two, each flush slows fast writers.</summary>
    public int MemtablesPerStore { get; }

    /// <summary>The size at which a store's memtable is flushed.</summary>
    public int MemtableBytes { get; }

    /// <summary>The size at which the memtable of a store's key index is flushed.</summary>
    public int KeyIndexMemtableBytes { get; }

    /// <summary>The size of all memtables when flushes are as far behind as they may be.</summary>
    public long AllMemtableBytes { get; }

    /// <summary>The heap that Redis connections take with one small command in flight each. Not enforced.</summary>
    public long RedisBytes { get; }

    /// <summary>The memory for the <see cref="HintIndex"/>.</summary>
    public long HintBytes { get; }

    /// <summary>The size at which the hint index is collapsed. The rest is for the allocator and for arriving hints.</summary>
    public long HintIndexLimitBytes => HintBytes * 5 / 6;

    /// <summary>The size of each store's row cache.</summary>
    public int RowCacheBytes { get; }

    public long AllRowCacheBytes { get; }

    /// <summary>The capacity for data blocks, indexes and filters.</summary>
    public long CacheBytes { get; }

    /// <summary>
    /// The size of all indexes and filters above which stores write larger blocks: half of what the cache can hold, because the tables that
    /// exist by then keep their indexes.
    /// </summary>
    public long MetadataTargetBytes => (CacheBytes - (Settings.DataBlockBytes ?? (CacheBytes / 8))) / 2;

    /// <summary>The parts of the budget, named as in metrics.</summary>
    public IReadOnlyList<(string Name, long Bytes)> Parts =>
    [
        ("runtime", RuntimeBytes), ("heap", HeapBytes), ("leaves", LeafBytes), ("memtables", AllMemtableBytes), ("rows", AllRowCacheBytes),
        ("cache", CacheBytes), ("redis", RedisBytes), ("hints", HintBytes),
    ];

    /// <summary>The limit for the resident memory: the total, or more if overrides or the number of stores require it.</summary>
    public long ResidentBytes => Math.Max(TotalBytes, Parts.Sum(part => part.Bytes));

    /// <summary>A log-ready warning if overrides or the number of stores make the parts exceed the total; otherwise null.</summary>
    public string? Warning => ResidentBytes > TotalBytes
        ? $"The node may use {ResidentBytes / MiB} MiB of memory, but {MemorySettings.Key} is {TotalBytes / MiB} MiB. Raise it, or lower "
            + "akkakv.storage.cache-bytes, akkakv.storage.row-cache-bytes, akkakv.storage.memtable-bytes or akkakv.repair.leaves"
        : null;

    /// <summary>Creates the cache that all of the node's stores share.</summary>
    /// <param name="descriptorLimit">The process's open file limit. By default, tables use at most a quarter of it.</param>
    public StorageCache CreateCache(int descriptorLimit) =>
        new(CacheBytes, Settings.OpenFiles ?? Math.Clamp(descriptorLimit / 4, 1, OpenFileLimit), Settings.DataBlockBytes);

    public override string ToString() =>
        $"{TotalBytes / MiB} MiB ({string.Join(", ", Parts.Select(part => $"{part.Name} {part.Bytes / MiB}"))})";
}
