namespace AkkaKv.Node;

/// <summary>
/// A token bucket whose whole state is one number: the time at which it is full again. The caller keeps that number, and 0 is a full
/// bucket.
/// </summary>
/// <param name="Burst">The bucket's capacity.</param>
/// <param name="IntervalMilliseconds">The time in which it regains one token.</param>
internal readonly record struct RateLimit(int Burst, long IntervalMilliseconds)
{
    public bool HasToken(long fullAt, long now) => fullAt - now <= (Burst - 1) * IntervalMilliseconds;

    public bool TryTake(ref long fullAt, long now)
    {
        if (!HasToken(fullAt, now)) return false;
        fullAt = Math.Max(fullAt, now) + IntervalMilliseconds;
        return true;
    }

    public void Refund(ref long fullAt) => fullAt -= IntervalMilliseconds;
}
