using System.Numerics;
using System.Runtime.InteropServices;

namespace AkkaKv.Storage;

/// <summary>
/// Divides a <see cref="SkipList"/> by the leading bits of its keys, so that the buckets are in key order. One thread writes, and any
/// number read without locks.
/// </summary>
/// <remarks>
/// A bucket has the link to its first node and a small Bloom filter in one cache line, so a lookup of an absent key rarely reads a row. A
/// bitmap of the occupied buckets lets a scan cross an almost empty table quickly. A row is recorded here before its sequence number is
/// published, so a reader can miss only rows that are newer than its snapshot.
/// </remarks>
internal sealed unsafe class BucketTable
{
    public const int None = -1;

    private const int WordBits = 64;

    private readonly int _bits;
    private readonly int _words;
    private readonly Bucket* _buckets;
    private readonly ulong* _occupied;

    /// <param name="arena">Provides the table's memory.</param>
    /// <param name="bits">The number of leading key bits that select a bucket. With 0, there is a single bucket.</param>
    public BucketTable(NativeArena arena, int bits)
    {
        _bits = bits;
        _words = (Count + WordBits - 1) / WordBits;
        _buckets = (Bucket*)arena.AllocateZeroed((long)Count * sizeof(Bucket) + _words * sizeof(ulong));
        _occupied = (ulong*)(_buckets + Count);
    }

    public int Count => 1 << _bits;

    /// <summary>The bucket of a key prefix (<see cref="KeyOrder.PrefixOf"/>). Two shifts, because a shift by 64 has no effect.</summary>
    public int BucketOf(ulong prefix) => (int)(prefix >> 1 >> (WordBits - 1 - _bits));

    /// <summary>A pseudo-node that precedes the bucket's nodes. It has only a link at level 0, and no key.</summary>
    /// <remarks>Taking the field's address instead can emit a null check, which would read the bucket before it is prefetched.</remarks>
    public byte* AnchorOf(int bucket) => (byte*)(_buckets + bucket) + sizeof(nint);

    /// <summary>False only if no key with this prefix was added.</summary>
    public bool MayContain(ulong prefix) => (FilterBitsOf(prefix) & ~Volatile.Read(ref _buckets[BucketOf(prefix)].Filter)) == 0;

    /// <summary>Records a new row, and returns the number of rows in its bucket.</summary>
    public int Add(ulong prefix)
    {
        var index = BucketOf(prefix);
        var bucket = _buckets + index;
        if (bucket->Rows == 0)
            Volatile.Write(ref _occupied[index / WordBits], _occupied[index / WordBits] | (1UL << (index % WordBits)));
        Volatile.Write(ref bucket->Filter, bucket->Filter | FilterBitsOf(prefix));
        return ++bucket->Rows;
    }

    /// <summary>The first occupied bucket after the given one, or <see cref="None"/>.</summary>
    public int OccupiedAfter(int bucket)
    {
        if (++bucket == Count)
            return None;

        var word = bucket / WordBits;
        if (Volatile.Read(ref _occupied[word]) >> (bucket % WordBits) is not 0 and var bits)
            return bucket + BitOperations.TrailingZeroCount(bits);

        var distance = 1 + new ReadOnlySpan<ulong>(_occupied + word + 1, _words - word - 1).IndexOfAnyExcept(0UL);
        word += distance;
        return distance == 0 ? None : word * WordBits + BitOperations.TrailingZeroCount(Volatile.Read(ref _occupied[word]));
    }

    /// <summary>The last occupied bucket before the given one, or <see cref="None"/>.</summary>
    public int OccupiedBefore(int bucket)
    {
        if (--bucket < 0)
            return None;

        var word = bucket / WordBits;
        if (Volatile.Read(ref _occupied[word]) << (WordBits - 1 - bucket % WordBits) is not 0 and var bits)
            return bucket - BitOperations.LeadingZeroCount(bits);

        word = new ReadOnlySpan<ulong>(_occupied, word).LastIndexOfAnyExcept(0UL);
        return word < 0 ? None : word * WordBits + BitOperations.Log2(Volatile.Read(ref _occupied[word]));
    }

    /// <summary>The prefix is a hash, so its lowest bits can select two of the filter's 32 bits directly.</summary>
    private static uint FilterBitsOf(ulong prefix) => (1U << (int)(prefix & 31)) | (1U << (int)((prefix >> 5) & 31));

    [StructLayout(LayoutKind.Sequential)]
    private struct Bucket
    {
        /// <summary>The anchor's link, which must come first. Accessed only through <see cref="AnchorOf"/>.</summary>
        public nint First;

        public uint Filter;

        /// <summary>Used only by the writer.</summary>
        public int Rows;
    }
}
