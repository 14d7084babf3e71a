namespace AkkaKv.Protocol;

/// <summary>Keeps a client's retries from multiplying the load on an overloaded cluster. Thread-safe.</summary>
/// <remarks>After a burst, it allows ten retries per second, and one more for every ten successful requests.</remarks>
internal sealed class RetryBudget
{
    public const int Burst = 1_000;

    private const double RetriesPerSuccess = 0.1;

    private static readonly TokenBucket Bucket = new(Burst, IntervalMilliseconds: 100);

    private readonly object _gate = new();
    private double _fullAt;
    private double _takenAt;

    /// <param name="now">Monotonic milliseconds.</param>
    public bool TryTake(long now)
    {
        lock (_gate)
        {
            _takenAt = now;
            return Bucket.TryTake(ref _fullAt, now);
        }
    }

    public void OnSucceeded()
    {
        // The budget is usually full, and then a success takes no lock.
        if (Volatile.Read(ref _fullAt) <= Volatile.Read(ref _takenAt)) return;
        lock (_gate) Bucket.Refund(ref _fullAt, RetriesPerSuccess);
    }
}
