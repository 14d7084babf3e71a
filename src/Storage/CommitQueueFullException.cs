namespace AkkaKv.Storage;

/// <summary>
/// The commit queue has reached <see cref="StorageOptions.CommitQueueLimitBytes"/>. The request had no effect and the store is healthy.
/// Wait for in-flight commits to complete, then retry.
/// </summary>
public sealed class CommitQueueFullException : StorageException
{
    /// <summary>Creates the exception for a queue of the given size and limit.</summary>
    /// <param name="queuedBytes">The size of the queued requests, in bytes.</param>
    /// <param name="limitBytes">The queue's limit, in bytes.</param>
    public CommitQueueFullException(long queuedBytes, long limitBytes)
        : base(
            $"The commit queue is full ({queuedBytes} of {limitBytes} bytes), so nothing was written. "
            + $"Wait for in-flight commits and retry, or increase {nameof(StorageOptions.CommitQueueLimitBytes)}.")
    {
        QueuedBytes = queuedBytes;
        LimitBytes = limitBytes;
    }

    /// <summary>The size of the queued requests when this request arrived, in bytes.</summary>
    public long QueuedBytes { get; }

    /// <summary>The queue's limit, in bytes.</summary>
    public long LimitBytes { get; }
}
