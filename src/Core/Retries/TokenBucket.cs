namespace AkkaKv.Protocol;

/// <summary>
/// A token bucket whose whole state is one number: the time at which it is full again, in monotonic milliseconds. The caller keeps that
/// number, and 0 is a full bucket.
/// </summary>
/// <param name="Burst">The bucket's capacity.</param>
/// <param name="IntervalMilliseconds">The time in which it regains one token.</param>
internal readonly record struct TokenBucket(int Burst, double IntervalMilliseconds)
{
    public bool TryTake(ref double fullAt, double now)
    {
        if (fullAt - now > (Burst - 1) * IntervalMilliseconds) return false;
        Reserve(ref fullAt, now, 1);
        return true;
    }

    /// <summary>Takes tokens even if there are too few. Returns the time until they are available, which may be negative.</summary>
    public TimeSpan Reserve(ref double fullAt, double now, long tokens)
    {
        fullAt = Math.Max(fullAt, now) + (tokens * IntervalMilliseconds);
        return TimeSpan.FromMilliseconds(fullAt - now - (Burst * IntervalMilliseconds));
    }

    public void Refund(ref double fullAt, double tokens = 1) => fullAt -= tokens * IntervalMilliseconds;
}
