namespace AkkaKv.Cli;

/// <summary>
/// Exponential backoff with jitter. While servers refuse connections, the first pass over the servers has no delay. After that, the delay
/// doubles with each attempt up to a limit, and half of it is random so that clients do not retry in lockstep. A server's Retry-After is
/// honored up to a cap.
/// </summary>
internal sealed record RetryPolicy
{
    public TimeSpan FirstPause { get; init; } = TimeSpan.FromMilliseconds(50);

    public TimeSpan PauseLimit { get; init; } = TimeSpan.FromSeconds(1);

    public TimeSpan RetryAfterCap { get; init; } = TimeSpan.FromSeconds(2);

    public static RetryPolicy Default { get; } = new();

    /// <param name="failures">The number of failed attempts, at least 1.</param>
    /// <param name="servers">The number of servers.</param>
    /// <param name="wasRefused">True if the last attempt's connection was refused.</param>
    /// <param name="retryAfter">The delay that the server requested.</param>
    /// <param name="random">A random number from 0 to 1.</param>
    public TimeSpan PauseAfter(int failures, int servers, bool wasRefused, TimeSpan? retryAfter, double random)
    {
        if (wasRefused && failures < servers)
            return TimeSpan.Zero;
        var doublings = Math.Min(failures - 1, 20);
        var pause = Min(FirstPause * (1L << doublings), PauseLimit);
        if (retryAfter is { } asked)
            pause = Max(pause, Min(asked, RetryAfterCap));
        return pause * (0.5 + (random / 2));
    }

    private static TimeSpan Min(TimeSpan left, TimeSpan right) => left < right ? left : right;

    private static TimeSpan Max(TimeSpan left, TimeSpan right) => left > right ? left : right;
}
