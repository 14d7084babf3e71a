using System.Diagnostics;
using System.Runtime.CompilerServices;
using static AkkaKv.Storage.SkipListNode;

namespace AkkaKv.Storage;

/// <summary>
/// An arena-allocated skip list (Pugh, 1990) with one writer and any number of lock-free readers. Rows are ordered by ascending key and
/// then by descending sequence number, and are never changed or removed.
/// </summary>
/// <remarks>
/// Reads are safe because a node is fully written before a release store links it, level 0 first, and links only ever point to complete
/// nodes. A reader that reaches a node with an acquire load therefore sees all of it. Readers skip rows that are newer than their snapshot.
/// </remarks>
internal sealed unsafe class SkipList
{
    public const ulong MaxSequence = (1UL << 56) - 1;
    public const int MaxHeight = 12;

    private readonly NativeArena _arena;
    private readonly byte* _head;

    /// <summary>
    /// The writer's finger: at each level, the last node at or before the most recently inserted row. A search from it climbs only as high
    /// as the distance requires, so sorted insertions are very cheap.
    /// </summary>
    private readonly byte** _finger;

    /// <summary>The levels in use. A reader that sees a stale value only takes a longer path.</summary>
    private int _height = 1;

    /// <summary>The random state for node heights. The fixed seed makes the list deterministic.</summary>
    private uint _random = 0x9E37_79B9;

    public SkipList(NativeArena arena)
    {
        _arena = arena;
        _head = AllocateNode(MaxHeight, 0, 0);
        for (var level = 0; level < MaxHeight; level++)
            *NextPointer(_head, level) = 0;
        _finger = NewFinger();
    }

    /// <summary>The sentinel node before the first row.</summary>
    public byte* Head => _head;

    public int Height => Volatile.Read(ref _height);

    /// <summary>Adds a row with a unique key and sequence number. Only one thread may insert at a time.</summary>
    public void Insert(ReadOnlySpan<byte> key, ulong sequence, RowKind kind, ReadOnlySpan<byte> value)
    {
        var height = RandomHeight();
        MoveFinger(key, sequence);

        Link(_finger, height, key, sequence, kind, value);
    }

    /// <summary>The first row at or after (key, sequence) in the list's order, or null.</summary>
    /// <remarks>
    /// Returns the node at which the search stopped. Rereading the predecessor's link would be a race, because a newer row of the key may
    /// have been inserted in between.
    /// </remarks>
    public byte* FindAtOrAfter(ReadOnlySpan<byte> key, ulong sequence)
    {
        FindBefore(key, sequence, out var after);
        return after;
    }

    /// <summary>The last row before (key, sequence) in the list's order, or null.</summary>
    public byte* FindLastBefore(ReadOnlySpan<byte> key, ulong sequence)
    {
        var node = FindBefore(key, sequence, out _);
        return node == _head ? null : node;
    }

    /// <summary>The current last row, or null.</summary>
    public byte* Last()
    {
        var node = _head;
        for (var level = Volatile.Read(ref _height) - 1; level >= 0; level--)
        {
            while (Next(node, level) is var next && next != null)
                node = next;
        }

        return node == _head ? null : node;
    }

    /// <summary>The first row, or null.</summary>
    public byte* First() => Next(_head);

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

    /// <summary>Finds the last node before (key, sequence) at level 0, and its successor at that time.</summary>
    private byte* FindBefore(ReadOnlySpan<byte> key, ulong sequence, out byte* upperBound)
    {
        var node = _head;
        upperBound = null;
        for (var level = Volatile.Read(ref _height) - 1; level >= 0; level--)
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
    private void MoveFinger(ReadOnlySpan<byte> key, ulong sequence)
    {
        var level = 0;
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

    private byte* AllocateNode(int height, int keyLength, int valueLength) =>
        _arena.Allocate((long)height * sizeof(nint) + HeaderBytes + keyLength + valueLength) + height * sizeof(nint);
}
