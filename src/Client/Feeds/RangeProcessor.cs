using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>Watches one range and advances its checkpoint, for the worker that has acquired its lock. It runs once.</summary>
/// <remarks>
/// Invariant: the stored checkpoint either has a token from which a watch delivers all that the handler lacks, or asks for a reset. It
/// therefore asks for one before the handler sees a reset, or a key that no token covers. The latter happens only at nodes of 0.5.0, which
/// send no token before a listing.
/// </remarks>
internal sealed class RangeProcessor<T>(FeedConsumer consumer, HeldRange range, Func<AkkaKvFeedBatch<T>, CancellationToken, Task> handler)
{
    private static readonly TimeSpan SaveInterval = TimeSpan.FromSeconds(1);

    private readonly RangeCheckpoint _checkpoint = new(consumer, range.Index);
    private readonly BatchDelivery<T> _delivery = new(consumer, range, handler);

    /// <exception cref="OperationCanceledException">The range was stopped, or another worker has claimed it.</exception>
    public async Task RunAsync(CancellationToken stop)
    {
        await _checkpoint.ClaimAsync(range.Lock, stop);
        var saving = SaveUntilStoppedAsync(stop);
        try
        {
            while (!range.IsStopping) await WatchAsync(stop);
        }
        finally
        {
            range.Stop();
            await saving;
        }
    }

    private async Task SaveUntilStoppedAsync(CancellationToken stop)
    {
        try
        {
            while (true)
            {
                await Task.Delay(SaveInterval, consumer.Time, stop);
                await consumer.TryAsync(() => SaveAsync(stop));
            }
        }
        catch (OperationCanceledException)
        {
            // The last save need not wait for the handler, whose batch no longer counts.
            if (range.MayProcess) await ((Task)_checkpoint.SaveAsync(CancellationToken.None)).ConfigureAwait(FeedConsumer.IgnoreFailure);
        }
        finally
        {
            range.Stop();
        }
    }

    /// <summary>Watches from the checkpoint. Returns if the watch must be opened again.</summary>
    private async Task WatchAsync(CancellationToken stop)
    {
        var start = _checkpoint.Current;
        var request = consumer.WatchOf(range.Index) with
        {
            IncludesExisting = start.NeedsReset || !consumer.Options.StartsFromNow,
            ResumeToken = start.Token,
        };
        var isFirstBatch = true;
        try
        {
            await foreach (var batch in consumer.Client.WatchAsync(request, stop))
            {
                var events = batch.Events.RemoveAll(IsConsumerState);
                if (start.NeedsReset && isFirstBatch) events = events.Insert(0, new WatchReset(WatchResetReason.ChangesLost));
                isFirstBatch = false;
                if (!await TryProcessAsync(events, batch.ResumeToken, stop)) return;
            }

            // The client has ended the watch. The worker acquires the range again.
            range.Stop();
        }
        catch (AkkaKvException e) when (e.Failure is BadRequest && isFirstBatch && start.Token.Length > 0)
        {
            // A restore has brought the checkpoint from another cluster.
            RequireReset();
        }
    }

    /// <summary>Returns false if the batch must be read again.</summary>
    private async Task<bool> TryProcessAsync(ImmutableArray<WatchEvent> events, string token, CancellationToken stop)
    {
        var reset = events.OfType<WatchReset>().FirstOrDefault();
        var hadToken = _checkpoint.Current.Token.Length > 0;
        if (reset is not null) consumer.Logger.RangeReset(consumer.Name, range.Index, reset.Reason.ToString());
        if (reset is not null || (!hadToken && events.Any(item => item is KeyChanged or KeyDeleted)))
        {
            RequireReset();
            await SaveAsync(stop);
        }

        if (!await _delivery.TryDeliverAsync(new WatchBatch(events, token), stop)) return false;
        var next = _checkpoint.Current with { Token = token, NeedsReset = false };
        var isCaughtUp = events.LastOrDefault(item => item is WatchReset or WatchCaughtUp) is WatchCaughtUp;
        _checkpoint.Current = isCaughtUp ? next with { WaitingSince = null } : next;
        if (!hadToken) await SaveAsync(stop);
        return true;
    }

    private void RequireReset()
    {
        var current = _checkpoint.Current;
        _checkpoint.Current = current with { Token = "", NeedsReset = true, WaitingSince = current.WaitingSince ?? consumer.UnixSeconds };
    }

    private async Task SaveAsync(CancellationToken stop)
    {
        if (!await _checkpoint.SaveAsync(stop)) throw new OperationCanceledException("Another worker has claimed the range.");
    }

    /// <summary>A consumer of all keys skips those of consumers, or each checkpoint would cause another.</summary>
    private static bool IsConsumerState(WatchEvent item) => item switch
    {
        KeyChanged changed => ConsumerKeys.Contains(changed.Key.Span),
        KeyDeleted deleted => ConsumerKeys.Contains(deleted.Key.Span),
        _ => false,
    };
}
