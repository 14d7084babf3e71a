using System.Diagnostics;
using System.Runtime.CompilerServices;
using static AkkaKv.Storage.SkipListNode;

namespace AkkaKv.Storage;

/// <summary>
/// An arena-allocated skip list (Pugh, 1990) with one writer and any number of lock-free readers. Rows are ordered by ascending key and
/// then by descending sequence number, and are never changed or removed.
/// </summary>
/// <remarks>
/// <para>Reads are safe because a node is fully written before a release store links it, level 0 first, and links only ever point to
/// complete nodes. A reader that reaches a node with an acquire load therefore sees all of it. Readers skip rows that are newer than their
/// snapshot.</para>
/// <para><b>Buckets.</b> A descent through a large list costs about a dozen CPU cache misses. If keys start with a hash, a
/// <see cref="BucketTable"/> replaces the descent: each bucket has a separate list, which is normally a sorted chain of a few rows at level
/// 0. A bucket that outgrows <see cref="ChainLimit"/> gets a head node and uses the upper levels from then on, so that hot keys and keys
/// with a common prefix still cost O(log n). A list of unhashed keys is a single such bucket.</para>
/// </remarks>
internal sealed unsafe class SkipList
{
    public const ulong MaxSequence = (1UL << 56) - 1;
    public const int MaxHeight = 12;

    /// <summary>The most rows in a bucket without a head node.</summary>
    private const int ChainLimit = 8;

    /// <summary>How far ahead a scan prefetches rows, which are scattered over the arena.</summary>
    private const int ScanPrefetchBuckets = 6;

    private readonly NativeArena _arena;
    private readonly BucketTable _buckets;

    /// <summary>
    /// The writer's finger: at each level, the last node at or before the most recently inserted row. A search from it climbs only as high
    /// as the distance requires, so sorted insertions are very cheap.
    /// </summary>
    private readonly byte** _finger;

    /// <summary>The head of the bucket that the finger points into.</summary>
    private byte* _head;

    /// <summary>The levels in use in any bucket. A reader that sees a stale value only takes a longer path.</summary>
    private int _height = 1;

    /// <summary>The random state for node heights. The fixed seed makes the list deterministic.</summary>
    private uint _random = 0x9E37_79B9;

    /// <param name="arena">Provides the memory for the rows and the buckets.</param>
    /// <param name="bucketBits">The number of leading key bits that select a bucket; 0 if the keys are not hashed.</param>
    public SkipList(NativeArena arena, int bucketBits)
    {
        _arena = arena;
        _buckets = new BucketTable(arena, bucketBits);
        if (!IsHashed)
            _head = AddHead(_buckets.AnchorOf(0));
        _finger = NewFinger();
    }

    public bool IsHashed => _buckets.Count > 1;

    /// <summary>The sentinel node before the first row of a list that is not hashed.</summary>
    public byte* Head => _head;

    public int Height => Volatile.Read(ref _height);

    /// <summary>Adds a row with a unique key and sequence number. Only one thread may insert at a time.</summary>
    public void Insert(ReadOnlySpan<byte> key, ulong sequence, RowKind kind, ReadOnlySpan<byte> value)
    {
        var head = _head;
        if (IsHashed)
        {
            var prefix = KeyOrder.PrefixOf(key);
            var anchor = _buckets.AnchorOf(_buckets.BucketOf(prefix));
            var rows = _buckets.Add(prefix);
            if (rows <= ChainLimit)
            {
                var before = FindBefore(anchor, key, sequence, out _);
                Link(&before, 1, key, sequence, kind, value);
                return;
            }

            head = rows == ChainLimit + 1 ? AddHead(anchor) : Next(anchor);
        }

        MoveFinger(head, key, sequence);
        Link(_finger, RandomHeight(), key, sequence, kind, value);
    }

    /// <summary>Starts loading a key's bucket into the CPU cache.</summary>
    public void PrefetchBucket(ReadOnlySpan<byte> key) => PrefetchLink(_buckets.AnchorOf(BucketOf(key)));

    /// <summary>Starts loading the first node of a key's bucket. Call it some time after <see cref="PrefetchBucket"/>.</summary>
    public void PrefetchFirstNode(ReadOnlySpan<byte> key) => Prefetch(Next(_buckets.AnchorOf(BucketOf(key))));

    /// <summary>The newest row of a key that is not newer than <paramref name="sequence"/>, or null.</summary>
    public byte* Find(ReadOnlySpan<byte> key, ulong sequence)
    {
        var prefix = KeyOrder.PrefixOf(key);
        if (key.IsEmpty || (IsHashed && !_buckets.MayContain(prefix)))
            return null;

        FindBefore(_buckets.AnchorOf(_buckets.BucketOf(prefix)), key, sequence, out var node);
        return node != null && Key(node).SequenceEqual(key) ? node : null;
    }

    /// <summary>The first row at or after (key, sequence) in the list's order, or null.</summary>
    /// <remarks>
    /// Returns the node at which the search stopped. Rereading the predecessor's link would be a race, because a newer row of the key may
    /// have been inserted in between.
    /// </remarks>
    public byte* FindAtOrAfter(ReadOnlySpan<byte> key, ulong sequence)
    {
        var bucket = BucketOf(key);
        FindBefore(_buckets.AnchorOf(bucket), key, sequence, out var after);
        return after != null ? after : FirstAfter(bucket);
    }

    /// <summary>The last row before (key, sequence) in the list's order, or null.</summary>
    public byte* FindLastBefore(ReadOnlySpan<byte> key, ulong sequence)
    {
        var bucket = BucketOf(key);
        var anchor = _buckets.AnchorOf(bucket);
        var node = FindBefore(anchor, key, sequence, out _);
        return node != anchor && !IsHead(node) ? node : LastBefore(bucket);
    }

    /// <summary>The first row, or null.</summary>
    public byte* First() => IsHashed ? FirstAfter(-1) : Next(_head);

    /// <summary>The current last row, or null.</summary>
    public byte* Last() => IsHashed ? LastBefore(_buckets.Count) : LastIn(0);

    /// <summary>The row that currently follows a row, or null.</summary>
    public byte* After(byte* node)
    {
        if (Next(node) is var next && next != null)
            return next;

        var bucket = BucketOf(Key(node));
        if (bucket + ScanPrefetchBuckets < _buckets.Count)
            PrefetchRow(Next(_buckets.AnchorOf(bucket + ScanPrefetchBuckets)));
        return FirstAfter(bucket);
    }

    /// <summary>Allocates a finger that points to the head at every level.</summary>
    public byte** NewFinger()
    {
        var finger = (byte**)_arena.Allocate(MaxHeight * sizeof(nint));
        for (var level = 0; level < MaxHeight; level++)
            finger[level] = _head;
        return finger;
    }

    /// <summary>Resets the finger of <see cref="Insert"/>. Must be called after rows are linked through another finger.</summary>
    public void ResetFinger()
    {
        for (var level = 0; level < MaxHeight; level++)
            _finger[level] = _head;
    }

    /// <summary>Creates a node, links it after the finger and advances the finger to it.</summary>
    public void Link(byte** finger, int height, ReadOnlySpan<byte> key, ulong sequence, RowKind kind, ReadOnlySpan<byte> value)
    {
        Debug.Assert(!IsRow(Next(finger[0]), key, sequence));
        var node = AllocateNode(height, key.Length, value.Length);
        *(ulong*)node = (sequence << 8) | (byte)kind;
        *(int*)(node + 8) = key.Length;
        *(int*)(node + 12) = value.Length;
        key.CopyTo(new Span<byte>(node + HeaderBytes, key.Length));
        value.CopyTo(new Span<byte>(node + HeaderBytes + key.Length, value.Length));

        for (var level = 0; level < height; level++)
        {
            *NextPointer(node, level) = *NextPointer(finger[level], level);
            Volatile.Write(ref *NextPointer(finger[level], level), (nint)node);
            finger[level] = node;
        }

        if (height > _height)
            Volatile.Write(ref _height, height);
    }

    /// <summary>Returns 1 with probability 3/4, 2 with probability 3/16, and so on.</summary>
    public int RandomHeight()
    {
        // Xorshift (Marsaglia, 2003): three shifts, and good enough for balance.
        _random ^= _random << 13;
        _random ^= _random >> 17;
        _random ^= _random << 5;

        var height = 1;
        for (var bits = _random; height < MaxHeight && (bits & 3) == 0; bits >>= 2)
            height++;
        return height;
    }

    private static bool IsRow(byte* node, ReadOnlySpan<byte> key, ulong sequence) =>
        node != null && Sequence(node) == sequence && Key(node).SequenceEqual(key);

    private int BucketOf(ReadOnlySpan<byte> key) => _buckets.BucketOf(KeyOrder.PrefixOf(key));

    /// <summary>The first row of a later bucket, or null. A bucket is marked as occupied just before its first row is linked.</summary>
    private byte* FirstAfter(int bucket)
    {
        while ((bucket = _buckets.OccupiedAfter(bucket)) != BucketTable.None)
        {
            if (Next(_buckets.AnchorOf(bucket)) is var first && first != null)
                return IsHead(first) ? Next(first) : first;
        }

        return null;
    }

    /// <summary>The last row of an earlier bucket, or null.</summary>
    private byte* LastBefore(int bucket)
    {
        while ((bucket = _buckets.OccupiedBefore(bucket)) != BucketTable.None)
        {
            if (LastIn(bucket) is var last && last != null)
                return last;
        }

        return null;
    }

    private byte* LastIn(int bucket)
    {
        var node = Next(_buckets.AnchorOf(bucket));
        for (var level = IsHead(node) ? Height - 1 : 0; level >= 0 && node != null; level--)
        {
            while (Next(node, level) is var next && next != null)
                node = next;
        }

        return IsHead(node) ? null : node;
    }

    /// <summary>
    /// Finds a bucket's last node before (key, sequence), which may be its anchor or head, and that node's successor at that time.
    /// </summary>
    private byte* FindBefore(byte* anchor, ReadOnlySpan<byte> key, ulong sequence, out byte* upperBound)
    {
        upperBound = null;
        var node = Next(anchor);

        // If a head is added concurrently, this search passes over it, because the empty key sorts first.
        if (!IsHead(node))
            return FindBefore(key, sequence, 0, anchor, ref upperBound);

        for (var level = Height - 1; level >= 0; level--)
            node = FindBefore(key, sequence, level, node, ref upperBound);
        return node;
    }

    /// <summary>Searches one level. The node that stopped the search one level up is not compared again.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static byte* FindBefore(ReadOnlySpan<byte> key, ulong sequence, int level, byte* node, ref byte* upperBound)
    {
        var next = Next(node, level);
        while (next != null && next != upperBound && IsBefore(next, key, sequence))
        {
            node = next;
            next = Next(node, level);
        }

        upperBound = next;
        return node;
    }

    /// <summary>Climbs to the lowest level at which (key, sequence) directly follows the finger, then descends.</summary>
    private void MoveFinger(byte* head, ReadOnlySpan<byte> key, ulong sequence)
    {
        var level = 0;
        if (head != _head)
        {
            _head = head;
            ResetFinger();
            level = _height;
        }

        while (level < _height && !DirectlyFollows(_finger[level], level, key, sequence))
            level++;

        var node = level < _height ? _finger[level] : _head;
        var upperBound = level < _height ? Next(node, level) : null;
        while (--level >= 0)
            _finger[level] = node = FindBefore(key, sequence, level, node, ref upperBound);
    }

    private bool DirectlyFollows(byte* node, int level, ReadOnlySpan<byte> key, ulong sequence) =>
        (node == _head || IsBefore(node, key, sequence))
        && (Next(node, level) is var next && (next == null || !IsBefore(next, key, sequence)));

    /// <summary>Links a head node before a bucket's rows, which remain at level 0.</summary>
    private byte* AddHead(byte* anchor)
    {
        var head = AllocateNode(MaxHeight, 0, 0);
        new Span<byte>(NextPointer(head, MaxHeight - 1), MaxHeight * sizeof(nint) + HeaderBytes).Clear();
        *NextPointer(head, 0) = *NextPointer(anchor, 0);
        Volatile.Write(ref *NextPointer(anchor, 0), (nint)head);
        return head;
    }

    private byte* AllocateNode(int height, int keyLength, int valueLength) =>
        _arena.Allocate((long)height * sizeof(nint) + HeaderBytes + keyLength + valueLength) + height * sizeof(nint);
}
