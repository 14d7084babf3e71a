using System.Runtime.InteropServices;

namespace AkkaKv.Storage;

/// <summary>Pinned memory that starts at a multiple of <see cref="DirectIO.BlockBytes"/>. It has one owner at a time.</summary>
/// <remarks>Buffers are pooled, because a compaction can use hundreds of tables. One that is not returned is collected.</remarks>
internal sealed class AlignedBuffer
{
    /// <summary>The size of pooled buffers. Larger ones are allocated for each use.</summary>
    public const int PooledBytes = 576 << 10;

    /// <summary>Enough for a flush and the inputs and output of a compaction.</summary>
    private const int PoolLimit = 12;

    /// <summary>Also the lock that guards itself.</summary>
    private static readonly Stack<AlignedBuffer> Pool = new();

    private bool _isRented = true;

    private AlignedBuffer(int bytes)
    {
        var array = GC.AllocateUninitializedArray<byte>(bytes + DirectIO.BlockBytes, pinned: true);
        var padding = (int)(-Marshal.UnsafeAddrOfPinnedArrayElement(array, 0) & (DirectIO.BlockBytes - 1));
        Bytes = new ArraySegment<byte>(array, padding, bytes);
    }

    public ArraySegment<byte> Bytes { get; }

    /// <summary>Returns a buffer of at least this size, whose content is undefined.</summary>
    public static AlignedBuffer Rent(int bytes)
    {
        lock (Pool)
        {
            if (bytes <= PooledBytes && Pool.TryPop(out var buffer))
            {
                buffer._isRented = true;
                return buffer;
            }
        }

        return new AlignedBuffer(Math.Max(bytes, PooledBytes));
    }

    /// <summary>Ends the ownership. The caller must not use <see cref="Bytes"/> afterward.</summary>
    public void Return()
    {
        lock (Pool)
        {
            if (!_isRented)
                throw new InvalidOperationException("The buffer has already been returned.");

            _isRented = false;
            if (Bytes.Count == PooledBytes && Pool.Count < PoolLimit)
                Pool.Push(this);
        }
    }
}
