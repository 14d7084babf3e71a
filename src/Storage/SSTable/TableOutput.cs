namespace AkkaKv.Storage;

/// <summary>Buffers the bytes of a new table, and appends them to its file in aligned pieces. Owns the file. Not thread-safe.</summary>
/// <remarks>
/// Direct I/O requires the alignment. Otherwise, Linux can cache an aligned piece as one unit (a large folio), which is cheaper to
/// allocate, write back and free than many small ones.
/// </remarks>
/// <param name="file">An empty file.</param>
/// <param name="bypassesCache">Whether to use direct I/O until <see cref="BeginMetadata"/>, if the file supports it.</param>
internal sealed class TableOutput(IWritableFile file, bool bypassesCache) : IDisposable
{
    public const int PieceBytes = 512 << 10;

    /// <summary>Null while appends use the page cache.</summary>
    private IDirectWrites? _direct = bypassesCache ? file as IDirectWrites : null;

    private AlignedBuffer? _buffer;
    private int _buffered;

    /// <summary>The bytes so far, including those in the buffer.</summary>
    public long Length => file.Length + _buffered;

    private Span<byte> Buffer => _buffer is null ? default : _buffer.Bytes.AsSpan();

    /// <summary>Returns space at the end of the table. Call <see cref="Advance"/> after writing to it.</summary>
    public Span<byte> Reserve(int bytes)
    {
        AppendMultipleOf(PieceBytes);
        if (Buffer.Length - _buffered < bytes)
            Grow(bytes);
        return Buffer.Slice(_buffered, bytes);
    }

    public void Advance(int bytes) => _buffered += bytes;

    /// <summary>Sends the following bytes through the page cache, because they are read back as soon as the table is complete.</summary>
    public void BeginMetadata()
    {
        if (_direct is not null)
            AppendMultipleOf(DirectIO.BlockBytes);
        _direct = null;
    }

    /// <summary>Writes the rest of the buffer, and makes the content of the file durable.</summary>
    public void Finish()
    {
        BeginMetadata();
        AppendMultipleOf(1);
        file.Sync();
    }

    public void Dispose()
    {
        _buffer?.Return();
        _buffer = null;
        file.Dispose();
    }

    private void AppendMultipleOf(int unitBytes)
    {
        if (_buffered < unitBytes)
            return;

        var bytes = _buffered - (_buffered % unitBytes);
        if (_direct?.TryAppendDirect(Buffer[..bytes]) != true)
        {
            _direct = null;
            file.Append(Buffer[..bytes]);
        }

        _buffered -= bytes;
        Buffer.Slice(bytes, _buffered).CopyTo(Buffer);
    }

    /// <summary>Makes room for a block of this size at the end of a piece.</summary>
    private void Grow(int blockBytes)
    {
        var larger = AlignedBuffer.Rent(PieceBytes + Math.Max(blockBytes, 2 * (Buffer.Length - PieceBytes)));
        Buffer[.._buffered].CopyTo(larger.Bytes);
        _buffer?.Return();
        _buffer = larger;
    }
}
