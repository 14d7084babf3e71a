namespace AkkaKv.Storage;

/// <summary>
/// A bump allocator for unmanaged memory that is freed all at once. A memtable with millions of rows occupies a few dozen chunks that the
/// garbage collector never scans.
/// </summary>
/// <remarks>One thread allocates. Any thread may read the allocations until <see cref="Free"/>.</remarks>
internal sealed unsafe class NativeArena
{
    private const int Alignment = 8;

    private readonly int _chunkBytes;
    private readonly ChunkPool? _pool;
    private readonly List<nint> _rented = [];

    /// <summary>The chunks that are not from the pool.</summary>
    private readonly List<(nint Start, long Bytes)> _chunks = [];
    private byte* _next;
    private long _left;

    /// <summary>Creates an arena that returns its memory to the OS.</summary>
    public NativeArena(int chunkBytes) => _chunkBytes = chunkBytes;

    /// <summary>Creates an arena that reuses the memory of earlier ones.</summary>
    public NativeArena(ChunkPool pool)
        : this(pool.ChunkBytes) => _pool = pool;

    /// <summary>The bytes allocated so far.</summary>
    public long UsedBytes { get; private set; }

    /// <summary>Returns uninitialized, 8-byte aligned memory.</summary>
    public byte* Allocate(long bytes)
    {
        bytes = (bytes + Alignment - 1) & -Alignment;
        UsedBytes += bytes;

        // An allocation that would waste much of a chunk gets a dedicated one, and the current chunk remains in use.
        if (bytes > _left && bytes > _chunkBytes / 4)
            return NewChunk(bytes);

        if (bytes > _left)
        {
            _next = _pool is null ? NewChunk(_chunkBytes) : RentChunk(_pool);
            _left = _chunkBytes;
        }

        var piece = _next;
        _next += bytes;
        _left -= bytes;
        return piece;
    }

    /// <summary>Returns zeroed memory in a dedicated chunk. The OS maps the pages of a large chunk only when they are used.</summary>
    public byte* AllocateZeroed(long bytes)
    {
        var chunk = NativeBytes.AllocateZeroed(bytes);
        _chunks.Add(((nint)chunk, bytes));
        UsedBytes += bytes;
        return chunk;
    }

    /// <summary>Call only when no reader can access the memory anymore.</summary>
    public void Free()
    {
        foreach (var (start, bytes) in _chunks)
            NativeBytes.Free((byte*)start, bytes);
        _chunks.Clear();

        foreach (var chunk in _rented)
            _pool!.Return((byte*)chunk);
        _rented.Clear();
    }

    private byte* RentChunk(ChunkPool pool)
    {
        var chunk = pool.Rent();
        _rented.Add((nint)chunk);
        return chunk;
    }

    private byte* NewChunk(long bytes)
    {
        // A memtable of large rows cannot use the idle chunks, which would add to its size.
        _pool?.Trim(bytes);
        var chunk = NativeBytes.Allocate(bytes);
        _chunks.Add(((nint)chunk, bytes));
        return chunk;
    }
}
