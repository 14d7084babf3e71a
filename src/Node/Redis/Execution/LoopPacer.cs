namespace AkkaKv.Node;

/// <summary>Lets the event loop serve its sockets during a long sequence of commands.</summary>
internal sealed class LoopPacer(IClusterClient cluster)
{
    private long _yieldedAt = cluster.Time.GetTimestamp();

    public async ValueTask YieldIfDueAsync()
    {
        if (cluster.Time.GetElapsedTime(_yieldedAt, TimeSlice.ReadClock(cluster.Time)) < TimeSlice.Length) return;
        await cluster.DelayAsync(0).ConfigureAwait(false);
        _yieldedAt = cluster.Time.GetTimestamp();
    }
}
