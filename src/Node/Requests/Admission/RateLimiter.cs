using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Applies a user's <see cref="RateLimit"/> on one node, with a burst of one second. Thread-safe.</summary>
/// <remarks>
/// A request is admitted unless the user is in debt, and may then overdraw. A request above the limit can therefore still succeed, and the
/// size of a response need not be known in advance. Times are monotonic milliseconds.
/// </remarks>
internal sealed class RateLimiter(RateLimit limit)
{
    private readonly Lock _gate = new();
    private readonly TokenBucket _requests = BucketOf(limit.RequestsPerSecond);
    private readonly TokenBucket _bytes = BucketOf(limit.BytesPerSecond);
    private double _requestsFullAt;
    private double _bytesFullAt;

    public RateLimit Limit => limit;

    /// <summary>Charges a request and returns null, or rejects it without a charge.</summary>
    public RateLimited? TryTake(int requests, long bytes, long now)
    {
        lock (_gate)
        {
            var debt = Charge(0, 0, now);
            if (debt > 0) return new RateLimited(TimeSpan.FromMilliseconds(debt));
            Charge(requests, bytes, now);
            return null;
        }
    }

    /// <summary>Charges in any case, and returns the time at which the earlier charges are paid off.</summary>
    public long Reserve(int requests, long bytes, long now)
    {
        lock (_gate)
        {
            var debt = Charge(0, 0, now);
            Charge(requests, bytes, now);
            return now + Math.Max(0, debt);
        }
    }

    private static TokenBucket BucketOf(long perSecond) =>
        perSecond == 0 ? default : new TokenBucket(int.CreateSaturating(perSecond), 1000.0 / perSecond);

    /// <summary>Returns the time until the debt is paid off, which is not positive if there is none.</summary>
    private long Charge(int requests, long bytes, long now) => (long)Math.Max(
        _requests.Reserve(ref _requestsFullAt, now, requests).TotalMilliseconds,
        _bytes.Reserve(ref _bytesFullAt, now, bytes).TotalMilliseconds);
}
