using System.Buffers;

namespace AkkaKv.Storage;

/// <summary>A growable scratch array from the shared pool. Mutable, so it must not be copied. The default value is empty.</summary>
internal struct PooledArray
{
    /// <summary>Larger arrays bypass the pool, which would keep dozens of each size outside of any memory budget.</summary>
    private const int PooledLimitBytes = 128 * 1024;

    private byte[]? _array;

    /// <summary>Returns the start of the array. Its content is preserved unless the array must grow.</summary>
    public ArraySegment<byte> Reserve(int bytes)
    {
        if (_array is null || _array.Length < bytes)
        {
            Return();
            _array = bytes <= PooledLimitBytes
                ? ArrayPool<byte>.Shared.Rent(bytes)
                : GC.AllocateUninitializedArray<byte>(bytes);
        }

        return new ArraySegment<byte>(_array, 0, bytes);
    }

    public void Return()
    {
        if (_array is not { } array)
            return;
        _array = null;
        if (array.Length <= PooledLimitBytes)
            ArrayPool<byte>.Shared.Return(array);
    }
}
