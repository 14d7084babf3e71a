using System.Buffers;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The bytes that a connection has not sent yet, in pooled chunks. It holds no memory while it is empty.</summary>
/// <param name="budget">Is charged for the unsent bytes.</param>
internal sealed class OutputBuffer(ByteBudget budget) : IBufferWriter<byte>
{
    /// <summary>Thousands of connections can reply in one iteration. The pool keeps far fewer chunks, so most are allocated.</summary>
    private const int FirstChunkBytes = 256;
    private const int GrowthFactor = 16;
    private const int ChunkBytes = 64 * 1024;

    /// <summary>The chunks before the last one, oldest first; null if there are none.</summary>
    private Queue<ArraySegment<byte>>? _full;
    private byte[] _last = [];
    private int _lastLength;

    /// <summary>How much of the oldest chunk has been sent.</summary>
    private int _sent;

    public long Length { get; private set; }

    /// <summary>The oldest unsent bytes.</summary>
    public ReadOnlyMemory<byte> First => (_full?.Peek() ?? _last.AsMemory(0, _lastLength))[_sent..];

    /// <summary>Removes bytes from the start of <see cref="First"/>.</summary>
    public void Consume(int count)
    {
        var endsChunk = count == First.Length;
        _sent = endsChunk ? 0 : _sent + count;
        Length -= count;
        budget.Return(count);
        if (!endsChunk) return;
        ArrayPool<byte>.Shared.Return(_full?.Dequeue().Array ?? _last);
        if (_full is null) (_last, _lastLength) = ([], 0);
        else if (_full.Count == 0) _full = null;
    }

    public void Clear()
    {
        while (Length > 0) Consume(First.Length);
    }

    /// <inheritdoc/>
    public void Advance(int count)
    {
        _lastLength += count;
        Length += count;
        budget.Take(count);
    }

    /// <inheritdoc/>
    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        Reserve(sizeHint);
        return _last.AsMemory(_lastLength);
    }

    /// <inheritdoc/>
    public Span<byte> GetSpan(int sizeHint = 0)
    {
        Reserve(sizeHint);
        return _last.AsSpan(_lastLength);
    }

    private void Reserve(int bytes)
    {
        Invariant.Assert(bytes <= FirstChunkBytes);
        if (_last.Length - _lastLength >= Math.Max(bytes, 1)) return;
        var previous = _last;
        _last = ArrayPool<byte>.Shared.Rent(Math.Clamp(GrowthFactor * previous.Length, FirstChunkBytes, ChunkBytes));
        if (previous.Length == ChunkBytes)
        {
            (_full ??= new()).Enqueue(new ArraySegment<byte>(previous, 0, _lastLength));
            _lastLength = 0;
        }
        else
        {
            // Replacing a small chunk keeps up to 64 KiB contiguous, so that one system call sends it.
            previous.AsSpan(0, _lastLength).CopyTo(_last);
            ArrayPool<byte>.Shared.Return(previous);
        }
    }
}
