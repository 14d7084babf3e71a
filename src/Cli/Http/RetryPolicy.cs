using AkkaKv.Protocol;

namespace AkkaKv.Cli;

/// <summary>
/// Exponential backoff with jitter. While servers refuse connections, the first pass over the servers has no delay. After that, the delay
/// doubles with each attempt up to a limit, and half of it is random so that clients do not retry in lockstep. A server's Retry-After is
/// honored up to a cap.
/// </summary>
internal sealed record RetryPolicy(long FirstMilliseconds, long LimitMilliseconds, long RetryAfterCapMilliseconds)
{
    public static RetryPolicy Default { get; } = new(50, 1000, 2000);

    /// <param name="failures">The number of failed attempts, at least 1.</param>
    /// <param name="servers">The number of servers.</param>
    /// <param name="wasRefused">True if the last attempt's connection was refused.</param>
    /// <param name="retryAfter">The delay that the server requested.</param>
    /// <param name="random">A random number from 0 to 1.</param>
    public TimeSpan PauseAfter(int failures, int servers, bool wasRefused, TimeSpan? retryAfter, double random)
    {
        if (wasRefused && failures < servers)
            return TimeSpan.Zero;
        var requested = Math.Min((long)retryAfter.GetValueOrDefault().TotalMilliseconds, RetryAfterCapMilliseconds);
        var backoff = new Backoff(FirstMilliseconds, LimitMilliseconds);
        if (requested > backoff.Milliseconds(failures - 1))
            backoff = new Backoff(requested, requested);
        return TimeSpan.FromMilliseconds(backoff.Milliseconds(failures - 1, random));
    }
}
