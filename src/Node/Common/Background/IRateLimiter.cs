namespace AkkaKv.Node;

/// <summary>A fixed limit on the bytes that background work sends, receives or reads.</summary>
internal interface IRateLimiter
{
    /// <summary>Charges bytes against the rate limit, and completes when the caller may proceed.</summary>
    ValueTask SpendAsync(long bytes, CancellationToken cancellation);
}
