namespace AkkaKv.Node;

/// <summary>Limits the rate at which exchanges send, receive or read bytes.</summary>
internal interface IRateLimiter
{
    /// <summary>Charges bytes against the rate limit, and completes when the caller may proceed.</summary>
    ValueTask SpendAsync(long bytes, CancellationToken cancellation);
}
