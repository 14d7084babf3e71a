using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics.X86;

namespace AkkaKv.Storage;

/// <summary>The memory layout and ordering of a <see cref="SkipList"/> node.</summary>
/// <remarks>
/// A node's address is the address of its tag, so its links can be found without knowing its height.
/// <code>
/// next[height-1] ... next[1] next[0] | tag: sequence &lt;&lt; 8, kind | key length | value length | key | value
/// </code>
/// </remarks>
internal static unsafe class SkipListNode
{
    public const int HeaderBytes = 16;

    private const int CacheLineBytes = 64;

    /// <summary>The current successor at level 0, or null.</summary>
    public static byte* Next(byte* node) => Next(node, 0);

    public static ReadOnlySpan<byte> Key(byte* node) => new(node + HeaderBytes, *(int*)(node + 8));

    public static ReadOnlySpan<byte> Value(byte* node) => new(node + HeaderBytes + *(int*)(node + 8), *(int*)(node + 12));

    public static ulong Sequence(byte* node) => *(ulong*)node >> 8;

    public static RowKind Kind(byte* node) => (RowKind)(byte)*(ulong*)node;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static byte* Next(byte* node, int level) => (byte*)Volatile.Read(ref *NextPointer(node, level));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static nint* NextPointer(byte* node, int level) => (nint*)node - 1 - level;

    /// <summary>True for the sentinel at the start of a list. It has an empty key, which no row can have.</summary>
    public static bool IsHead(byte* node) => node != null && *(int*)(node + 8) == 0;

    public static bool IsBefore(byte* node, ReadOnlySpan<byte> key, ulong sequence)
    {
        var order = CompareKey(node, key);
        return order < 0 || (order == 0 && Sequence(node) > sequence);
    }

    /// <summary>Prefetches the link at level 0.</summary>
    public static void PrefetchLink(byte* node)
    {
        if (Sse.IsSupported)
            Sse.Prefetch0(node - sizeof(nint));
    }

    /// <summary>Prefetches what a search reads: the lowest links, the header and the start of the key.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Prefetch(byte* node)
    {
        if (Sse.IsSupported && node != null)
        {
            Sse.Prefetch0(node - sizeof(nint));
            Sse.Prefetch0(node + HeaderBytes + sizeof(ulong));
        }
    }

    /// <summary>Prefetches a small row completely, and the start of a larger one.</summary>
    public static void PrefetchRow(byte* node)
    {
        for (var offset = 0; Sse.IsSupported && node != null && offset < 4 * CacheLineBytes; offset += CacheLineBytes)
            Sse.Prefetch0(node - sizeof(nint) + offset);
    }

    /// <summary>Converts eight bytes to an integer with the same sort order.</summary>
    private static ulong Ordered(ulong word) => BitConverter.IsLittleEndian ? BinaryPrimitives.ReverseEndianness(word) : word;

    /// <summary>Compares word by word, because most keys are a few words long and a library call would cost more.</summary>
    private static int CompareKey(byte* node, ReadOnlySpan<byte> key)
    {
        var length = *(int*)(node + 8);
        var common = Math.Min(length, key.Length);
        var at = 0;
        for (; at + sizeof(ulong) <= common; at += sizeof(ulong))
        {
            var (left, right) = (*(ulong*)(node + HeaderBytes + at), MemoryMarshal.Read<ulong>(key[at..]));
            if (left != right)
                return Ordered(left) < Ordered(right) ? -1 : 1;
        }

        return new ReadOnlySpan<byte>(node + HeaderBytes + at, length - at).SequenceCompareTo(key[at..]);
    }
}
