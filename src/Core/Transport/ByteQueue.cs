using System.Buffers;

namespace AkkaKv.Protocol;

/// <summary>A first-in, first-out queue of bytes in one pooled array, which it returns whenever it is empty. Not thread-safe.</summary>
internal sealed class ByteQueue
{
    private const int FirstBytes = 4 * 1024;

    private byte[] _bytes = [];
    private int _head;
    private int _tail;

    /// <summary>The queued bytes. They are valid until the next change to the queue.</summary>
    public ReadOnlyMemory<byte> Memory => _bytes.AsMemory(_head, _tail - _head);

    /// <summary>Returns at least this much space at the end of the queue. Call <see cref="Advance"/> after writing to it.</summary>
    public Span<byte> GetSpan(int bytes)
    {
        if (_bytes.Length - _tail < bytes) MakeSpace(bytes);
        return _bytes.AsSpan(_tail);
    }

    public void Advance(int bytes) => _tail += bytes;

    /// <summary>Removes bytes from the front.</summary>
    public void Dequeue(int bytes)
    {
        Invariant.Assert(bytes <= _tail - _head);
        _head += bytes;
        if (_head == _tail) Clear();
    }

    public void Clear()
    {
        if (_bytes.Length > 0) ArrayPool<byte>.Shared.Return(_bytes);
        (_bytes, _head, _tail) = ([], 0, 0);
    }

    /// <summary>Leaves the array at least half free, so that each byte is moved a constant number of times on average.</summary>
    private void MakeSpace(int bytes)
    {
        var (old, length) = (_bytes, _tail - _head);
        if (old.Length < (2 * length) + bytes) _bytes = ArrayPool<byte>.Shared.Rent(Math.Max(FirstBytes, (2 * length) + bytes));
        old.AsSpan(_head, length).CopyTo(_bytes);
        if (old != _bytes && old.Length > 0) ArrayPool<byte>.Shared.Return(old);
        (_head, _tail) = (0, length);
    }
}
