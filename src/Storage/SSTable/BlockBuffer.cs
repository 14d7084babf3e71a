namespace AkkaKv.Storage;

/// <summary>
/// Reads blocks into reused memory. It holds the stored bytes of one range of a file, and the content of one block. Each returned block is
/// valid until the next call. Mutable, so it must not be copied. The default value is empty.
/// </summary>
internal struct BlockBuffer
{
    private PooledArray _stored;
    private AlignedBuffer? _storedAligned;
    private PooledArray _content;
    private ArraySegment<byte> _range;
    private long _rangeOffset;

    /// <summary>Reads, verifies and decompresses one block.</summary>
    /// <exception cref="CorruptionException">The block is truncated, fails its checksum or cannot be decompressed.</exception>
    public Block Read(IReadableFile file, string path, BlockHandle handle)
    {
        if (handle.Offset < 0 || handle.Length < 0 || handle.Length > file.Length - handle.Offset - BlockIO.TrailerBytes)
            throw Truncated(path, handle);

        Fill(file, handle.Offset, handle.TotalBytes);
        return Decode(path, handle);
    }

    /// <summary>Reads a range of the file, or the part of it that exists.</summary>
    public void Fill(IReadableFile file, long offset, int bytes, bool isReadOnce = false)
    {
        _range = default;
        var target = _stored.Reserve(bytes);
        var read = isReadOnce ? file.ReadOnce(offset, target) : file.Read(offset, target);
        (_range, _rangeOffset) = (target[..read], offset);
    }

    /// <summary>Like <see cref="Fill"/>, but reads whole aligned blocks, which allows the file to use direct I/O.</summary>
    public void FillAligned(IReadableFile file, long offset, int bytes)
    {
        _range = default;
        var start = offset & -DirectIO.BlockBytes;
        var end = (offset + bytes + DirectIO.BlockBytes - 1) & -DirectIO.BlockBytes;
        var length = (int)(end - start);
        if (_storedAligned is null || _storedAligned.Bytes.Count < length)
        {
            var larger = AlignedBuffer.Rent(length);
            _storedAligned?.Return();
            _storedAligned = larger;
        }

        var target = _storedAligned.Bytes[..length];
        _range = target[..file.ReadOnce(start, target)];
        _rangeOffset = start;
    }

    /// <summary>Reads a range of the file if that does not require waiting for the disk.</summary>
    public bool TryFillCached(IReadableFile file, long offset, int bytes)
    {
        _range = default;
        var target = _stored.Reserve(bytes);
        if (!file.TryReadCached(offset, target))
            return false;
        (_range, _rangeOffset) = (target, offset);
        return true;
    }

    /// <summary>Verifies and decompresses a block that starts in the range that was read last.</summary>
    /// <exception cref="CorruptionException">The block is truncated, fails its checksum or cannot be decompressed.</exception>
    public Block Decode(string path, BlockHandle handle)
    {
        var start = handle.Offset - _rangeOffset;
        if (start + handle.TotalBytes > _range.Count)
            throw Truncated(path, handle);
        return BlockIO.Decode(_range.Slice((int)start, handle.TotalBytes), path, handle.Offset, ref _content);
    }

    /// <summary>Copies content that is already verified, such as a cached block.</summary>
    public Block Copy(string path, long offset, ReadOnlySpan<byte> content)
    {
        var copy = _content.Reserve(content.Length);
        content.CopyTo(copy);
        return new Block(path, offset, copy);
    }

    /// <summary>Returns the memory to the pool. The buffer can be used again.</summary>
    public void Return()
    {
        _range = default;
        _stored.Return();
        _storedAligned?.Return();
        _storedAligned = null;
        _content.Return();
    }

    private static CorruptionException Truncated(string path, BlockHandle handle) =>
        new(path, handle.Offset, "the file ends within the block");
}
