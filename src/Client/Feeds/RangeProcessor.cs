using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>Passes the changes of one range to a handler, for the worker that has acquired its lock. It runs once.</summary>
/// <remarks>
/// Invariant: the stored checkpoint either has a token from which a watch delivers all that the handler lacks, or asks for a reset. It
/// therefore asks for one before the handler sees a key that no token covers, and throughout a reset.
/// </remarks>
internal sealed class RangeProcessor<T>(
    FeedConsumer consumer, KeyPart part, AkkaKvLease lease, Func<AkkaKvFeedBatch<T>, CancellationToken, Task> handler)
{
    private static readonly TimeSpan SaveInterval = TimeSpan.FromSeconds(1);
    private static readonly Backoff RetryBackoff = new(100, 30_000);

    private bool _isResetting;
    private bool _hasReceived;

    private bool MayProcess => lease.IsHeld || consumer.Options.ContinuesWithoutLock;

    /// <summary>Returns if another worker has claimed the range.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var checkpoint = new RangeCheckpoint(consumer, part.Index);
        await checkpoint.ClaimAsync(cancellationToken).ConfigureAwait(false);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task[] tasks = [ProcessAsync(checkpoint, stop.Token), SaveRegularlyAsync(checkpoint, stop.Token)];
        var first = await Task.WhenAny(tasks).ConfigureAwait(false);
        await stop.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(tasks).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (MayProcess) await ((Task)checkpoint.SaveAsync(CancellationToken.None)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await first.ConfigureAwait(false);
    }

    private async Task SaveRegularlyAsync(RangeCheckpoint checkpoint, CancellationToken stop)
    {
        while (true)
        {
            await Task.Delay(SaveInterval, consumer.Time, stop).ConfigureAwait(false);
            try
            {
                if (!await checkpoint.SaveAsync(stop).ConfigureAwait(false)) return;
            }
            catch (Exception e) when (FeedConsumer.IsOutage(e))
            {
                consumer.WarnOfOutage(e);
            }
        }
    }

    private async Task ProcessAsync(RangeCheckpoint checkpoint, CancellationToken stop)
    {
        try
        {
            await WatchAsync(checkpoint, stop).ConfigureAwait(false);
        }
        // A restore has brought the checkpoint from another cluster.
        catch (AkkaKvException e) when (e.Failure is BadRequest && !_hasReceived && checkpoint.Current.Token.Length > 0)
        {
            checkpoint.Current = checkpoint.Current with { Token = "", NeedsReset = true };
            await WatchAsync(checkpoint, stop).ConfigureAwait(false);
        }
    }

    private async Task WatchAsync(RangeCheckpoint checkpoint, CancellationToken stop)
    {
        var start = checkpoint.Current;
        var request = new WatchKeys(consumer.Prefix)
        {
            IsPrefix = true,
            Part = part,
            IncludesExisting = start.NeedsReset || !consumer.Options.StartsFromNow,
            ResumeToken = start.Token,
        };
        await foreach (var batch in consumer.Client.WatchAsync(request, stop).ConfigureAwait(false))
        {
            var events = batch.Events.RemoveAll(IsForeign);
            if (start.NeedsReset && !_hasReceived) events = events.Insert(0, new WatchReset(WatchResetReason.ChangesLost));
            _hasReceived = true;
            if (!await ProcessBatchAsync(checkpoint, events, batch.ResumeToken, stop).ConfigureAwait(false)) return;
        }
    }

    /// <summary>Returns false if another worker has claimed the range.</summary>
    private async Task<bool> ProcessBatchAsync(
        RangeCheckpoint checkpoint, ImmutableArray<WatchEvent> events, string token, CancellationToken stop)
    {
        var reset = events.OfType<WatchReset>().FirstOrDefault();
        var isFirst = !_isResetting && checkpoint.Current.Token.Length == 0;
        if (reset is not null) consumer.Logger.RangeReset(consumer.Name, part.Index, reset.Reason.ToString());
        if (reset is not null || (isFirst && events.Any(item => item is KeyChanged or KeyDeleted)))
        {
            checkpoint.Current = checkpoint.Current with { Token = "", NeedsReset = true };
            if (!await checkpoint.SaveAsync(stop).ConfigureAwait(false)) return false;
        }

        if (!events.IsEmpty) await HandleAsync(new WatchBatch(events, token), stop).ConfigureAwait(false);
        var last = events.LastOrDefault(item => item is WatchReset or WatchCaughtUp);
        if (last is not null) _isResetting = last is WatchReset;
        if (_isResetting) return true;
        checkpoint.Current = checkpoint.Current with { Token = token, NeedsReset = false };
        return !isFirst || await checkpoint.SaveAsync(stop).ConfigureAwait(false);
    }

    private async Task HandleAsync(WatchBatch events, CancellationToken stop)
    {
        var batch = new AkkaKvFeedBatch<T>(events.ChangesOf<T>(consumer.Client.Options.Serializer), part, lease.FencingToken);
        for (var failures = 0; ; failures++)
        {
            // The timer that cancels a lost lease may be late after a pause of the process.
            if (!MayProcess) await Task.Delay(Timeout.InfiniteTimeSpan, stop).ConfigureAwait(false);
            try
            {
                await handler(batch, stop).ConfigureAwait(false);
                return;
            }
            catch (Exception e) when (!stop.IsCancellationRequested)
            {
                consumer.Logger.HandlerFailed(e, consumer.Name, part.Index);
            }
            catch (Exception e) when (e is not OperationCanceledException)
            {
                // The range's next worker gets the batch again.
                throw new OperationCanceledException("The handler has failed after its range was stopped.", e, stop);
            }

            var pause = TimeSpan.FromMilliseconds(RetryBackoff.Milliseconds(failures, Random.Shared.NextDouble()));
            await Task.Delay(pause, consumer.Time, stop).ConfigureAwait(false);
        }
    }

    /// <summary>Older nodes and the in-memory store send all ranges. Checkpoints would cause further checkpoints.</summary>
    private bool IsForeign(WatchEvent item) => item switch
    {
        KeyChanged changed => IsForeign(changed.Key.Span),
        KeyDeleted deleted => IsForeign(deleted.Key.Span),
        _ => false,
    };

    private bool IsForeign(ReadOnlySpan<byte> key) => !part.Contains(key) || ConsumerKeys.Contains(key);
}
