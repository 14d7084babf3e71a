using System.Buffers;

namespace AkkaKv.Storage;

/// <summary>Buffers the bytes of a new table, and appends them to its file in aligned pieces. Owns the file. Not thread-safe.</summary>
/// <remarks>
/// Linux can cache an aligned piece as one unit (a large folio), which is cheaper to allocate, write back and free than many small ones.
/// </remarks>
internal sealed class TableOutput(IWritableFile file) : IDisposable
{
    public const int PieceBytes = 256 << 10;

    /// <summary>Has room for a block that starts at the end of a piece. It grows for a larger block.</summary>
    private const int BufferBytes = 2 * PieceBytes;

    /// <summary>One compaction can write hundreds of tables. The shared pool would keep dozens of buffers outside of any budget.</summary>
    private static readonly ArrayPool<byte> Buffers = ArrayPool<byte>.Create(BufferBytes, maxArraysPerBucket: 4);

    private byte[] _buffer = [];
    private int _buffered;

    /// <summary>The bytes so far, including those in the buffer.</summary>
    public long Length => file.Length + _buffered;

    /// <summary>Returns space at the end of the table. Call <see cref="Advance"/> after writing to it.</summary>
    public Span<byte> Reserve(int bytes)
    {
        if (_buffered >= PieceBytes)
            Append(_buffered - (_buffered % PieceBytes));
        if (_buffer.Length - _buffered < bytes)
            Grow(bytes);
        return _buffer.AsSpan(_buffered, bytes);
    }

    public void Advance(int bytes) => _buffered += bytes;

    /// <summary>Writes the rest of the buffer, and makes the content of the file durable.</summary>
    public void Finish()
    {
        Append(_buffered);
        file.Sync();
    }

    public void Dispose()
    {
        ReplaceBuffer([]);
        file.Dispose();
    }

    private void Append(int bytes)
    {
        file.Append(_buffer.AsSpan(0, bytes));
        _buffered -= bytes;
        _buffer.AsSpan(bytes, _buffered).CopyTo(_buffer);
    }

    private void Grow(int blockBytes)
    {
        var larger = blockBytes <= PieceBytes ? Buffers.Rent(BufferBytes) : GC.AllocateUninitializedArray<byte>(PieceBytes + blockBytes);
        _buffer.AsSpan(0, _buffered).CopyTo(larger);
        ReplaceBuffer(larger);
    }

    private void ReplaceBuffer(byte[] next)
    {
        var previous = _buffer;
        _buffer = next;
        if (previous.Length == BufferBytes)
            Buffers.Return(previous);
    }
}
