namespace AkkaKv.Protocol;

/// <summary>
/// Limits retries of overload rejections to one per ten successful requests, plus a few per second. Once the budget is spent, the caller
/// gets the rejection immediately. Without it, retries would multiply the load on an overloaded cluster.
/// </summary>
/// <remarks>Unused retries accumulate up to <see cref="Limit"/>, so callers do not notice a brief overload.</remarks>
internal sealed class RetryBudget
{
    /// <summary>The maximum and initial size of the budget.</summary>
    public const int Limit = 1_000;

    /// <summary>Retries earned by each request that succeeds.</summary>
    public const double PerSuccess = 0.1;

    /// <summary>Retries earned per second, even if no request succeeds.</summary>
    public const double PerSecond = 10;

    private double _left = Limit;
    private long _filledAt;

    /// <summary>Adds the retries that a successful request earns.</summary>
    public void Earn() => _left = Math.Min(Limit, _left + PerSuccess);

    /// <summary>Takes a retry; false if the budget is spent.</summary>
    /// <param name="now">Monotonic milliseconds.</param>
    public bool TrySpend(long now)
    {
        _left = Math.Min(Limit, _left + (PerSecond * (now - _filledAt) / 1000));
        _filledAt = now;
        if (_left < 1) return false;
        _left--;
        return true;
    }
}
