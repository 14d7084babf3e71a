namespace AkkaKv.Node;

/// <summary>Lets the event loop serve its sockets during a long sequence of commands.</summary>
internal sealed class LoopPacer
{
    private readonly IClusterClient _cluster;
    private readonly long _startedAt;
    private long _yieldedAt;

    public LoopPacer(IClusterClient cluster)
    {
        _cluster = cluster;
        _startedAt = TimeSlice.ReadClock(cluster.Time);
        _yieldedAt = _startedAt;
    }

    /// <summary>The time since the sequence began.</summary>
    public TimeSpan ReadElapsed() => ReadTimeSince(_startedAt);

    public async ValueTask YieldIfDueAsync()
    {
        if (ReadTimeSince(_yieldedAt) < TimeSlice.Length) return;
        await _cluster.DelayAsync(0).ConfigureAwait(false);
        _yieldedAt = _cluster.Time.GetTimestamp();
    }

    private TimeSpan ReadTimeSince(long timestamp) => _cluster.Time.GetElapsedTime(timestamp, TimeSlice.ReadClock(_cluster.Time));
}
