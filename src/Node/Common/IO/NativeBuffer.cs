using System.Buffers;
using System.Runtime.InteropServices;

namespace AkkaKv.Node;

/// <summary>
/// Zeroed memory outside the managed heap, aligned to CPU cache lines. The OS provides each page when it is first used. Not thread-safe.
/// </summary>
internal sealed unsafe class NativeBuffer(int bytes) : MemoryManager<byte>
{
    private const int Alignment = 64;

    private void* _allocation = NativeMemory.AllocZeroed((nuint)bytes + Alignment);

    private byte* Start
    {
        get
        {
            ObjectDisposedException.ThrowIf(_allocation is null, this);
            return (byte*)(((nuint)_allocation + Alignment - 1) & ~(nuint)(Alignment - 1));
        }
    }

    /// <inheritdoc/>
    public override Span<byte> GetSpan() => new(Start, bytes);

    /// <inheritdoc/>
    public override MemoryHandle Pin(int elementIndex = 0) => new(Start + elementIndex);

    /// <inheritdoc/>
    public override void Unpin()
    {
    }

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        NativeMemory.Free(_allocation);
        _allocation = null;
    }
}
