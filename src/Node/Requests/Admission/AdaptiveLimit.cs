namespace AkkaKv.Node;

/// <summary>A concurrency limit that adapts to latency. Thread-safe.</summary>
/// <remarks>
/// If even the fastest item in an interval was slow, there is a standing queue rather than a burst (Nichols and Jacobson, "Controlling
/// Queue Delay", 2012). The limit then drops by a fifth; otherwise it rises by an eighth.
/// </remarks>
internal sealed class AdaptiveLimit
{
    private const long IntervalMilliseconds = 100;

    private readonly long _minimum;
    private readonly long _maximum;
    private readonly double _slowMilliseconds;
    private readonly TimeProvider _time;
    private readonly Lock _lock = new();
    private long _limit;
    private long _intervalEnd = long.MinValue;
    private long _fastest = long.MaxValue;

    /// <summary>Starts at the maximum.</summary>
    /// <param name="minimum">The lowest limit, unless <paramref name="maximum"/> is lower.</param>
    /// <param name="maximum">The highest limit.</param>
    /// <param name="slow">The latency above which the fastest item of an interval indicates a queue.</param>
    /// <param name="time">The monotonic clock.</param>
    public AdaptiveLimit(long minimum, long maximum, TimeSpan slow, TimeProvider time)
    {
        (_minimum, _maximum, _slowMilliseconds, _time) = (Math.Min(minimum, maximum), maximum, slow.TotalMilliseconds, time);
        _limit = maximum;
    }

    public long Limit => Volatile.Read(ref _limit);

    /// <summary>Records an item's latency. Sampling is sufficient.</summary>
    /// <param name="milliseconds">The time since the item was admitted.</param>
    /// <param name="inFlight">The items in flight. A decrease starts from this number, because a higher limit has no effect.</param>
    public void RecordLatency(long milliseconds, long inFlight)
    {
        // Every event loop calls this for every request. Most samples change nothing, and need no lock.
        var now = Monotonic.Milliseconds(_time);
        if (now < Volatile.Read(ref _intervalEnd) && milliseconds >= Volatile.Read(ref _fastest)) return;
        lock (_lock)
        {
            if (now >= _intervalEnd)
            {
                if (_fastest != long.MaxValue) Adjust(inFlight);
                _fastest = long.MaxValue;
                _intervalEnd = now + IntervalMilliseconds;
            }

            _fastest = Math.Min(_fastest, milliseconds);
        }
    }

    private void Adjust(long inFlight)
    {
        var next = _fastest > _slowMilliseconds ? Math.Min(_limit, inFlight) * 4 / 5 : _limit + (_limit / 8) + 1;
        Volatile.Write(ref _limit, Math.Clamp(next, _minimum, _maximum));
    }
}
