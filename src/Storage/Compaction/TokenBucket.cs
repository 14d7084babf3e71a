namespace AkkaKv.Storage;

/// <summary>
/// A token bucket for bytes per second, with a burst of a tenth of a second. Returns the delay and leaves the waiting to the caller. Not
/// thread-safe.
/// </summary>
/// <param name="bytesPerSecond">The rate, or 0 for no limit.</param>
/// <param name="time">The clock.</param>
internal sealed class TokenBucket(long bytesPerSecond, TimeProvider time)
{
    private const double BurstSeconds = 0.1;

    private long _since = time.GetTimestamp();

    /// <summary>The outstanding delay as of <see cref="_since"/>. A negative value is unused burst capacity.</summary>
    private double _owedSeconds = -BurstSeconds;

    /// <summary>Charges the bytes and returns how long to wait before continuing.</summary>
    public TimeSpan Take(long bytes)
    {
        if (bytesPerSecond == 0)
            return TimeSpan.Zero;

        var now = time.GetTimestamp();
        var left = Math.Max(-BurstSeconds, _owedSeconds - time.GetElapsedTime(_since, now).TotalSeconds);
        _owedSeconds = left + (double)bytes / bytesPerSecond;
        _since = now;
        return _owedSeconds <= 0 ? TimeSpan.Zero : TimeSpan.FromSeconds(_owedSeconds);
    }
}
