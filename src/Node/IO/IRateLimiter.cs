namespace AkkaKv.Node;

/// <summary>Limits the rate at which exchanges send, receive or read bytes.</summary>
internal interface IRateLimiter
{
    /// <summary>Counts bytes against the rate, and completes when the caller may go on.</summary>
    ValueTask SpendAsync(long bytes, CancellationToken cancellation);
}
