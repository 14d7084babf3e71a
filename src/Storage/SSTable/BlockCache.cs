using BitFaster.Caching.Lru;

namespace AkkaKv.Storage;

/// <summary>
/// Caches recently used data blocks, verified and decompressed. Shared by all of a store's tables and bounded in bytes.
/// </summary>
/// <remarks>
/// <para>Eviction follows <see cref="ConcurrentLru{K,V}"/> from BitFaster.Caching, which has hot, warm and cold queues like 2Q (Johnson and
/// Shasha, 1994). A hit sets a flag without locking, and blocks that a scan touches once are evicted before frequently used ones. The
/// library bounds only the number of entries. That bound is set to the number of nominal-size blocks that fit, so the library performs
/// nearly all evictions. Bytes are counted here, and the thread that exceeds the limit evicts a fraction of the coldest entries. It evicts
/// many at once because every trim counts all the entries.</para>
/// <para>The cache key is the file number and offset. File numbers are never reused, so a deleted table's blocks cannot be mistaken for
/// others, and they age out.</para>
/// </remarks>
internal sealed class BlockCache
{
    /// <summary>The overhead of an entry: the array, the block, and the library's node, dictionary and queue entries.</summary>
    public const int EntryBytes = 208;

    private const int EntryCountLimit = 1 << 26;

    /// <summary>Each trim evicts the entry count divided by this number.</summary>
    private const int TrimmedShare = 32;

    private readonly ConcurrentLru<Key, Block>? _blocks;
    private readonly object _trimming = new();
    private long _usedBytes;
    private int _count;
    private long _pinnedBytes;
    private long _misses;

    /// <param name="limitBytes">The capacity, including entry overhead. 0 disables the cache.</param>
    /// <param name="blockBytes">The configured block size.</param>
    public BlockCache(long limitBytes, int blockBytes)
    {
        LimitBytes = limitBytes;
        if (limitBytes == 0)
            return;

        // A block ends with the row that fills it, so it is slightly larger than the configured size.
        var entries = limitBytes / (blockBytes + blockBytes / 32 + EntryBytes);
        _blocks = new ConcurrentLru<Key, Block>((int)Math.Clamp(entries, 16, EntryCountLimit));
        _blocks.Events.Value!.ItemRemoved += (_, removed) =>
        {
            Interlocked.Add(ref _usedBytes, -Cost(removed.Value!));
            Interlocked.Decrement(ref _count);
        };
    }

    public long LimitBytes { get; }

    public long UsedBytes => Math.Max(0, Interlocked.Read(ref _usedBytes));

    /// <summary>The size of all open tables' indexes and filters. Not included in <see cref="UsedBytes"/>.</summary>
    public long PinnedBytes => Interlocked.Read(ref _pinnedBytes);

    public long Hits => _blocks?.Metrics.Value!.Hits ?? 0;

    public long Misses => Interlocked.Read(ref _misses);

    public CacheStatistics Statistics => new() { UsedBytes = UsedBytes, PinnedBytes = PinnedBytes, Hits = Hits, Misses = Misses };

    public Block? Find(ulong file, long offset)
    {
        if (TryFind(file, offset) is { } block)
            return block;

        Interlocked.Increment(ref _misses);
        return null;
    }

    /// <summary>Looks up a block without counting a miss, for callers that will not read it from disk.</summary>
    public Block? TryFind(ulong file, long offset) =>
        _blocks is not null && _blocks.TryGet(new Key(file, offset), out var block) ? block : null;

    /// <summary>Caches a verified block, unless it is larger than the cache or another thread has already added it.</summary>
    public void Add(ulong file, Block block)
    {
        var cost = Cost(block);
        if (_blocks is null || cost > LimitBytes)
            return;

        // Count first, so that the eviction callback for this block cannot run before the increment.
        Interlocked.Increment(ref _count);
        var used = Interlocked.Add(ref _usedBytes, cost);
        if (!ReferenceEquals(_blocks.GetOrAdd(new Key(file, block.Offset), static (_, added) => added, block), block))
        {
            Interlocked.Decrement(ref _count);
            Interlocked.Add(ref _usedBytes, -cost);
        }
        else if (used > LimitBytes)
        {
            Trim();
        }
    }

    /// <summary>Accounts for the memory that an open table pins. The amount is negative when the table closes.</summary>
    public void Pin(long bytes) => Interlocked.Add(ref _pinnedBytes, bytes);

    private void Trim()
    {
        lock (_trimming)
        {
            while (Interlocked.Read(ref _usedBytes) > LimitBytes && Volatile.Read(ref _count) is var count && count > 0)
                _blocks!.Policy.Eviction.Value!.Trim(Math.Max(1, count / TrimmedShare));
        }
    }

    private static long Cost(Block block) => block.Length + EntryBytes;

    private readonly record struct Key(ulong File, long Offset)
    {
        /// <summary>Mixes all bits, because block offsets are several KiB apart and their low bits alone hash poorly.</summary>
        public override int GetHashCode() => (int)(((File * 0x9E37_79B9_7F4A_7C15) ^ (ulong)Offset) * 0xC2B2_AE3D_27D4_EB4F >> 32);
    }
}
