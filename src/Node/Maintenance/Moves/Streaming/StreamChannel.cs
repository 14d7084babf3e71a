using System.Buffers.Binary;
using System.IO.Hashing;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The type of a frame on a stream connection. The numeric values are part of the wire format.</summary>
internal enum FrameKind : byte
{
    /// <summary>The source has accepted the connection.</summary>
    Accepted = 1,

    /// <summary>A <see cref="RowStreamRequest"/>.</summary>
    Request = 2,

    /// <summary>Rows in response to the latest request.</summary>
    Rows = 3,

    /// <summary>A <see cref="ReplicaRefusal"/>, after which the source closes the connection.</summary>
    Refusal = 4,

    /// <summary>A <see cref="RestoreLoad"/>. Once it is <see cref="Accepted"/>, its sender sends the <see cref="Rows"/>.</summary>
    Load = 5,

    /// <summary>The rows of a <see cref="Load"/> are durable.</summary>
    Loaded = 6,
}

/// <summary>Sends and receives checksummed frames on a connection. src/Core/README.md describes the format.</summary>
/// <remarks>Only one operation may run at a time, and each overwrites the previous frame. An I/O error ends the channel.</remarks>
/// <param name="connection">The connection, which the channel closes.</param>
internal sealed class StreamChannel(Stream connection) : IDisposable
{
    /// <summary>A frame ends with the row that fills it, and that row can be as large as any that a lane carries.</summary>
    private const int MaximumFrameBytes = LaneInbox.MaximumMergedBytes + (2 * RowStreamRequest.MaximumFrameBytes);

    private const int HeaderBytes = 16;

    private byte[] _buffer = new byte[256];
    private int _length;

    /// <summary>The number of frames so far, in both directions. It seeds the checksum, which thus detects a lost frame.</summary>
    private long _frames;

    /// <summary>Returns the buffer for the body of the frame that <see cref="SendAsync"/> sends next.</summary>
    /// <exception cref="InvalidDataException">The body is too large.</exception>
    public Span<byte> Prepare(FrameKind kind, int bodyBytes)
    {
        Reserve(1 + bodyBytes);
        _buffer[HeaderBytes] = (byte)kind;
        return _buffer.AsSpan(HeaderBytes + 1, bodyBytes);
    }

    /// <summary>Sends the prepared frame.</summary>
    public ValueTask SendAsync(CancellationToken cancellation)
    {
        BinaryPrimitives.WriteInt32LittleEndian(_buffer, _length);
        BinaryPrimitives.WriteInt32LittleEndian(_buffer.AsSpan(4), ~_length);
        BinaryPrimitives.WriteUInt64LittleEndian(_buffer.AsSpan(8), NextChecksum());
        return connection.WriteAsync(_buffer.AsMemory(0, HeaderBytes + _length), cancellation);
    }

    /// <summary>Receives the next frame.</summary>
    /// <exception cref="InvalidDataException">The frame is corrupt.</exception>
    /// <exception cref="IOException">The connection was closed or has failed.</exception>
    public async ValueTask<(FrameKind Kind, ReadOnlyMemory<byte> Body)> ReceiveAsync(CancellationToken cancellation)
    {
        await connection.ReadExactlyAsync(_buffer.AsMemory(0, HeaderBytes), cancellation).ConfigureAwait(false);
        var length = BinaryPrimitives.ReadInt32LittleEndian(_buffer);
        var checksum = BinaryPrimitives.ReadUInt64LittleEndian(_buffer.AsSpan(8));
        // Verify the length separately. Otherwise a corrupt one would wait for bytes that never arrive.
        if (~length != BinaryPrimitives.ReadInt32LittleEndian(_buffer.AsSpan(4))) throw new InvalidDataException("its length is corrupt");
        Reserve(length);
        await connection.ReadExactlyAsync(_buffer.AsMemory(HeaderBytes, length), cancellation).ConfigureAwait(false);
        if (checksum != NextChecksum()) throw new InvalidDataException("its checksum does not match");
        return ((FrameKind)_buffer[HeaderBytes], _buffer.AsMemory(HeaderBytes + 1, length - 1));
    }

    /// <summary>Closes the connection.</summary>
    public void Dispose() => connection.Dispose();

    private void Reserve(int length)
    {
        if (length is < 1 or > MaximumFrameBytes)
            throw new InvalidDataException($"a frame must have 1 to {MaximumFrameBytes} bytes, not {length}");
        // Frames vary slightly in size, so leave some room.
        if (_buffer.Length < HeaderBytes + length) _buffer = GC.AllocateUninitializedArray<byte>(HeaderBytes + length + (length / 4));
        _length = length;
    }

    private ulong NextChecksum() => XxHash3.HashToUInt64(_buffer.AsSpan(HeaderBytes, _length), _frames++);
}
