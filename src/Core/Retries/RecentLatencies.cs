namespace AkkaKv.Protocol;

/// <summary>Percentiles of recent latencies. Not thread-safe.</summary>
internal sealed class RecentLatencies
{
    private const int Kept = 512;
    private const int CountedEvery = 64;

    private readonly long[] _latest = new long[Kept];
    private readonly long[] _sorted = new long[Kept];
    private long _count;

    /// <summary>Recomputed periodically; 0 until there are enough samples.</summary>
    public long Median { get; private set; }

    /// <inheritdoc cref="Median"/>
    public long P95 { get; private set; }

    /// <inheritdoc cref="Median"/>
    public long P99 { get; private set; }

    public bool HasEnoughSamples => _count >= CountedEvery;

    public void Clear() => _count = Median = P95 = P99 = 0;

    public void Add(long latency)
    {
        _latest[_count++ % Kept] = latency;
        if (_count % (_count < Kept ? CountedEvery : Kept / 2) != 0) return;

        var known = (int)Math.Min(_count, Kept);
        _latest.AsSpan(0, known).CopyTo(_sorted);
        _sorted.AsSpan(0, known).Sort();
        Median = _sorted[known / 2];
        P95 = _sorted[known * 19 / 20];
        P99 = _sorted[known * 99 / 100];
    }
}
