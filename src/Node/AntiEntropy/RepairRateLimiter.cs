namespace AkkaKv.Node;

/// <summary>
/// A rate in bytes per second, shared by all that use it. Each caller waits until the bytes spent before are paid for. So no burst is longer than
/// one message, and after a pause the first caller does not wait.
/// </summary>
/// <param name="bytesPerSecond">From 1; <see cref="long.MaxValue"/> for no limit.</param>
/// <param name="time">The clock.</param>
internal sealed class RepairRateLimiter(long bytesPerSecond, TimeProvider time) : IRateLimiter
{
    private readonly Lock _gate = new();
    private readonly long _start = time.GetTimestamp();

    /// <summary>When all bytes that were spent are paid for.</summary>
    private TimeSpan _paid;

    /// <inheritdoc/>
    public ValueTask SpendAsync(long bytes, CancellationToken cancellation)
    {
        if (bytesPerSecond == long.MaxValue) return ValueTask.CompletedTask;
        TimeSpan wait;
        lock (_gate)
        {
            var now = time.GetElapsedTime(_start);
            if (_paid < now) _paid = now;
            _paid += TimeSpan.FromSeconds((double)bytes / bytesPerSecond);
            wait = _paid - now;
        }

        // Waits that are shorter than a timer's tick add up until they are long enough.
        return wait < TimeSpan.FromMilliseconds(10) ? ValueTask.CompletedTask : new ValueTask(Task.Delay(wait, time, cancellation));
    }
}
