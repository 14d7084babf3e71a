namespace AkkaKv.Storage;

/// <summary>Passes the memory of a store's flushed memtables to the next ones. Thread-safe.</summary>
/// <remarks>
/// <para>Memory that is returned to the OS costs a page fault and the clearing of a page for every 4 KiB when it is used again, which is
/// several times the cost of copying the rows into it.</para>
/// <para><b>Ownership.</b> A chunk belongs either to the pool or to one arena. An arena returns its chunks when the last reference to its
/// memtable is released, so no reader can reach a chunk in the pool.</para>
/// <para><b>Size.</b> The pool holds at most one memtable's chunks, and is emptied before arenas get more memory from the OS. It therefore
/// does not raise the peak memory use of the memtables.</para>
/// </remarks>
internal sealed unsafe class ChunkPool
{
    private const int ChunkLimitBytes = 1 << 20;

    /// <summary>Also the lock that guards itself and <see cref="_capacity"/>.</summary>
    private readonly Stack<nint> _chunks = new();

    private int _capacity;

    /// <param name="memtableBytes">The size limit of the store's memtables.</param>
    public ChunkPool(long memtableBytes)
    {
        ChunkBytes = ChunkBytesFor(memtableBytes);
        _capacity = (int)(memtableBytes / ChunkBytes);
    }

    public int ChunkBytes { get; }

    /// <summary>The size of the chunks that no arena uses.</summary>
    public long IdleBytes
    {
        get
        {
            lock (_chunks)
                return (long)_chunks.Count * ChunkBytes;
        }
    }

    public static int ChunkBytesFor(long memtableBytes) => (int)Math.Clamp(memtableBytes / 4, 4096, ChunkLimitBytes);

    /// <summary>Returns a chunk whose content is undefined.</summary>
    public byte* Rent() => TryTake(out var chunk) ? (byte*)chunk : NativeBytes.Allocate(ChunkBytes);

    /// <summary>Takes back a chunk that nothing references anymore.</summary>
    public void Return(byte* chunk)
    {
        lock (_chunks)
        {
            if (_chunks.Count < _capacity)
            {
                _chunks.Push((nint)chunk);
                return;
            }
        }

        NativeBytes.Free(chunk, ChunkBytes);
    }

    /// <summary>Frees at least this many bytes, or all idle chunks if they are fewer.</summary>
    public void Trim(long bytes)
    {
        for (var freed = 0L; freed < bytes && TryTake(out var chunk); freed += ChunkBytes)
            NativeBytes.Free((byte*)chunk, ChunkBytes);
    }

    /// <summary>Frees the idle chunks. Those that readers still hold are freed when they are returned.</summary>
    public void Close()
    {
        lock (_chunks)
            _capacity = 0;
        Trim(long.MaxValue);
    }

    private bool TryTake(out nint chunk)
    {
        lock (_chunks)
            return _chunks.TryPop(out chunk);
    }
}
