using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// A shared rate limit in bytes per second. Each caller waits until all bytes spent so far are within the rate. Idle time earns no credit,
/// so bursts are limited to one message.
/// </summary>
/// <param name="bytesPerSecond">At least 1; <see cref="long.MaxValue"/> for no limit.</param>
/// <param name="time">The clock.</param>
internal sealed class ByteRateLimiter(long bytesPerSecond, TimeProvider time) : IRateLimiter
{
    private readonly Lock _gate = new();
    private readonly long _start = time.GetTimestamp();
    private readonly TokenBucket _bucket = new(Burst: 0, 1000.0 / bytesPerSecond);
    private double _fullAt;

    /// <inheritdoc/>
    public ValueTask SpendAsync(long bytes, CancellationToken cancellation)
    {
        if (bytesPerSecond == long.MaxValue) return ValueTask.CompletedTask;
        TimeSpan wait;
        lock (_gate) wait = _bucket.Reserve(ref _fullAt, time.GetElapsedTime(_start).TotalMilliseconds, bytes);
        // Waits shorter than the timer resolution accumulate until they are long enough.
        return wait < TimeSpan.FromMilliseconds(10) ? ValueTask.CompletedTask : new ValueTask(Task.Delay(wait, time, cancellation));
    }
}
