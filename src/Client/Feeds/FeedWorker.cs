namespace AkkaKv.Protocol;

/// <summary>Acquires and releases the ranges of a consumer, so that this worker processes its share of them. It runs once.</summary>
/// <param name="consumer">The consumer.</param>
/// <param name="process">Processes a range until it is canceled.</param>
internal sealed class FeedWorker(FeedConsumer consumer, Func<KeyPart, AkkaKvLease, CancellationToken, Task> process)
{
    private readonly WorkerRoster _roster = new(consumer);
    private readonly Dictionary<int, (Task Run, CancellationTokenSource Stop)> _ranges = [];

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        // A worker with the wrong settings must fail before the others give up ranges to it.
        using (var first = new RangeCheckpoint(consumer, range: 0)) await first.VerifyAsync(cancellationToken).ConfigureAwait(false);
        await WarnIfNoFeedAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            while (true)
            {
                await BalanceAsync(cancellationToken).ConfigureAwait(false);
                await Task.Delay(consumer.RoundInterval, consumer.Time, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (AkkaKvException e) when (e.Failure is Forbidden)
        {
            consumer.Logger.RightsMissing(consumer.Name, consumer.Prefix, $"{ConsumerKeys.Prefix}{consumer.Name}/");
            throw;
        }
        finally
        {
            await Task.WhenAll(_ranges.Keys.ToList().Select(ReleaseAsync)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await _roster.LeaveAsync(CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task WarnIfNoFeedAsync(CancellationToken cancellationToken)
    {
        var check = new Declare([new FeedDeclaration(consumer.Prefix, Feed.MinimumRetention, LimitBytes: null)], IsCheckOnly: true);
        var reply = await consumer.Client.SendAsync(check, cancellationToken).ConfigureAwait(false);
        if (reply is Declared { Unmet: var unmet } && unmet.Any(item => item.Declaration is FeedDeclaration))
            consumer.Logger.FeedMissing(consumer.Name, consumer.Prefix);
    }

    private async Task BalanceAsync(CancellationToken cancellationToken)
    {
        foreach (var ended in _ranges.Where(range => range.Value.Run.IsCompleted).ToList())
            await ReleaseAsync(ended.Key).ConfigureAwait(false);

        // Without the roster, a worker takes every range that is free, so that none waits.
        var share = consumer.Options.Ranges;
        await UnlessOutageAsync(async () => share = await _roster.BeatAsync(cancellationToken).ConfigureAwait(false)).ConfigureAwait(false);
        await Task.WhenAll(_ranges.Keys.Skip(share).ToList().Select(ReleaseAsync)).ConfigureAwait(false);

        // The ranges are tried together, so that a lock without a majority does not delay the others.
        var free = new Queue<int>(Enumerable.Range(0, consumer.Options.Ranges).Except(_ranges.Keys));
        while (_ranges.Count < share && free.Count > 0)
        {
            var wanted = Enumerable.Range(0, Math.Min(share - _ranges.Count, free.Count)).Select(_ => free.Dequeue()).ToList();
            await Task.WhenAll(wanted.Select(range => UnlessOutageAsync(() => TryAcquireAsync(range, cancellationToken))))
                .ConfigureAwait(false);
        }
    }

    private async Task TryAcquireAsync(int range, CancellationToken cancellationToken)
    {
        var key = ConsumerKeys.LockOf(consumer.Name, range);
        var lease = await consumer.Client.TryAcquireAsync(key, consumer.Options.LeaseDuration, cancellationToken: cancellationToken)
            .ConfigureAwait(false);
        if (lease is null) return;
        consumer.Logger.RangeAcquired(consumer.Name, range);
        var stop = new CancellationTokenSource();
        lock (_ranges) _ranges.Add(range, (Task.Run(() => ProcessAsync(range, lease, stop.Token), CancellationToken.None), stop));
    }

    private async Task ProcessAsync(int range, AkkaKvLease lease, CancellationToken released)
    {
        await using var held = lease.ConfigureAwait(false);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(released);
        var guard = StopWhenLostAsync(range, lease, stop);
        try
        {
            await UnlessOutageAsync(() => process(new KeyPart(range, consumer.Options.Ranges), lease, stop.Token)).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            if (lease.Lost.IsCancellationRequested) consumer.Logger.RangeLost(consumer.Name, range);
        }
        finally
        {
            await stop.CancelAsync().ConfigureAwait(false);
            await guard.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>A range that continues without its lock stops once the lock is reachable again, and is then reacquired.</summary>
    private async Task StopWhenLostAsync(int range, AkkaKvLease lease, CancellationTokenSource stop)
    {
        using (var either = CancellationTokenSource.CreateLinkedTokenSource(lease.Lost, stop.Token))
            await Task.Delay(Timeout.InfiniteTimeSpan, either.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (stop.IsCancellationRequested) return;
        try
        {
            if (!consumer.Options.ContinuesWithoutLock || await IsReachableAsync(lease, stop.Token).ConfigureAwait(false)) return;
            consumer.Logger.RangeContinues(consumer.Name, range);
            do await Task.Delay(consumer.RoundInterval, consumer.Time, stop.Token).ConfigureAwait(false);
            while (!await IsReachableAsync(lease, stop.Token).ConfigureAwait(false));
        }
        finally
        {
            await stop.CancelAsync().ConfigureAwait(false);
        }
    }

    /// <summary>The read of a strong key needs the same majority as a lock does.</summary>
    private async Task<bool> IsReachableAsync(AkkaKvLease lease, CancellationToken stop) =>
        await consumer.Client.SendAsync(new Get(lease.Key), stop).ConfigureAwait(false) is not RequestFailure { IsTransient: true };

    /// <summary>Stops a range, and throws the error with which it has ended, if any.</summary>
    private async Task ReleaseAsync(int range)
    {
        _ranges.Remove(range, out var held);
        using var stop = held.Stop;
        await stop.CancelAsync().ConfigureAwait(false);
        await held.Run.ConfigureAwait(false);
    }

    private async Task UnlessOutageAsync(Func<Task> action)
    {
        try
        {
            await action().ConfigureAwait(false);
        }
        catch (Exception e) when (FeedConsumer.IsOutage(e))
        {
            consumer.WarnOfOutage(e);
        }
    }
}
