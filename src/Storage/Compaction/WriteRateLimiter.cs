using AkkaKv.Protocol;

namespace AkkaKv.Storage;

/// <summary>
/// A limit in bytes per second, with a burst of a tenth of a second. Returns the delay and leaves the waiting to the caller. Not
/// thread-safe.
/// </summary>
/// <param name="bytesPerSecond">The rate, or 0 for no limit.</param>
/// <param name="time">The clock.</param>
internal sealed class WriteRateLimiter(long bytesPerSecond, TimeProvider time)
{
    private readonly long _start = time.GetTimestamp();
    private readonly TokenBucket _bucket = new(int.CreateSaturating(bytesPerSecond / 10), 1000.0 / bytesPerSecond);
    private double _fullAt;

    /// <summary>Charges the bytes and returns how long to wait before continuing.</summary>
    public TimeSpan Take(long bytes)
    {
        if (bytesPerSecond == 0)
            return TimeSpan.Zero;

        var wait = _bucket.Reserve(ref _fullAt, time.GetElapsedTime(_start).TotalMilliseconds, bytes);
        return wait > TimeSpan.Zero ? wait : TimeSpan.Zero;
    }
}
