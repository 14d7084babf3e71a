namespace AkkaKv;

/// <summary>Configures an <see cref="AkkaKvFeedProcessor{T}"/>. Immutable.</summary>
public sealed class AkkaKvFeedOptions
{
    /// <summary>
    /// True if a new consumer skips the existing keys. It receives every write that begins after its host has started, or after
    /// <see cref="AkkaKvFeedProcessor{T}.InitializeAsync"/>. It has no effect once the consumer has started.
    /// </summary>
    public bool StartsFromNow { get; init; }

    /// <summary>
    /// The number of token ranges, from 1 to 256, and so the number of batches that can be handled at once. A consumer cannot change it
    /// later.
    /// </summary>
    public int Ranges { get; init; } = 8;

    /// <summary>
    /// How long the ranges of a worker that has died wait for another one, from 1 second to 1 hour. A call of the handler that takes longer
    /// is logged.
    /// </summary>
    public TimeSpan LeaseDuration { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// True if a worker keeps processing a range while its lock is unreachable, for example because another data center is down. The worker
    /// cannot tell whether another one has taken over meanwhile. Set it only if the consumer runs in one process, or if its target rejects
    /// a batch with an outdated <see cref="AkkaKvFeedBatch{T}.FencingToken"/>.
    /// </summary>
    public bool ContinuesWithoutLock { get; init; }
}
