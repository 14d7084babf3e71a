using System.Numerics;

namespace AkkaKv.Storage;

/// <summary>
/// A HyperLogLog sketch (Flajolet et al., 2007) of a set of keys, with a standard error of 2.3 %. The union of several tables' sketches
/// estimates how many keys they share, and therefore how much a compaction would free. Its registers are part of the table format.
/// </summary>
internal sealed class KeySketch
{
    public const int Bytes = 1 << IndexBits;

    private const int IndexBits = 11;
    private const int MaximumRank = 64 - IndexBits + 1;

    private static readonly double[] InversePowers = [.. Enumerable.Range(0, 256).Select(rank => Math.ScaleB(1, -rank))];

    private readonly byte[] _registers;

    public KeySketch() => _registers = new byte[Bytes];

    /// <exception cref="InvalidDataException">The length is wrong.</exception>
    public KeySketch(ReadOnlySpan<byte> registers) =>
        _registers = registers.Length == Bytes
            ? registers.ToArray()
            : throw new InvalidDataException("the key sketch has the wrong length");

    public ReadOnlySpan<byte> Registers => _registers;

    /// <summary>Adds a key by its <see cref="BloomFilter.Hash"/>.</summary>
    public void Add(ulong hash)
    {
        var rank = (byte)Math.Min(BitOperations.LeadingZeroCount(hash << IndexBits) + 1, MaximumRank);
        ref var register = ref _registers[hash >> (64 - IndexBits)];
        register = Math.Max(register, rank);
    }

    public void UnionWith(KeySketch other)
    {
        for (var i = 0; i < Bytes; i += Vector<byte>.Count)
            Vector.Max(new Vector<byte>(_registers, i), new Vector<byte>(other._registers, i)).CopyTo(_registers, i);
    }

    /// <summary>
    /// Estimates the number of distinct keys. The correction for empty registers is from Ertl, "New cardinality estimation algorithms for
    /// HyperLogLog sketches" (2017). It keeps the estimate continuous, which matters because callers subtract estimates.
    /// </summary>
    public double Count()
    {
        var empty = Registers.Count((byte)0);
        if (empty == Bytes)
            return 0;

        var sum = 0.0;
        foreach (var rank in _registers)
            sum += InversePowers[rank];
        return (double)Bytes * Bytes / (2 * Math.Log(2)) / (sum - empty + Bytes * Sigma((double)empty / Bytes));
    }

    private static double Sigma(double x)
    {
        var sum = x;
        for (var weight = 1.0; x > 1e-18; weight *= 2)
            sum += (x *= x) * weight;
        return sum;
    }
}
