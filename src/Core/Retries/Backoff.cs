namespace AkkaKv.Protocol;

/// <summary>A delay that doubles with each retry, up to a limit. The caller counts the retries and supplies the randomness.</summary>
internal readonly record struct Backoff(long FirstMilliseconds, long LimitMilliseconds, double Jitter = 0.5)
{
    /// <summary>The delay after the given number of earlier retries, without jitter.</summary>
    public long Milliseconds(int retries) => (long)Math.Min(Math.ScaleB(FirstMilliseconds, Math.Max(retries, 0)), LimitMilliseconds);

    /// <summary>The delay, of which the fraction <see cref="Jitter"/> is scaled by a random number from 0 to 1.</summary>
    public long Milliseconds(int retries, double random) => (long)(Milliseconds(retries) * (1 - Jitter + (Jitter * random)));
}
