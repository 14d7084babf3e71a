namespace AkkaKv.Storage;

/// <summary>
/// An SSTable. Immutable and shared by every version that lists it. Its file, index and filter are loaded on demand and may be evicted
/// (<see cref="TableParts"/>), so the file must exist until the last reference is released.
/// </summary>
/// <remarks>
/// A table whose index, filter, properties or footer is unreadable remains in place. Reads in its key range throw
/// <see cref="CorruptionException"/>, because older tables may hold stale rows for those keys.
/// </remarks>
internal sealed class Table : RefCounted
{
    /// <summary>The number of corrupt blocks reported individually. Beyond this, the whole table is reported.</summary>
    public const int DamagedBlockLimit = 64;

    /// <summary><see cref="TryGetCached"/> leaves larger blocks to a blocking read, because verifying them takes too long.</summary>
    public const int CachedReadLimitBytes = 128 << 10;

    private readonly long _id;

    /// <summary>The corrupt blocks found so far, by block index, or null if there are none. Also serves as its own lock.</summary>
    private SortedDictionary<int, DamagedRange>? _damagedBlocks;

    private Table(IFileSystem files, string directory, TableInfo info, TableCache cache)
    {
        Info = info;
        SmallestPrefix = KeyOrder.PrefixOf(info.SmallestKey.Span);
        Cache = cache;
        Parts = new TableParts(files, Path.Combine(directory, FileNames.Of(FileKind.Table, info.Number)), info, cache);
        _id = cache.Add(this);
    }

    public TableInfo Info { get; }

    /// <summary>The prefix of the smallest key. With many tables, reading the key itself would miss the CPU cache twice.</summary>
    public ulong SmallestPrefix { get; }

    public TableCache Cache { get; }

    public TableParts Parts { get; }

    /// <summary>The table's properties, or the default value if they are unreadable. May read from disk, so do not hold a lock.</summary>
    public TableProperties Properties => Parts.ReadProperties();

    /// <summary><see cref="Info"/> with <see cref="Properties"/>.</summary>
    /// <remarks>It is kept once the properties have been read successfully.</remarks>
    public TableInfo DescribedInfo => field is { Properties.Rows: > 0 } ? field : field = Info with { Properties = Properties };

    /// <summary>The error that makes the whole table unreadable, or null if none has been found yet. See <see cref="Check"/>.</summary>
    public CorruptionException? Damage => Parts.Damage;

    /// <summary>Called after the last reference is released. Set once the table is obsolete, to delete its file.</summary>
    public Action<Table>? WhenUnused { get; set; }

    /// <summary>Opens and checks a new table, and caches it. Corruption is stored in <see cref="Damage"/>; I/O errors are thrown.</summary>
    public static Table Open(IFileSystem files, string directory, TableInfo info, TableCache cache)
    {
        var table = OpenLazily(files, directory, info, cache);
        try
        {
            table.Parts.Check(mayEvict: true);
            return table;
        }
        catch
        {
            table.Release();
            throw;
        }
    }

    /// <summary>Creates the table for a manifest entry, without disk I/O.</summary>
    public static Table OpenLazily(IFileSystem files, string directory, TableInfo info, TableCache cache) =>
        new(files, directory, info, cache);

    /// <summary>
    /// Verifies everything except the data blocks, unless that has already been done. It fills only free cache space. Corruption is stored
    /// in <see cref="Damage"/>; I/O errors are thrown.
    /// </summary>
    public void Check() => Parts.Check(mayEvict: false);

    /// <summary>
    /// The key ranges known to be unreadable, in key order. Returns at most <see cref="DamagedBlockLimit"/> ranges.
    /// </summary>
    public IReadOnlyList<DamagedRange> DamagedRanges()
    {
        if (Damage is not null)
            return [Damage.Range!];
        if (Volatile.Read(ref _damagedBlocks) is not { } blocks)
            return [];

        lock (blocks)
        {
            if (blocks.Count <= DamagedBlockLimit)
                return [.. blocks.Values];

            var first = blocks.Values.First();
            return [first with { What = "many blocks are corrupt", From = Info.SmallestKey, Until = Info.EndKey }];
        }
    }

    /// <summary>False only if the table has no row for the key. Performs no disk I/O.</summary>
    public bool MayContain(ulong hash)
    {
        using var filter = Parts.TryUseFilter();
        return filter is null || filter.MayContain(hash);
    }

    /// <summary>True only if the table has a row with this digest, and no known damage. Performs no disk I/O.</summary>
    public bool HasDigest(ulong digest)
    {
        using var digests = Parts.TryUseDigests();
        return digests?.Contains(digest) == true && Damage is null && Volatile.Read(ref _damagedBlocks) is null;
    }

    /// <summary>Reads the table's row for a key.</summary>
    /// <exception cref="CorruptionException">The table, or the block that would contain the key, is corrupt.</exception>
    public bool TryGet(ReadOnlySpan<byte> key, out FoundRow row)
    {
        var last = default(LastBlock);
        try
        {
            return TryGet(key, ref last, out row);
        }
        finally
        {
            last.Buffer.Return();
        }
    }

    /// <summary>Reads a row as part of a series of lookups, reusing the block in <paramref name="last"/> if possible.</summary>
    public bool TryGet(ReadOnlySpan<byte> key, ref LastBlock last, out FoundRow row)
    {
        Parts.LoadFilterIfWorthwhile();
        using var index = Parts.UseIndex();
        var block = index.Find(key);
        var handle = index[block];
        try
        {
            if (last.Key != KeyOf(block))
            {
                if (TrySearchCache(block, handle, key, out row) is { } isFound)
                    return isFound;

                last.Key = default;
                using var file = Parts.UseFile();
                var started = StorageMeter.BeginRead();
                last.Block = last.Buffer.Read(file.File, Parts.Path, handle);
                last.Key = KeyOf(block);
                NoteMiss(block, last.Block, started);
            }

            return Search(last.Block.Span, handle, key, out row);
        }
        catch (CorruptionException damage)
        {
            RecordCorruption(damage, block);
            throw;
        }
    }

    /// <summary>
    /// Looks up a key in the block cache or the OS page cache. Returns null if <see cref="TryGet(ReadOnlySpan{byte}, out FoundRow)"/> is
    /// required, either to read from disk or to report an error.
    /// </summary>
    public bool? TryGetCached(ReadOnlySpan<byte> key, out FoundRow row)
    {
        row = default;
        using var index = Parts.TryUseIndex();
        if (index is null || Damage is not null || Parts.IsFilterWorthLoading)
            return null;

        var block = index.Find(key);
        var handle = index[block];
        var buffer = default(BlockBuffer);
        try
        {
            if (TrySearchCache(block, handle, key, out row) is { } isFound)
                return isFound;

            using var file = Parts.TryUseFile();
            var started = StorageMeter.BeginRead();
            if (file is null || handle.Length > CachedReadLimitBytes || !buffer.TryFillCached(file.File, handle.Offset, handle.TotalBytes))
                return null;

            var content = buffer.Decode(Parts.Path, handle);
            NoteMiss(block, content, started);
            return Search(content.Span, handle, key, out row);
        }
        catch (StorageException)
        {
            return null;
        }
        finally
        {
            buffer.Return();
        }
    }

    /// <param name="drops">Fully hidden blocks are skipped unread, because they may have been dropped for being corrupt.</param>
    /// <param name="access">Which caches to use.</param>
    /// <param name="skipCorrupt">Whether to skip corrupt blocks instead of throwing.</param>
    public RowIterator Iterate(RangeDrops? drops = null, BlockAccess access = BlockAccess.Cached, bool skipCorrupt = false) =>
        new TableIterator(this, drops, access, skipCorrupt);

    /// <summary>
    /// Estimates the file bytes that hold [from, until), with block granularity if the index is cached. Performs no disk I/O.
    /// </summary>
    public long ApproximateBytes(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until)
    {
        if (Damage is not null || !Info.Overlaps(from, until))
            return 0;

        var (start, end) = (0L, Info.FileBytes);
        if (from.SequenceCompareTo(Info.SmallestKey.Span) > 0)
            start = Locate(from).Start;
        if (!until.IsEmpty && until.SequenceCompareTo(Info.LargestKey.Span) <= 0)
            end = Locate(until).End;
        return Math.Max(0, end - start);
    }

    /// <summary>Estimates the uncompressed size of a key's block; null if that would need disk I/O, or the table has no summary.</summary>
    public int? EstimateReadBytes(ReadOnlySpan<byte> key, ulong hash)
    {
        using var index = Parts.TryUseIndex();
        if (index is null || Parts.LoadedProperties?.Summary is not { } summary)
            return null;

        // The sample holds the largest rows, which may compress far better than the rest of the table.
        foreach (var row in summary.Sample?.Rows ?? [])
        {
            if (row.Hash == hash)
                return row.Bytes;
        }

        var expansion = Math.Max(1, (double)summary.Bytes / Info.FileBytes);
        return int.CreateSaturating(index[index.Find(key)].Length * expansion);
    }

    public BlockKey KeyOf(int block) => new(_id, block, Cache.StoreId);

    /// <summary>The inclusive lower bound and exclusive upper bound of a block's keys.</summary>
    public (ReadOnlyMemory<byte> From, ReadOnlyMemory<byte> Until) RangeOf(TableIndex index, int block) =>
        (block == 0 ? Info.SmallestKey : index.Start(block), block + 1 < index.Count ? index.Start(block + 1) : Info.EndKey);

    /// <summary>Attaches a corrupt block's key range to the exception and records it.</summary>
    public void RecordCorruption(CorruptionException damage, int block)
    {
        try
        {
            using var index = Parts.UseIndex();
            var (from, until) = RangeOf(index, block);
            damage.WithRange(from, until);
        }
        catch (CorruptionException)
        {
            // The whole table is reported instead.
            damage.WithRange(Info.SmallestKey, Info.EndKey);
            return;
        }

        var blocks = LazyInitializer.EnsureInitialized(ref _damagedBlocks, () => []);
        lock (blocks)
        {
            if (blocks.Count <= DamagedBlockLimit)
                blocks.TryAdd(block, damage.Range!);
        }
    }

    protected override void OnUnused()
    {
        Parts.Evict();
        Cache.Remove(this);
        WhenUnused?.Invoke(this);
    }

    /// <summary>Returns null if the block is not cached.</summary>
    private bool? TrySearchCache(int block, BlockHandle handle, ReadOnlySpan<byte> key, out FoundRow row)
    {
        row = default;
        if (!Cache.Shared.Blocks.TryFind(KeyOf(block), out var cached))
            return null;

        using (cached)
        {
            Cache.CountHit();
            return Search(cached.Content, handle, key, out row);
        }
    }

    private void NoteMiss(int block, Block content, long started)
    {
        StorageMeter.EndRead(started);
        Cache.CountMiss();
        Cache.Shared.Blocks.Offer(KeyOf(block), content.Span);
    }

    private bool Search(ReadOnlySpan<byte> content, BlockHandle handle, ReadOnlySpan<byte> key, out FoundRow row)
    {
        row = default;
        try
        {
            if (!BlockSearch.TryFind(content, key, out var payload))
            {
                Parts.NoteFruitlessRead();
                return false;
            }

            var (sequence, kind) = TableRow.ReadTag(payload, Info.SmallestSequence, out var valueStart);
            row = FoundRow.Copy(sequence, kind, payload[valueStart..]);
            return true;
        }
        catch (InvalidDataException error)
        {
            throw new CorruptionException(Parts.Path, handle.Offset, error.Message);
        }
    }

    /// <summary>The part of the file that holds a key in the table's range. Without the index, keys are assumed to be uniform.</summary>
    private (long Start, long End) Locate(ReadOnlySpan<byte> key)
    {
        using var index = Parts.TryUseIndex();
        if (index?[index.Find(key)] is { } block)
            return (block.Offset, block.Offset + block.TotalBytes);

        var common = Info.SmallestKey.Span.CommonPrefixLength(Info.LargestKey.Span);
        var first = KeyOrder.PrefixOf(Info.SmallestKey.Span[common..]);
        var width = KeyOrder.PrefixOf(Info.LargestKey.Span[common..]) - first + 1.0;
        var offset = (long)((KeyOrder.PrefixOf(key[common..]) - first) / width * Info.FileBytes);
        return (offset, offset);
    }

    /// <summary>The block that a series of lookups read last. Initially empty. The owner must return the buffer.</summary>
    internal struct LastBlock
    {
        public BlockBuffer Buffer;
        public BlockKey Key;
        public Block Block;
    }
}
