using System.Numerics;

namespace AkkaKv.Storage;

/// <summary>The keys that share their leading bits. Any two shards are either disjoint or nested, so they form a binary tree.</summary>
/// <param name="First">The lowest key prefix (<see cref="KeyOrder.PrefixOf"/>).</param>
/// <param name="Bits">The number of shared bits: 0 for the root.</param>
internal readonly record struct Shard(ulong First, int Bits)
{
    /// <summary>Enough for any number of hashed keys. Keys that agree in more bits are not hashed, and are cut by size alone.</summary>
    public const int MaximumBits = 32;

    public PrefixRange Range => new(First, First | (ulong.MaxValue >> Bits));

    public Shard Lower => new(First, Bits + 1);

    public Shard Upper => new(First | (1UL << (63 - Bits)), Bits + 1);

    /// <summary>The depth of the smallest shard that contains a range.</summary>
    public static int BitsOf(PrefixRange range) => Math.Min(BitOperations.LeadingZeroCount(range.First ^ range.Last), MaximumBits);

    /// <summary>The shard at a depth that contains a key.</summary>
    public static Shard Of(ReadOnlySpan<byte> key, int bits) => new(KeyOrder.PrefixOf(key) & ~(ulong.MaxValue >> bits), bits);
}
