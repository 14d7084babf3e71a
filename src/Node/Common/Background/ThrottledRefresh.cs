namespace AkkaKv.Node;

/// <summary>Refreshes a cached value on demand, at most once in an interval. Thread-safe.</summary>
/// <param name="time">The monotonic clock.</param>
/// <param name="interval">The minimum time between the starts of two refreshes.</param>
internal sealed class ThrottledRefresh(TimeProvider time, TimeSpan interval)
{
    private readonly Lock _gate = new();
    private Task _refresh = Task.CompletedTask;
    private long _nextAt = long.MinValue;

    /// <summary>Starts a refresh on the thread pool, unless one began recently. If one is in flight, waits for that one.</summary>
    public Task RunAsync(Func<Task> refresh)
    {
        lock (_gate)
        {
            if (!_refresh.IsCompleted) return _refresh;
            var now = Monotonic.Milliseconds(time);
            if (now < _nextAt) return Task.CompletedTask;
            _nextAt = now + (long)interval.TotalMilliseconds;
            return _refresh = Task.Run(refresh);
        }
    }
}
