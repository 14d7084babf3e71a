using System.IO.Hashing;
using System.Runtime.InteropServices;

namespace AkkaKv.Node;

/// <summary>Computes the hashes of Merkle tree nodes. The CLI shares this file. Pure.</summary>
internal static class MerkleHash
{
    public const int FanOut = 4;

    /// <summary>Computes a tree node's hash from its leaves, which are overwritten. Their number must be a power of four.</summary>
    public static ulong Fold(Span<ulong> hashes)
    {
        for (; hashes.Length > 1; hashes = hashes[..(hashes.Length / FanOut)])
        {
            for (var parent = 0; parent < hashes.Length / FanOut; parent++)
                hashes[parent] = Combine(hashes.Slice(parent * FanOut, FanOut));
        }

        return hashes[0];
    }

    public static ulong Combine(Span<ulong> children)
    {
        if (!children.ContainsAnyExcept(0UL)) return 0;
        if (!BitConverter.IsLittleEndian)
        {
            foreach (ref var child in children) child = System.Buffers.Binary.BinaryPrimitives.ReverseEndianness(child);
        }

        return XxHash3.HashToUInt64(MemoryMarshal.AsBytes(children));
    }
}
