namespace AkkaKv.Node;

/// <summary>The POSIX <c>lrand48</c> generator, so that a script that sets a seed gets the same numbers as in Redis.</summary>
internal sealed class Rand48
{
    private long _state;

    public Rand48(int seed) => Seed(seed);

    public void Seed(int seed) => _state = ((long)(uint)seed << 16) | 0x330E;

    /// <summary>At least 0 and less than 1.</summary>
    public double Next()
    {
        _state = ((_state * 0x5DEECE66D) + 0xB) & ((1L << 48) - 1);
        return (_state >> 17) % int.MaxValue / (double)int.MaxValue;
    }
}
