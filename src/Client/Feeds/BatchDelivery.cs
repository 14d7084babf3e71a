namespace AkkaKv.Protocol;

/// <summary>Calls the handler for one range, retries it, and decides whether a batch is done. Not thread-safe.</summary>
internal sealed class BatchDelivery<T>(FeedConsumer consumer, HeldRange range, Func<AkkaKvFeedBatch<T>, CancellationToken, Task> handler)
{
    /// <summary>After this many failures, a batch is read again for each attempt, because its values may have been corrected.</summary>
    private const int FailuresBeforeRereading = 3;

    private static readonly Backoff RetryBackoff = new(100, 30_000);

    /// <summary>Other keys can precede the failing one when it is read again, so success within this time proves no recovery.</summary>
    private static readonly TimeSpan RecoveryTime = TimeSpan.FromSeconds(5);

    private int _failures;
    private long _retriedAt;

    /// <summary>Returns false if the handler keeps failing, and the batch must be read again.</summary>
    /// <exception cref="OperationCanceledException">The range is stopping. Its next worker gets the batch again.</exception>
    public async Task<bool> TryDeliverAsync(WatchBatch events, CancellationToken stop)
    {
        var part = new KeyPart(range.Index, consumer.Options.Ranges);
        var batch = new AkkaKvFeedBatch<T>(events.ChangesOf<T>(consumer.Client.Options.Serializer), part, range.Lock.FencingToken);
        while (!events.Events.IsEmpty && !await TryCallAsync(batch, stop))
        {
            var pause = RetryBackoff.Milliseconds(_failures, consumer.Port.Random.NextDouble());
            _failures++;
            await Task.Delay(TimeSpan.FromMilliseconds(pause), consumer.Time, stop);
            _retriedAt = consumer.Time.GetTimestamp();
            if (_failures >= FailuresBeforeRereading) return false;
        }

        if (_failures < FailuresBeforeRereading || consumer.Time.GetElapsedTime(_retriedAt) > RecoveryTime) _failures = 0;
        return true;
    }

    private async Task<bool> TryCallAsync(AkkaKvFeedBatch<T> batch, CancellationToken stop)
    {
        // The timer that cancels a lost lease may be late after a pause of the process.
        if (!range.MayProcess) await Task.Delay(Timeout.InfiniteTimeSpan, stop);
        ThrowIfStopping();
        try
        {
            using var monitor = WarnWhileStalled();
            await handler(batch, stop);
        }
        catch (Exception e)
        {
            ThrowIfStopping();
            consumer.Logger.HandlerFailed(e, consumer.Name, range.Index);
            return false;
        }

        // A handler that has caught the cancellation, or returned because of it, may have skipped changes.
        ThrowIfStopping();
        return true;
    }

    private ITimer WarnWhileStalled()
    {
        var started = consumer.Time.GetTimestamp();
        var interval = consumer.Options.LeaseDuration;
        return consumer.Time.CreateTimer(_ => Warn(), state: null, interval, interval);

        void Warn()
        {
            var seconds = (long)Math.Round(consumer.Time.GetElapsedTime(started).TotalSeconds);
            consumer.Logger.HandlerStalled(consumer.Name, seconds, range.Index);
        }
    }

    private void ThrowIfStopping()
    {
        if (range.IsStopping) throw new OperationCanceledException("The range is stopping.");
    }
}
