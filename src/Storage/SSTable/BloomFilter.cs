using System.IO.Hashing;

namespace AkkaKv.Storage;

/// <summary>
/// A blocked Bloom filter (Putze, Sanders and Singler, 2007). All bits for a key are in one 64-byte cache line, so a lookup causes one
/// cache miss. The high bits of the key's XxHash3 select the line. A remix of the hash is split into up to seven 9-bit probes, each
/// selecting one of the line's 512 bits.
/// </summary>
internal static class BloomFilter
{
    private const int LineBytes = 64;
    private const int ProbeBits = 9;
    private const int MaxProbes = 64 / ProbeBits;

    public static ulong Hash(ReadOnlySpan<byte> key) => XxHash3.HashToUInt64(key);

    /// <summary>The approximate share of absent keys that a filter reports. Blocking costs about a third of a bit per key.</summary>
    public static double FalsePositiveRate(double bitsPerKey) => Math.Pow(0.6185, bitsPerKey - 0.33);

    /// <summary>The filter's bytes: its lines, then one byte with the number of probes.</summary>
    public static byte[] Build(ReadOnlySpan<ulong> hashes, int bitsPerKey)
    {
        // A probe count of ln 2 times the bits per key sets half of the bits, which is optimal for a standard filter.
        var probes = Math.Clamp((int)Math.Round(bitsPerKey * 0.69), 1, MaxProbes);
        var lines = Math.Max(1, (hashes.Length * (long)bitsPerKey + LineBytes * 8 - 1) / (LineBytes * 8));
        var filter = new byte[lines * LineBytes + 1];
        filter[^1] = (byte)probes;

        foreach (var hash in hashes)
        {
            var line = Line(filter, hash);
            var bits = Mix(hash);
            for (var probe = 0; probe < probes; probe++, bits >>= ProbeBits)
                filter[line + (int)((bits >> 3) & (LineBytes - 1))] |= (byte)(1 << (int)(bits & 7));
        }

        return filter;
    }

    /// <summary>Returns the filter in a block.</summary>
    /// <exception cref="CorruptionException">The block does not consist of whole lines and a probe count.</exception>
    public static ReadOnlyMemory<byte> In(Block block) => block.Span.Length > LineBytes && block.Span.Length % LineBytes == 1
        ? block.Content
        : throw block.Malformed("the Bloom filter has an invalid length");

    /// <summary>False only if no key with this hash was added.</summary>
    public static bool MayContain(ReadOnlySpan<byte> filter, ulong hash) => MayContain(filter, ProbesOf(filter), hash);

    /// <summary>For a caller that remembers <see cref="ProbesOf"/>, which saves a cache miss.</summary>
    public static bool MayContain(ReadOnlySpan<byte> filter, int probes, ulong hash)
    {
        var line = filter.Slice(Line(filter, hash), LineBytes);
        var bits = Mix(hash);
        for (var probe = probes; probe > 0; probe--, bits >>= ProbeBits)
        {
            if ((line[(int)((bits >> 3) & (LineBytes - 1))] & (1 << (int)(bits & 7))) == 0)
                return false;
        }

        return true;
    }

    public static int ProbesOf(ReadOnlySpan<byte> filter) => filter[^1];

    private static int Line(ReadOnlySpan<byte> filter, ulong hash) =>
        (int)Math.BigMul(hash, (ulong)(filter.Length / LineBytes), out _) * LineBytes;

    private static ulong Mix(ulong hash)
    {
        var mixed = hash * 0x9E37_79B9_7F4A_7C15;
        return mixed ^ (mixed >> 32);
    }
}
