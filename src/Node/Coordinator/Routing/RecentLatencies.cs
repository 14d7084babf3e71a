namespace AkkaKv.Node;

/// <summary>The 95th percentile of the latest requests' durations. One thread at a time.</summary>
internal sealed class RecentLatencies
{
    private const int Kept = 512;
    private const int CountedEvery = 64;

    private readonly long[] _latest = new long[Kept];
    private readonly long[] _sorted = new long[Kept];
    private long _count;

    /// <summary>The percentile, in the unit of what was added; 0 until there are enough. Computed anew only now and then.</summary>
    public long P95 { get; private set; }

    /// <summary>Adds a duration; only the latest few hundred are kept.</summary>
    public void Add(long latency)
    {
        _latest[_count++ % Kept] = latency;
        if (_count % CountedEvery != 0) return;

        var known = (int)Math.Min(_count, Kept);
        _latest.AsSpan(0, known).CopyTo(_sorted);
        _sorted.AsSpan(0, known).Sort();
        P95 = _sorted[(known * 19 / 20)];
    }
}
