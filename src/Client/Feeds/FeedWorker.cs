namespace AkkaKv.Protocol;

/// <summary>Acquires and releases the ranges of a consumer, so that this worker processes its share of them. It runs once.</summary>
/// <remarks>
/// Balancing never waits for the handler. A range that is stopping no longer counts toward the share, and is not acquired again until its
/// handler has returned.
/// </remarks>
internal sealed class FeedWorker<T>(FeedConsumer consumer, Func<AkkaKvFeedBatch<T>, CancellationToken, Task> handler)
{
    private readonly WorkerRoster _roster = new(consumer);

    /// <summary>Locked while several ranges are being acquired at once.</summary>
    private readonly List<HeldRange> _ranges = [];

    private IEnumerable<HeldRange> Active => _ranges.Where(range => !range.IsStopping);

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        await new ConsumerSetup(consumer).RunAsync(cancellationToken);
        try
        {
            while (true)
            {
                await RemoveEndedAsync();
                await BalanceAsync(cancellationToken);
                await Task.Delay(consumer.RoundInterval, consumer.Time, cancellationToken);
            }
        }
        finally
        {
            var leaving = _roster.LeaveAsync(CancellationToken.None);
            await StopRangesAsync();
            await leaving.ConfigureAwait(FeedConsumer.IgnoreFailure);
        }
    }

    /// <summary>Throws the error with which a range has ended, if any.</summary>
    private async Task RemoveEndedAsync()
    {
        foreach (var ended in _ranges.FindAll(range => range.Completion.IsCompleted))
        {
            _ranges.Remove(ended);
            await ended.Completion;
        }
    }

    private async Task BalanceAsync(CancellationToken cancellationToken)
    {
        // Without the roster, a worker takes every range that is free, so that none waits.
        var share = consumer.Options.Ranges;
        await consumer.TryAsync(async () => share = await _roster.BeatAsync(cancellationToken));
        foreach (var surplus in Active.Skip(share).ToList()) surplus.Stop();

        // The ranges are tried together, so that a lock without a majority does not delay the others.
        var free = new Queue<int>(Enumerable.Range(0, consumer.Options.Ranges).Except(_ranges.Select(range => range.Index)));
        while (Math.Min(share - Active.Count(), free.Count) is > 0 and var count)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var wanted = Enumerable.Range(0, count).Select(_ => free.Dequeue()).ToList();
            await Task.WhenAll(wanted.Select(index => consumer.TryAsync(() => AcquireIfFreeAsync(index, cancellationToken))));
        }
    }

    private async Task AcquireIfFreeAsync(int index, CancellationToken cancellationToken)
    {
        var key = ConsumerKeys.LockOf(consumer.Name, index);
        if (await consumer.Port.TryLockAsync(key, consumer.Options.LeaseDuration, cancellationToken) is not { } rangeLock) return;
        consumer.Logger.RangeAcquired(consumer.Name, index);
        var range = new HeldRange(consumer, index, rangeLock, cancellationToken);
        range.Start(new RangeProcessor<T>(consumer, range, handler).RunAsync);
        lock (_ranges) _ranges.Add(range);
    }

    private async Task StopRangesAsync()
    {
        foreach (var range in _ranges) range.Stop();
        var limit = consumer.Options.LeaseDuration + consumer.Client.Options.Timeout;
        var stopped = Task.WhenAll(_ranges.Select(range => range.Completion));
        await stopped.WaitAsync(limit, consumer.Time).ConfigureAwait(FeedConsumer.IgnoreFailure);
        foreach (var range in _ranges.Where(range => !range.Completion.IsCompleted))
            consumer.Logger.RangeAbandoned(consumer.Name, range.Index);
    }
}
