namespace AkkaKv.Cli;

/// <summary>Lets a worker wait for the others, and notices those whose heartbeats have stopped. It compares no clocks.</summary>
/// <param name="timeout">How long a worker may be silent. At least five heartbeats are allowed for.</param>
/// <param name="time">The clock.</param>
internal sealed class WorkerWatch(TimeSpan timeout, TimeProvider time)
{
    private readonly Dictionary<int, (object? Heartbeat, long SeenAt)> _seen = [];
    private TimeSpan _pause = TimeSpan.FromMilliseconds(50);

    public TimeSpan Timeout { get; } = timeout > 5 * Worker.HeartbeatInterval ? timeout : 5 * Worker.HeartbeatInterval;

    /// <summary>True if a worker's heartbeat has been the same for the whole timeout.</summary>
    /// <param name="number">The worker.</param>
    /// <param name="heartbeat">A value that changes with each heartbeat; null if there is none.</param>
    public bool IsSilent(int number, object? heartbeat)
    {
        if (_seen.TryGetValue(number, out var last) && Equals(last.Heartbeat, heartbeat))
            return time.GetElapsedTime(last.SeenAt) >= Timeout;
        _seen[number] = (heartbeat, time.GetTimestamp());
        return false;
    }

    /// <summary>Waits before the next poll. The pauses grow, and are random so that workers do not keep colliding on a lock.</summary>
    public Task PauseAsync(CancellationToken cancellation)
    {
        if (_pause < Worker.HeartbeatInterval / 2) _pause *= 1.5;
        return Task.Delay(_pause * (0.5 + Random.Shared.NextDouble()), time, cancellation);
    }
}
