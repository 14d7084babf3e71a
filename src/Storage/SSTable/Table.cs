using System.Diagnostics;

namespace AkkaKv.Storage;

/// <summary>
/// An open SSTable: its file, index and filter. Immutable and shared by every version that lists it. The file is closed when the last of
/// those versions is released.
/// </summary>
/// <remarks>
/// A table whose index, filter, properties or footer is unreadable remains in place. Reads in its key range throw
/// <see cref="CorruptionException"/>, because older tables may hold stale rows for those keys.
/// </remarks>
internal sealed class Table : RefCounted
{
    /// <summary>The number of corrupt blocks reported individually. Beyond this, the whole table is reported.</summary>
    public const int DamagedBlockLimit = 64;

    /// <summary>The corrupt blocks found so far, by block index. Also serves as its own lock.</summary>
    private readonly SortedDictionary<int, DamagedRange> _damagedBlocks = [];

    private readonly BlockCache _cache;
    private readonly string _path;
    private readonly IReadableFile? _file;
    private readonly TableIndex? _index;
    private readonly ReadOnlyMemory<byte> _filter;

    private Table(
        TableInfo info,
        BlockCache cache,
        string path,
        IReadableFile? file,
        TableIndex? index,
        ReadOnlyMemory<byte> filter,
        CorruptionException? damage)
    {
        Info = info;
        _cache = cache;
        _path = path;
        _file = file;
        _index = index;
        _filter = filter;
        Damage = damage;
        _cache.Pin(PinnedBytes);
    }

    public TableInfo Info { get; }

    /// <summary>The table's properties, or the default value if it is corrupt. May read from disk, so do not hold a lock.</summary>
    public TableProperties Properties { get; private init; }

    /// <summary><see cref="Info"/> with <see cref="Properties"/>.</summary>
    public TableInfo DescribedInfo => Info with { Properties = Properties };

    /// <summary>The error that makes the whole table unreadable, or null if the table is healthy.</summary>
    public CorruptionException? Damage { get; }

    /// <summary>Called after the last reference is released. Set once the table is obsolete, to delete its file.</summary>
    public Action<Table>? WhenUnused { get; set; }

    private long PinnedBytes => _filter.Length + (_index?.AllocatedBytes ?? 0);

    /// <summary>Opens a table listed in the manifest. Corruption is stored in <see cref="Damage"/>; I/O errors are thrown.</summary>
    public static Table Open(IFileSystem files, string directory, TableInfo info, BlockCache cache)
    {
        var path = Path.Combine(directory, FileNames.Of(FileKind.Table, info.Number));
        IReadableFile? file = null;
        try
        {
            file = files.OpenRead(path);
            if (file.Length != info.FileBytes)
                throw new CorruptionException(path, 0, $"the file has {file.Length} bytes instead of {info.FileBytes}");

            var footer = TableFooter.Read(file, path);
            var properties = TableProperties.Parse(BlockIO.Read(file, path, footer.Properties));
            var filter = footer.Filter.Length == 0 ? default : BlockIO.Read(file, path, footer.Filter).Content;
            var index = TableIndex.Parse(BlockIO.Read(file, path, footer.Index));
            return new Table(info, cache, path, file, index, filter, damage: null) { Properties = properties };
        }
        catch (FileNotFoundException)
        {
            return Damaged(new CorruptionException(path, 0, "the table is missing"));
        }
        catch (CorruptionException damage)
        {
            file?.Dispose();
            return Damaged(damage);
        }
        catch
        {
            file?.Dispose();
            throw;
        }

        Table Damaged(CorruptionException damage) =>
            new(info, cache, path, file: null, index: null, filter: default, damage.WithRange(info.SmallestKey, info.EndKey));
    }

    /// <summary>
    /// The key ranges known to be unreadable, in key order. Returns at most <see cref="DamagedBlockLimit"/> ranges.
    /// </summary>
    public IReadOnlyList<DamagedRange> DamagedRanges()
    {
        if (Damage is not null)
            return [Damage.Range!];

        lock (_damagedBlocks)
        {
            if (_damagedBlocks.Count <= DamagedBlockLimit)
                return [.. _damagedBlocks.Values];

            var first = _damagedBlocks.Values.First();
            return [first with { What = "many blocks are corrupt", From = Info.SmallestKey, Until = Info.EndKey }];
        }
    }

    /// <summary>False only if the table has no row for the key. Performs no disk I/O.</summary>
    public bool MayContain(ReadOnlySpan<byte> key, ulong hash) =>
        Info.Covers(key) && (_filter.IsEmpty || BloomFilter.MayContain(_filter.Span, hash));

    /// <summary>Reads the table's row for a key.</summary>
    /// <exception cref="CorruptionException">The table, or the block that would contain the key, is corrupt.</exception>
    public bool TryGet(ReadOnlySpan<byte> key, out FoundRow row)
    {
        var last = default(LastBlock);
        return TryGet(key, ref last, out row);
    }

    /// <summary>Reads a row as part of a series of lookups, reusing the block in <paramref name="last"/> if possible.</summary>
    public bool TryGet(ReadOnlySpan<byte> key, ref LastBlock last, out FoundRow row)
    {
        row = default;
        ThrowIfDamaged();
        var index = _index!.Find(key);
        try
        {
            if (last.Block is not { } block || last.Index != index)
                last = new LastBlock(index, block = ReadBlock(index));
            return TryGet(block, key, out row);
        }
        catch (CorruptionException damage)
        {
            RecordCorruption(damage, index);
            throw;
        }
    }

    /// <summary>Looks up a key without disk I/O. Returns null if its block is uncached or corrupt.</summary>
    public bool? TryGetCached(ReadOnlySpan<byte> key, out FoundRow row)
    {
        row = default;
        if (Damage is not null || _cache.TryFind(Info.Number, _index![_index.Find(key)].Offset) is not { } block)
            return null;

        try
        {
            return TryGet(block, key, out row);
        }
        catch (CorruptionException)
        {
            // The caller's fallback read records the corruption.
            return null;
        }
    }

    /// <param name="drops">Fully hidden blocks are skipped unread, because they may have been dropped for being corrupt.</param>
    /// <param name="keepBlocks">Whether to fill the block cache. False for compactions, which read everything once.</param>
    /// <param name="skipCorrupt">Whether to skip corrupt blocks instead of throwing.</param>
    public RowIterator Iterate(RangeDrops? drops = null, bool keepBlocks = true, bool skipCorrupt = false) =>
        new TableIterator(this, drops, keepBlocks, skipCorrupt);

    /// <summary>Estimates the file bytes that hold [from, until), with block granularity. Performs no disk I/O.</summary>
    public long ApproximateBytes(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until)
    {
        if (_index is null || !Info.Overlaps(from, until))
            return 0;
        var start = from.SequenceCompareTo(Info.SmallestKey.Span) <= 0 ? 0 : _index[_index.Find(from)].Offset;
        var end = until.IsEmpty || until.SequenceCompareTo(Info.LargestKey.Span) > 0 ? Info.FileBytes : EndOf(_index[_index.Find(until)]);
        return Math.Max(0, end - start);

        static long EndOf(BlockHandle block) => block.Offset + block.TotalBytes;
    }

    protected override void OnUnused()
    {
        _cache.Pin(-PinnedBytes);
        _file?.Dispose();
        WhenUnused?.Invoke(this);
    }

    private bool TryGet(Block block, ReadOnlySpan<byte> key, out FoundRow row)
    {
        row = default;
        if (!BlockSearch.TryFind(block, key, out var payload))
            return false;

        var (sequence, kind) = ReadTag(block, payload, out var valueStart);
        row = new FoundRow(sequence, kind, payload[valueStart..].ToArray());
        return true;
    }

    /// <summary>Reads a data block through the cache.</summary>
    private Block ReadBlock(int block, bool keep = true)
    {
        var handle = _index![block];
        if (_cache.Find(Info.Number, handle.Offset) is { } found)
            return found;

        var started = StorageMeter.MeasuresReads ? Stopwatch.GetTimestamp() : 0;
        var read = BlockIO.Read(_file!, _path, handle);
        if (started != 0)
            StorageMeter.BlockRead(Stopwatch.GetElapsedTime(started));
        if (keep)
            _cache.Add(Info.Number, read);
        return read;
    }

    private void ThrowIfDamaged()
    {
        if (Damage is not null)
            throw new CorruptionException(Damage.File, Damage.Offset, Damage.What).WithRange(Info.SmallestKey, Info.EndKey);
    }

    /// <summary>Attaches a corrupt block's key range to the exception and records it.</summary>
    private void RecordCorruption(CorruptionException damage, int block)
    {
        damage.WithRange(StartOf(block), EndOf(block));
        lock (_damagedBlocks)
        {
            if (_damagedBlocks.Count <= DamagedBlockLimit)
                _damagedBlocks.TryAdd(block, damage.Range!);
        }
    }

    private ReadOnlyMemory<byte> StartOf(int block) => block == 0 ? Info.SmallestKey : _index!.Start(block).ToArray();

    private ReadOnlyMemory<byte> EndOf(int block) => block + 1 < _index!.Count ? _index.Start(block + 1).ToArray() : Info.EndKey;

    private (ulong Sequence, RowKind Kind) ReadTag(Block block, ReadOnlySpan<byte> payload, out int valueStart)
    {
        try
        {
            return TableRow.ReadTag(payload, Info.SmallestSequence, out valueStart);
        }
        catch (InvalidDataException error)
        {
            throw block.Malformed(error.Message);
        }
    }

    /// <summary>The block that a series of lookups used last. Initially empty.</summary>
    internal readonly record struct LastBlock(int Index, Block? Block);

    /// <summary>Reads blocks lazily as it reaches them.</summary>
    private sealed class TableIterator(Table table, RangeDrops? drops, bool keepBlocks, bool skipCorrupt) : RowIterator
    {
        private readonly BlockCursor _cursor = new();
        private int _block;
        private bool _isExhausted = true;
        private int _valueStart;
        private ulong _sequence;
        private RowKind _kind;

        public override bool IsValid => !_isExhausted && _cursor.IsValid;

        public override ReadOnlySpan<byte> Key => _cursor.Key;

        public override ulong Sequence => _sequence;

        public override RowKind Kind => _kind;

        public override ReadOnlySpan<byte> Value => _cursor.Payload[_valueStart..];

        public override void Seek(ReadOnlySpan<byte> key)
        {
            _isExhausted = true;
            if (IsSkipped())
                return;
            var first = _block = table._index!.Find(key);
            Enter(forward: true);
            if (!_isExhausted && _block == first)
                SeekInBlock(key);
            Settle();
        }

        public override void SeekBefore(ReadOnlySpan<byte> key)
        {
            _isExhausted = true;
            if (IsSkipped())
                return;
            var first = _block = key.IsEmpty ? table._index!.Count - 1 : table._index!.Find(key);
            Enter(forward: false);
            if (!_isExhausted)
                SeekBeforeInBlock(_block == first ? key : []);
            SettleBackward();
        }

        public override void MoveNext()
        {
            try
            {
                _cursor.MoveNext();
            }
            catch (CorruptionException damage)
            {
                SkipOrThrow(damage, forward: true);
            }

            Settle();
        }

        public override void MovePrevious()
        {
            try
            {
                _cursor.MovePrevious();
            }
            catch (CorruptionException damage)
            {
                SkipOrThrow(damage, forward: false);
            }

            SettleBackward();
        }

        /// <summary>Advances to the next block if the current one is exhausted.</summary>
        private void Settle()
        {
            while (!_isExhausted)
            {
                if (!_cursor.IsValid)
                {
                    _block++;
                    Enter(forward: true);
                }
                else if (TryDecodeTag(forward: true))
                {
                    return;
                }
            }
        }

        private void SettleBackward()
        {
            while (!_isExhausted)
            {
                if (!_cursor.IsValid)
                {
                    _block--;
                    Enter(forward: false);
                    if (!_isExhausted)
                        SeekBeforeInBlock([]);
                }
                else if (TryDecodeTag(forward: false))
                {
                    return;
                }
            }
        }

        /// <summary>Loads the current block, or the next one that is not skipped, and moves to its first row.</summary>
        private void Enter(bool forward)
        {
            for (; _block >= 0 && _block < table._index!.Count; _block += forward ? 1 : -1)
            {
                if (IsDropped())
                    continue;
                try
                {
                    _cursor.Load(table.ReadBlock(_block, keepBlocks));
                    _isExhausted = false;
                    return;
                }
                catch (CorruptionException damage)
                {
                    table.RecordCorruption(damage, _block);
                    if (!skipCorrupt)
                        throw;
                }
            }

            _isExhausted = true;
        }

        private void SeekInBlock(ReadOnlySpan<byte> key)
        {
            try
            {
                _cursor.Seek(key);
            }
            catch (CorruptionException damage)
            {
                SkipOrThrow(damage, forward: true);
            }
        }

        private void SeekBeforeInBlock(ReadOnlySpan<byte> key)
        {
            try
            {
                _cursor.SeekBefore(key);
            }
            catch (CorruptionException damage)
            {
                SkipOrThrow(damage, forward: false);
            }
        }

        private bool TryDecodeTag(bool forward)
        {
            try
            {
                (_sequence, _kind) = table.ReadTag(_cursor.Block, _cursor.Payload, out _valueStart);
                return true;
            }
            catch (CorruptionException damage)
            {
                SkipOrThrow(damage, forward);
                return false;
            }
        }

        /// <summary>Handles corruption found while decoding rows: skips the block or throws.</summary>
        private void SkipOrThrow(CorruptionException damage, bool forward)
        {
            table.RecordCorruption(damage, _block);
            if (!skipCorrupt)
                throw damage;
            _block += forward ? 1 : -1;
            Enter(forward);
            if (!forward && !_isExhausted)
                SeekBeforeInBlock([]);
        }

        private bool IsSkipped()
        {
            if (table.Damage is not null && skipCorrupt)
                return true;
            table.ThrowIfDamaged();
            return false;
        }

        private bool IsDropped() =>
            drops is { All.IsEmpty: false }
            && drops.HidesAll(table.Info.LargestSequence, table.StartOf(_block).Span, table.EndOf(_block).Span);
    }
}
