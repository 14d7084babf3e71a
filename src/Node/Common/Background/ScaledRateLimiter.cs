namespace AkkaKv.Node;

/// <summary>Raises a rate limit in proportion to a node's data, so that a pass over all of it takes a bounded time.</summary>
/// <param name="baseRate">The limit for up to <see cref="BaseDataBytes"/>.</param>
/// <param name="dataBytes">The size of the node's data. Called for every charge, so it must be cheap.</param>
internal sealed class ScaledRateLimiter(IRateLimiter baseRate, Func<long> dataBytes) : IRateLimiter
{
    public const long BaseDataBytes = 256L << 30;

    /// <inheritdoc/>
    public ValueTask SpendAsync(long bytes, CancellationToken cancellation)
    {
        var scale = Math.Max(1, (double)dataBytes() / BaseDataBytes);
        return baseRate.SpendAsync((long)Math.Ceiling(bytes / scale), cancellation);
    }
}
