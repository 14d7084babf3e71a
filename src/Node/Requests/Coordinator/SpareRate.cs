namespace AkkaKv.Node;

/// <summary>Finds the rate at which a key with many siblings may copy bytes, and still leave its event loop mostly idle.</summary>
/// <remarks>
/// No fixed rate suits every machine. The loop's time also includes the writes that other nodes coordinate, so the owners of a key slow
/// down together. Not thread-safe.
/// </remarks>
/// <param name="busyTime">The total time for which the loop has worked.</param>
internal sealed class SpareRate(Func<TimeSpan> busyTime)
{
    public const double LowestBytesPerMillisecond = 4 * 1024;

    private const double HighestBytesPerMillisecond = 256 * 1024;
    private const double BusyLimit = 0.25;
    private const int IntervalMilliseconds = 50;

    /// <summary>A longer interval means that no key was paced, so its idle time proves nothing.</summary>
    private const int StaleMilliseconds = 1_000;

    private double _bytesPerMillisecond = LowestBytesPerMillisecond;
    private long _measuredAt = long.MinValue / 2;
    private TimeSpan _busyBefore;

    /// <summary>The time to leave after a request that copies this many bytes.</summary>
    public double MillisecondsFor(int bytes, long now)
    {
        if (now - _measuredAt >= IntervalMilliseconds) Adapt(now);
        return bytes / _bytesPerMillisecond;
    }

    private void Adapt(long now)
    {
        var elapsed = now - _measuredAt;
        var busy = busyTime();
        var factor = (busy - _busyBefore).TotalMilliseconds > BusyLimit * elapsed ? 0.7 : 1.1;
        _bytesPerMillisecond = elapsed >= StaleMilliseconds
            ? LowestBytesPerMillisecond
            : Math.Clamp(_bytesPerMillisecond * factor, LowestBytesPerMillisecond, HighestBytesPerMillisecond);
        _measuredAt = now;
        _busyBefore = busy;
    }
}
