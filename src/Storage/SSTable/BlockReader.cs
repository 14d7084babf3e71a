namespace AkkaKv.Storage;

/// <summary>Reads a table's data blocks in sequence for one iterator, in either direction. Not thread-safe.</summary>
/// <remarks>
/// <para>The first few blocks after a seek are read one at a time and offered to the block cache, because short scans tend to repeat. After
/// that, each read is as large as everything consumed so far, up to <see cref="ReadAheadLimitBytes"/>, and nothing is cached. A block is
/// verified only when it is reached, so corruption beyond the end of a scan does not affect it.</para>
/// <para>Between calls, the reader holds only pooled arrays, so an abandoned iterator pins nothing in the cache.</para>
/// </remarks>
/// <param name="table">The table.</param>
/// <param name="drops">Blocks that these hide completely are never read.</param>
/// <param name="access">Which caches to use.</param>
internal sealed class BlockReader(Table table, RangeDrops? drops, BlockAccess access)
{
    public const int ReadAheadLimitBytes = 128 << 10;

    /// <summary>Larger, because the OS does not read ahead of direct I/O.</summary>
    public const int DirectReadBytes = 512 << 10;

    /// <summary>The number of blocks after a seek that may enter the cache.</summary>
    public const int CachedBlockLimit = 4;

    /// <summary>The consecutive blocks whose stored bytes are in the buffer.</summary>
    private readonly List<BlockHandle> _buffered = [];

    private readonly RangeDrops? _drops =
        drops is { All.IsEmpty: false } ? drops.Within(table.Info.SmallestKey.Span, table.Info.EndKey.Span) : null;

    private BlockBuffer _buffer;
    private int _firstBuffered;
    private long _blocksSinceSeek;

    /// <summary>Null until the first read.</summary>
    private bool? _usesDirectIO;

    /// <summary>The number of blocks in the table. Valid after the first seek.</summary>
    public int Count { get; private set; }

    private bool KeepsBlocks => access == BlockAccess.Cached;

    private bool IsShortScan => KeepsBlocks && _blocksSinceSeek <= CachedBlockLimit;

    /// <summary>Starts a new sequence, and returns the only block that can contain the key.</summary>
    /// <exception cref="CorruptionException">The whole table is unreadable.</exception>
    public int Seek(ReadOnlySpan<byte> key)
    {
        using var index = table.Parts.UseIndex();
        (Count, _blocksSinceSeek) = (index.Count, 0);
        return index.Find(key);
    }

    /// <summary>Returns false if a range drop hides the whole block. The content is valid until the next call.</summary>
    /// <exception cref="CorruptionException">The block or the table is corrupt.</exception>
    public bool TryRead(int block, bool forward, out Block content)
    {
        _blocksSinceSeek++;
        if ((uint)(block - _firstBuffered) < (uint)_buffered.Count)
        {
            content = _buffer.Decode(table.Parts.Path, _buffered[block - _firstBuffered]);
            return true;
        }

        content = default;
        using var index = table.Parts.UseIndex();
        if (IsDropped(index, block))
            return false;

        if (KeepsBlocks && table.Cache.Shared.Blocks.TryFind(table.KeyOf(block), out var cached))
        {
            using (cached)
                content = _buffer.Copy(table.Parts.Path, index[block].Offset, cached.Content);
            table.Cache.CountHit();
            return true;
        }

        var started = StorageMeter.BeginRead();
        Fill(index, block, forward);
        content = _buffer.Decode(table.Parts.Path, index[block]);
        StorageMeter.EndRead(started);
        if (KeepsBlocks)
            table.Cache.CountMiss();
        if (IsShortScan)
            table.Cache.Shared.Blocks.Offer(table.KeyOf(block), content.Span);
        return true;
    }

    /// <summary>Returns the buffers to the pool. The reader can be used again.</summary>
    public void Close()
    {
        _buffered.Clear();
        _buffer.Return();
    }

    /// <summary>Reads a block, and the blocks that the iterator will reach next, with one system call.</summary>
    private void Fill(TableIndex index, int block, bool forward)
    {
        var bytes = index[block].TotalBytes;
        var limit = ReadLimitFor(bytes);
        var step = forward ? 1 : -1;
        var furthest = block;
        for (var next = block + step; next >= 0 && next < Count; next += step)
        {
            if (index[next].TotalBytes > limit - bytes || IsDropped(index, next))
                break;
            (furthest, bytes) = (next, bytes + index[next].TotalBytes);
        }

        _buffered.Clear();
        _firstBuffered = Math.Min(block, furthest);
        using (var file = table.Parts.UseFile())
        {
            _usesDirectIO ??= access == BlockAccess.Direct && !IsInPageCache(file.File, index);
            if (_usesDirectIO.Value)
                _buffer.FillAligned(file.File, index[_firstBuffered].Offset, bytes);
            else
                _buffer.Fill(file.File, index[_firstBuffered].Offset, bytes, isReadOnce: !KeepsBlocks);
        }

        for (var next = _firstBuffered; next <= Math.Max(block, furthest); next++)
            _buffered.Add(index[next]);
    }

    /// <summary>Samples the middle of the data. A table that was written through the page cache is usually cached as a whole.</summary>
    private static bool IsInPageCache(IReadableFile file, TableIndex index) =>
        file.TryReadCached(index[index.Count / 2].Offset, stackalloc byte[1]);

    private long ReadLimitFor(int blockBytes) => access switch
    {
        BlockAccess.Direct => DirectReadBytes,
        BlockAccess.Once => ReadAheadLimitBytes,
        _ => IsShortScan ? 0 : Math.Min(_blocksSinceSeek * blockBytes, ReadAheadLimitBytes),
    };

    private bool IsDropped(TableIndex index, int block)
    {
        if (_drops is not { All.IsEmpty: false })
            return false;

        var (from, until) = table.RangeOf(index, block);
        return _drops.HidesAll(table.Info.LargestSequence, from.Span, until.Span);
    }
}
