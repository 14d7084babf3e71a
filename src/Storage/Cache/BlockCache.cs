using System.Collections.Concurrent;

namespace AkkaKv.Storage;

/// <summary>Identifies a data block. Table IDs are never reused, so a deleted table's blocks simply age out of the cache.</summary>
/// <param name="Table">The table's ID, unique in its <see cref="StorageCache"/>.</param>
/// <param name="Block">The block's position in the table's index.</param>
/// <param name="Store">The ID of the store that the block is charged to.</param>
internal readonly record struct BlockKey(long Table, int Block, int Store);

/// <summary>Caches verified, decompressed data blocks in unmanaged memory. Thread-safe; lookups and inserts never wait.</summary>
/// <remarks>
/// <para><b>Layout.</b> Blocks are appended to equal-sized segments, so the cache does not fragment and has no managed object per block. A
/// hash table locates them. Each bucket is one CPU cache line, with seven slots and the tags of the last four rejected blocks.</para>
/// <para><b>Admission.</b> While there is free space, every block is cached. After that, a block is cached only if it missed recently
/// before, like in the 2Q algorithm (Johnson and Shasha, 1994). Uniform reads of a much larger data set therefore copy almost nothing and
/// do not displace hot blocks.</para>
/// <para><b>Eviction</b> recycles the oldest segment. Blocks that were hit since the last recycling move to its start and stay.</para>
/// <para><b>Invariant:</b> the bytes that a slot points to do not change while the slot is set or the segment has readers. A reader
/// increments the segment's count and then rereads the slot. The writer clears the slots and then checks the count. Both use full fences,
/// so either the reader retreats or the writer does.</para>
/// </remarks>
internal sealed unsafe class BlockCache
{
    /// <summary>A block that does not fit in a segment is not cached.</summary>
    public const int SegmentLimitBytes = 2 << 20;

    private const long CapacityLimitBytes = 1L << 40;
    private const int BucketBytes = 64;
    private const int BucketLimit = 1 << 24;
    private const int SlotsPerBucket = 7;
    private const int BlocksPerBucket = 3;

    /// <summary>A slot holds a 16-bit tag that is never 0, a segment number and an offset in the segment. An empty slot is 0.</summary>
    private const int FieldBits = 24;

    private const int FieldMask = (1 << FieldBits) - 1;

    private readonly int _segmentBytes;
    private readonly int _bucketCount;
    private readonly Segment?[] _segments;
    private readonly ConcurrentDictionary<int, long> _bytesByStore = new();

    /// <summary>Guards the fields below and all changes to slots. Readers do not take it.</summary>
    private readonly Lock _writing = new();

    private readonly Queue<Segment> _byAge = new();
    private readonly Stack<Segment> _freed = new();
    private Segment? _newest;
    private nint _buckets;
    private volatile int _segmentLimit;
    private volatile bool _isFull;

    /// <param name="capacityBytes">The maximum memory use, including the hash table. 0 disables the cache.</param>
    /// <param name="blockBytes">The expected block size, which determines the size of the hash table.</param>
    public BlockCache(long capacityBytes, int blockBytes)
    {
        capacityBytes = Math.Min(capacityBytes, CapacityLimitBytes);
        _bucketCount = (int)Math.Clamp(capacityBytes / (BlocksPerBucket * Math.Clamp(blockBytes, 128, 4096)), 4, BucketLimit);
        var usable = Math.Max(0, capacityBytes - TableBytes);
        _segmentBytes = (int)Math.Clamp(Math.Min(usable, Math.Max(usable / 8, 16 << 10)) & -8, 8, SegmentLimitBytes);
        _segments = new Segment?[usable / _segmentBytes];
        _segmentLimit = _segments.Length;
    }

    /// <summary>The size of all cached blocks and their headers.</summary>
    public long UsedBytes => _bytesByStore.Sum(store => store.Value);

    /// <summary>Includes one extra bucket, so that the table can be aligned to a cache line.</summary>
    private long TableBytes => (_bucketCount + 1L) * BucketBytes;

    public long UsedBytesOf(int store) => _bytesByStore.GetValueOrDefault(store);

    /// <summary>Looks up a block. The caller must dispose the result promptly, and before it calls <see cref="Resize"/>.</summary>
    public bool TryFind(BlockKey key, out Lease block)
    {
        block = default;
        if (Volatile.Read(ref _buckets) == 0)
            return false;

        var bucket = BucketOf(key, out var tag);
        for (var way = 0; way < SlotsPerBucket; way++)
        {
            var slot = Volatile.Read(ref bucket[way]);
            if (slot >> (2 * FieldBits) != tag)
                continue;

            var segment = _segments[(int)(slot >> FieldBits) & FieldMask]!;
            Interlocked.Increment(ref segment.Readers);
            if (Volatile.Read(ref bucket[way]) == slot)
            {
                var header = segment.HeaderAt((int)slot & FieldMask);
                if (header->Key == key)
                {
                    if (!header->WasHit)
                        header->WasHit = true;
                    block = new Lease(ref segment.Readers, new ReadOnlySpan<byte>(header + 1, header->Length));
                    return true;
                }
            }

            Interlocked.Decrement(ref segment.Readers);
        }

        return false;
    }

    /// <summary>Caches a block if the admission policy accepts it and no other thread is changing the cache.</summary>
    public void Offer(BlockKey key, ReadOnlySpan<byte> content)
    {
        if (content.Length > _segmentBytes - sizeof(Header) || _segmentLimit == 0 || (_isFull && !HasMissedRecently(key)))
            return;
        if (!_writing.TryEnter())
            return;

        try
        {
            if (TryFind(key, out var existing))
                existing.Dispose();
            else if (SegmentFor(EntryBytes(content.Length)) is { } segment)
                Append(segment, key, content);
        }
        finally
        {
            _writing.Exit();
        }
    }

    /// <summary>Limits the memory use to part of the capacity, and frees any excess. Waits for the readers of the freed blocks.</summary>
    public void Resize(long bytes)
    {
        var limit = (int)Math.Clamp((bytes - TableBytes) / _segmentBytes, 0, _segments.Length);

        // Do not free and reallocate a segment whenever the size fluctuates around a boundary.
        if (limit == _segmentLimit || (limit == _segmentLimit + 1 && limit > 1 && limit < _segments.Length))
            return;

        lock (_writing)
        {
            _segmentLimit = limit;
            _isFull = _byAge.Count >= Math.Max(1, limit);
            while (_byAge.Count > limit)
                FreeOldest();
        }
    }

    /// <summary>Frees all memory. No other call may be in progress, but the cache can be used again.</summary>
    public void Clear()
    {
        lock (_writing)
        {
            while (_byAge.Count > 0)
                FreeOldest();
            if (_buckets != 0)
                NativeBytes.Free((byte*)_buckets, TableBytes);
            (_buckets, _isFull) = (0, false);
        }
    }

    private static int EntryBytes(int contentBytes) => (sizeof(Header) + contentBytes + 7) & -8;

    private ulong* BucketOf(BlockKey key, out ulong tag)
    {
        var hash = ((ulong)key.Table * 0x9E37_79B9_7F4A_7C15) + (uint)key.Block;
        hash = (hash ^ (hash >> 31)) * 0xC2B2_AE3D_27D4_EB4F;
        hash = (hash ^ (hash >> 29)) * 0x9E37_79B9_7F4A_7C15;
        tag = Math.Max(1, (hash >> 16) & ushort.MaxValue);
        var first = (_buckets + BucketBytes - 1) & -BucketBytes;
        return (ulong*)(first + ((nint)Math.BigMul(hash, (ulong)_bucketCount, out _) * BucketBytes));
    }

    /// <summary>Also records this miss. Not synchronized, because a lost update only delays a block's admission.</summary>
    private bool HasMissedRecently(BlockKey key)
    {
        ref var rejected = ref BucketOf(key, out var tag)[SlotsPerBucket];
        var tags = rejected;
        for (var shift = 0; shift < 64; shift += 16)
        {
            if (((tags >> shift) & ushort.MaxValue) == tag)
                return true;
        }

        rejected = (tags << 16) | tag;
        return false;
    }

    /// <summary>Recycles at most one segment, to bound the caller's delay. Returns null if that does not free enough space.</summary>
    private Segment? SegmentFor(int bytes)
    {
        if (_newest is not null && _newest.UsedBytes + bytes <= _segmentBytes)
            return _newest;

        if (_byAge.Count < _segmentLimit)
        {
            if (_buckets == 0)
                Volatile.Write(ref _buckets, (nint)NativeBytes.AllocateZeroed(TableBytes));
            var memory = NativeBytes.Allocate(_segmentBytes);
            _newest = _freed.TryPop(out var freed) ? freed : _segments[_byAge.Count] = new Segment(_byAge.Count);
            _newest.Memory = memory;
        }
        else
        {
            if (!_byAge.TryPeek(out var oldest))
                return null;

            _isFull = true;
            Unlink(oldest);
            if (Volatile.Read(ref oldest.Readers) != 0)
                return null;
            Compact(oldest, keepsHotBlocks: true);
            _newest = _byAge.Dequeue();
        }

        _byAge.Enqueue(_newest);
        return _newest.UsedBytes + bytes <= _segmentBytes ? _newest : null;
    }

    private void Append(Segment segment, BlockKey key, ReadOnlySpan<byte> content)
    {
        var header = segment.HeaderAt(segment.UsedBytes);
        *header = new Header { Key = key, Length = content.Length };
        content.CopyTo(new Span<byte>(header + 1, content.Length));
        Link(segment, segment.UsedBytes);
        segment.UsedBytes += EntryBytes(content.Length);
        Charge(key.Store, EntryBytes(content.Length));
    }

    /// <summary>Publishes an entry. If its bucket is full, it replaces another entry, which becomes unreachable.</summary>
    private void Link(Segment segment, int offset)
    {
        var bucket = BucketOf(segment.HeaderAt(offset)->Key, out var tag);
        var empty = new ReadOnlySpan<ulong>(bucket, SlotsPerBucket).IndexOf(0ul);
        Volatile.Write(ref bucket[empty >= 0 ? empty : (int)(tag % SlotsPerBucket)], SlotOf(tag, segment, offset));
    }

    /// <summary>Clears the slots of a segment's entries, so that it gets no new readers.</summary>
    private void Unlink(Segment segment)
    {
        for (var offset = 0; offset < segment.UsedBytes; offset += EntryBytes(segment.HeaderAt(offset)->Length))
        {
            var header = segment.HeaderAt(offset);
            var bucket = BucketOf(header->Key, out var tag);
            var way = new ReadOnlySpan<ulong>(bucket, SlotsPerBucket).IndexOf(SlotOf(tag, segment, offset));
            header->IsHot = way >= 0 && header->WasHit;
            if (way >= 0)
                Volatile.Write(ref bucket[way], 0);
        }

        Interlocked.MemoryBarrier();
    }

    /// <summary>Discards the entries of an unlinked segment that has no readers, optionally except for the hot ones.</summary>
    private void Compact(Segment segment, bool keepsHotBlocks)
    {
        var kept = 0;
        for (var offset = 0; offset < segment.UsedBytes;)
        {
            var header = segment.HeaderAt(offset);
            var bytes = EntryBytes(header->Length);
            if (keepsHotBlocks && header->IsHot)
            {
                header->WasHit = false;
                Buffer.MemoryCopy(header, segment.HeaderAt(kept), bytes, bytes);
                Link(segment, kept);
                kept += bytes;
            }
            else
            {
                Charge(header->Key.Store, -bytes);
            }

            offset += bytes;
        }

        segment.UsedBytes = kept;
    }

    private void FreeOldest()
    {
        var segment = _byAge.Dequeue();
        Unlink(segment);
        for (var wait = default(SpinWait); Volatile.Read(ref segment.Readers) != 0;)
            wait.SpinOnce();

        Compact(segment, keepsHotBlocks: false);
        NativeBytes.Free(segment.Memory, _segmentBytes);
        segment.Memory = null;
        _freed.Push(segment);
        if (segment == _newest)
            _newest = null;
    }

    private void Charge(int store, long bytes)
    {
        if (UsedBytesOf(store) + bytes is not 0 and var total)
            _bytesByStore[store] = total;
        else
            _bytesByStore.TryRemove(store, out _);
    }

    private static ulong SlotOf(ulong tag, Segment segment, int offset) =>
        (tag << (2 * FieldBits)) | ((ulong)segment.Number << FieldBits) | (uint)offset;

    /// <summary>A cached block's content, which stays valid until the lease is disposed.</summary>
    public readonly ref struct Lease
    {
        private readonly ref int _readers;

        public Lease(ref int readers, ReadOnlySpan<byte> content)
        {
            _readers = ref readers;
            Content = content;
        }

        public ReadOnlySpan<byte> Content { get; }

        public void Dispose() => Interlocked.Decrement(ref _readers);
    }

    /// <summary>Precedes each block in a segment.</summary>
    private struct Header
    {
        public BlockKey Key;
        public int Length;
        public bool WasHit;

        /// <summary>Set by <see cref="Unlink"/> if the block should survive the recycling of its segment.</summary>
        public bool IsHot;
    }

    /// <summary>The object outlives its memory, so a reader with a stale slot can safely increment the count.</summary>
    private sealed class Segment(int number)
    {
        public byte* Memory;
        public int UsedBytes;
        public int Readers;

        public int Number => number;

        public Header* HeaderAt(int offset) => (Header*)(Memory + offset);
    }
}
