namespace AkkaKv.Node;

/// <summary>Counts of completed requests.</summary>
/// <param name="Requests">Each key of a multi-key request counts as one.</param>
/// <param name="Bytes">The keys and values of requests and responses.</param>
/// <param name="Errors">The requests that failed.</param>
/// <param name="Throttled">The requests that fair admission or a rate limit has delayed or rejected.</param>
/// <param name="Microseconds">The total duration of the requests, after their admission.</param>
internal readonly record struct Usage(long Requests, long Bytes, long Errors, long Throttled, long Microseconds = 0)
{
    public static Usage operator +(Usage left, Usage right) => new(
        left.Requests + right.Requests, left.Bytes + right.Bytes, left.Errors + right.Errors, left.Throttled + right.Throttled,
        left.Microseconds + right.Microseconds);
}

/// <summary>Accumulates <see cref="Usage"/>. Thread-safe.</summary>
internal sealed class UsageCounter
{
    private long _requests;
    private long _bytes;
    private long _errors;
    private long _throttled;
    private long _microseconds;

    public Usage Total => new(_requests, _bytes, _errors, _throttled, _microseconds);

    public void Add(in Usage usage)
    {
        Interlocked.Add(ref _requests, usage.Requests);
        Interlocked.Add(ref _bytes, usage.Bytes);
        Interlocked.Add(ref _microseconds, usage.Microseconds);
        if (usage.Errors > 0) Interlocked.Add(ref _errors, usage.Errors);
        if (usage.Throttled > 0) Interlocked.Add(ref _throttled, usage.Throttled);
    }
}

/// <summary>Derives rates from periodic samples of a total. They cover the time since the last sample but one. Not thread-safe.</summary>
/// <param name="startedAt">When the total was zero, in monotonic milliseconds.</param>
internal sealed class UsageRates(long startedAt)
{
    private (Usage Total, long At) _older = (default, startedAt);
    private (Usage Total, long At) _newer = (default, startedAt);

    public bool HasChanged(Usage total) => total != _older.Total;

    public void Sample(Usage total, long now)
    {
        _older = _newer;
        _newer = (total, now);
    }

    public UsageInfo Of(Usage total, long now)
    {
        // The first request of a connection would otherwise look like a flood.
        var seconds = Math.Max(1, (now - _older.At) / 1000.0);
        return new UsageInfo
        {
            Requests = Math.Round((total.Requests - _older.Total.Requests) / seconds, 1),
            Bytes = Math.Round((total.Bytes - _older.Total.Bytes) / seconds, 1),
            Errors = Math.Round((total.Errors - _older.Total.Errors) / seconds, 1),
            Throttled = Math.Round((total.Throttled - _older.Total.Throttled) / seconds, 1),
            InFlight = Math.Round((total.Microseconds - _older.Total.Microseconds) / 1e6 / seconds, 3),
        };
    }
}
