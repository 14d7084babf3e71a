namespace AkkaKv.Node;

/// <summary>Lets the event loop serve its sockets during a long sequence of commands.</summary>
internal sealed class LoopPacer
{
    private readonly IClusterClient _cluster;
    private readonly long _startedAt;
    private long _yieldedAt;
    private long _now;

    public LoopPacer(IClusterClient cluster)
    {
        _cluster = cluster;
        _startedAt = TimeSlice.ReadClock(cluster.Time);
        _yieldedAt = _startedAt;
        _now = _startedAt;
    }

    /// <summary>The time from the start of the sequence until the last call of <see cref="YieldIfDueAsync"/>.</summary>
    public TimeSpan Elapsed => _cluster.Time.GetElapsedTime(_startedAt, _now);

    public ValueTask YieldIfDueAsync()
    {
        _now = TimeSlice.ReadClock(_cluster.Time);
        return _cluster.Time.GetElapsedTime(_yieldedAt, _now) < TimeSlice.Length || BodyThread.IsCurrent ? default : YieldAsync();
    }

    private async ValueTask YieldAsync()
    {
        await _cluster.DelayAsync(0).ConfigureAwait(false);
        _yieldedAt = _cluster.Time.GetTimestamp();
    }
}
