using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics.X86;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A store's recently used records and their digests, found by token with two CPU cache misses.</summary>
/// <remarks>
/// <para>Entries are appended to a circular log, which overwrites the oldest ones. A set-associative index maps tokens to positions in the
/// log, and forgets the oldest entry of a full bucket (Lim et al., "MICA: A Holistic Approach to Fast In-Memory Key-Value Storage", 2014).
/// Positions only increase, so an index slot is valid exactly if its position is recent enough, and eviction costs nothing.</para>
/// <code>
/// index slot   16 bits of the token | position in the log / 8 (48 bits)
/// log entry    Header | key | record | padding to 8 bytes
/// </code>
/// <para>The cache holds only durable rows; <see cref="StoreReplica"/> keeps it consistent with the store. Not thread-safe.</para>
/// </remarks>
internal sealed class RowCache
{
    /// <summary>Larger rows gain little, because copying them costs more than finding them.</summary>
    private const int EntryLimitBytes = 12 * 1024;

    /// <summary>Covers the entry of a strong key with a value of 100 bytes, whose ballots follow the value.</summary>
    private const int PrefetchedBytes = 384;

    private const int BucketSlots = 8;
    private const int BucketBytes = BucketSlots * sizeof(ulong);
    private const int HeaderBytes = 24;
    private const int PositionBits = 48;
    private const ulong PositionMask = (1UL << PositionBits) - 1;

    /// <summary>Ranges are removed in whole slices of the token space, which this many leading bits select.</summary>
    private const int SliceBits = 12;

    private readonly Memory<byte> _memory;
    private readonly int _indexBytes;
    private readonly int _logBytes;

    /// <summary>The position of the next entry, and its offset in the log. Positions start above 0, which marks a free slot.</summary>
    private long _tail;
    private int _tailOffset;

    /// <summary>Entries before this position have been overwritten or cleared.</summary>
    private long _oldest;

    /// <summary>For each slice, the position before which its entries have been removed. Null until a range is removed.</summary>
    private long[]? _removedBefore;

    /// <summary>Creates an empty cache.</summary>
    /// <param name="memory">Zeroed memory for the index and the log. If it is empty, nothing is cached.</param>
    public RowCache(Memory<byte> memory)
    {
        _memory = memory;
        if (memory.Length < 4 * BucketBytes) return;

        // About one slot for each 128 bytes of the log.
        _indexBytes = Math.Max(BucketBytes, 1 << BitOperations.Log2((uint)memory.Length / 12));
        _logBytes = (memory.Length - _indexBytes) & ~7;
        _tail = _oldest = _logBytes;
    }

    /// <summary>While this is true, the cache is empty and stays so.</summary>
    public bool IsSuspended
    {
        get;
        set
        {
            field = value;
            if (value) Clear();
        }
    }

    /// <summary>While this is set, the cache has no rows of the range.</summary>
    public TokenRange? SuspendedRange
    {
        get;
        set
        {
            field = value;
            if (value is not var (first, last) || first.Value > last.Value) return;
            _removedBefore ??= new long[1 << SliceBits];
            _removedBefore.AsSpan(SliceOf(first)..(SliceOf(last) + 1)).Fill(_tail);
        }
    }

    /// <summary>Removes all entries, in constant time.</summary>
    public void Clear() => _oldest = _tail;

    /// <summary>Starts loading a token's index bucket into the CPU cache.</summary>
    public void PrefetchBucket(Token token)
    {
        if (_oldest < _tail) Prefetch(ref BucketOf(_memory.Span, token)[0]);
    }

    /// <summary>Starts loading a token's entry into the CPU cache. Call it some time after <see cref="PrefetchBucket"/>.</summary>
    public void PrefetchEntry(Token token)
    {
        if (_oldest == _tail) return;
        var memory = _memory.Span;
        foreach (var slot in BucketOf(memory, token))
        {
            if (!MayHold(slot, token)) continue;
            var entry = EntryAt(memory, slot);
            for (var line = 0; line < Math.Min(entry.Length, PrefetchedBytes); line += 64) Prefetch(ref entry[line]);
        }
    }

    /// <summary>Finds a row.</summary>
    /// <param name="row">The row.</param>
    /// <param name="record">The encoded record. It is valid only until the next change to the cache.</param>
    /// <param name="digest">The record's digest.</param>
    public bool TryGet(RowId row, out ReadOnlySpan<byte> record, out RowDigest digest)
    {
        record = default;
        digest = default;
        if (_oldest == _tail || Find(_memory.Span, row, out var entry) < 0) return false;
        var header = MemoryMarshal.Read<Header>(entry);
        record = entry.Slice(HeaderBytes + header.KeyBytes, header.RecordBytes);
        digest = new RowDigest(header.Hash, header.Lifetime);
        return true;
    }

    /// <summary>Finds a row. The record is valid only until the next change to the cache.</summary>
    public bool TryGet(RowId row, out ReadOnlyMemory<byte> record)
    {
        var isCached = TryGet(row, out var bytes, out _);
        record = _memory.Span.Overlaps(bytes, out var offset) ? _memory.Slice(offset, bytes.Length) : default;
        return isCached;
    }

    /// <summary>Adds or replaces a row. If the record is too large to cache, the row is removed instead.</summary>
    public void Put(RowId row, ReadOnlySpan<byte> record, RowDigest digest)
    {
        var bytes = SizeOf(row.Key.Length, record.Length);
        if (IsSuspended || SuspendedRange?.Contains(row.Token) == true || bytes > Math.Min(EntryLimitBytes, _logBytes))
        {
            Remove(row);
            return;
        }

        var memory = _memory.Span;
        var slot = Find(memory, row, out var entry);
        if (slot < 0 || (MemoryMarshal.Read<Header>(entry) is var old && bytes > SizeOf(old.KeyBytes, old.RecordBytes)))
            entry = Append(memory, row.Token, slot, bytes);
        MemoryMarshal.Write(entry, new Header(row.Token, digest.Hash, (ushort)row.Key.Length, (ushort)record.Length, digest.Lifetime));
        row.Key.Span.CopyTo(entry[HeaderBytes..]);
        record.CopyTo(entry[(HeaderBytes + row.Key.Length)..]);
    }

    public void Remove(RowId row)
    {
        if (_oldest < _tail && Find(_memory.Span, row, out _) is var slot and >= 0) BucketOf(_memory.Span, row.Token)[slot] = 0;
    }

    private static int SizeOf(int keyBytes, int recordBytes) => (HeaderBytes + keyBytes + recordBytes + 7) & ~7;

    /// <summary>The low bits of a token select its store and the high bits its partition, so the index uses those in between.</summary>
    private static ulong TagOf(Token token) => token.Value >> 32 << PositionBits;

    private static int SliceOf(Token token) => (int)(token.Value >> (64 - SliceBits));

    private static long PositionOf(ulong slot) => (long)(slot & PositionMask) << 3;

    private static unsafe void Prefetch<T>(ref T location)
    {
        if (Sse.IsSupported) Sse.Prefetch0(Unsafe.AsPointer(ref location));
    }

    private Span<ulong> BucketOf(Span<byte> memory, Token token) =>
        MemoryMarshal.Cast<byte, ulong>(memory.Slice((int)(token.Value >> 2) & (_indexBytes - BucketBytes), BucketBytes));

    private bool MayHold(ulong slot, Token token) => (slot & ~PositionMask) == TagOf(token) && PositionOf(slot) >= _oldest
        && (_removedBefore is null || PositionOf(slot) >= _removedBefore[SliceOf(token)]);

    /// <summary>The log from a valid slot's entry to the end.</summary>
    private Span<byte> EntryAt(Span<byte> memory, ulong slot)
    {
        var offset = _tailOffset - (int)(_tail - PositionOf(slot));
        return memory[(_indexBytes + (offset < 0 ? offset + _logBytes : offset))..];
    }

    /// <summary>Returns the row's slot in its bucket, or -1.</summary>
    private int Find(Span<byte> memory, RowId row, out Span<byte> entry)
    {
        var bucket = BucketOf(memory, row.Token);
        for (var slot = 0; slot < bucket.Length; slot++)
        {
            if (!MayHold(bucket[slot], row.Token)) continue;
            entry = EntryAt(memory, bucket[slot]);
            var header = MemoryMarshal.Read<Header>(entry);
            if (header.Token == row.Token && entry.Slice(HeaderBytes, header.KeyBytes).SequenceEqual(row.Key.Span)) return slot;
        }

        entry = default;
        return -1;
    }

    /// <summary>Reserves a new entry, and points the given slot to it, or else the oldest slot of the bucket.</summary>
    private Span<byte> Append(Span<byte> memory, Token token, int slot, int bytes)
    {
        // After two petabytes, positions no longer fit in a slot.
        if ((_tail + (2L * _logBytes)) >> 3 > (long)PositionMask)
        {
            memory[.._indexBytes].Clear();
            _removedBefore = null;
            _tail = _oldest = _logBytes;
        }

        // An entry does not wrap around the end of the log.
        if (_tailOffset + bytes > _logBytes) (_tail, _tailOffset) = (_tail + _logBytes - _tailOffset, 0);
        var bucket = BucketOf(memory, token);
        bucket[slot < 0 ? OldestIn(bucket) : slot] = TagOf(token) | (ulong)(_tail >> 3);
        var entry = memory.Slice(_indexBytes + _tailOffset, bytes);
        (_tail, _tailOffset) = (_tail + bytes, _tailOffset + bytes);
        _oldest = Math.Max(_oldest, _tail - _logBytes);
        return entry;
    }

    private static int OldestIn(ReadOnlySpan<ulong> bucket)
    {
        var oldest = 0;
        for (var slot = 1; slot < bucket.Length; slot++)
        {
            if (PositionOf(bucket[slot]) < PositionOf(bucket[oldest])) oldest = slot;
        }

        return oldest;
    }

    [StructLayout(LayoutKind.Sequential, Size = HeaderBytes)]
    private readonly record struct Header(Token Token, ulong Hash, ushort KeyBytes, ushort RecordBytes, KeyLifetime Lifetime);
}
