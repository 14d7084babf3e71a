using System.Threading.Channels;
using Akka.Actor;
using Akka.Event;
using Akka.Persistence.Query;
using AkkaKv.Protocol;

namespace AkkaKv.Hosting;

/// <summary>Applies journal events to strong keys exactly once, by storing its offset and its results in one transaction.</summary>
/// <remarks>
/// Each transaction reads the offset, handles only the events after it, and writes the new offset. Of two transactions that handle the
/// same event, at most one can therefore commit. That covers a restart, a retry after an unknown outcome, and several concurrent runners.
/// </remarks>
/// <param name="system">The actor system whose journal is read.</param>
/// <param name="client">The client for the offset and the results.</param>
/// <param name="offsetKey">A strong key that only this projection uses. Without a value, the projection starts at the first event.</param>
/// <param name="handler">Applies an event. It can run more than once per event, so its only effects must be on the transaction.</param>
public sealed class AkkaKvProjection(
    ActorSystem system, IAkkaKvClient client, string offsetKey, Func<AkkaKvTransaction, EventEnvelope, Task> handler)
{
    /// <summary>The maximum number of events in one transaction.</summary>
    private const int BatchSize = 64;

    private static readonly Backoff RetryBackoff = new(100, 10_000);

    private readonly ILoggingAdapter _log = Logging.GetLogger(system, typeof(AkkaKvProjection));

    /// <summary>The tag of the events to process. If null, the projection processes all events, which requires <c>all-events</c>.</summary>
    public string? Tag { get; init; }

    /// <summary>The plugin ID of the read journal.</summary>
    public string ReadJournalId { get; init; } = AkkaKvReadJournal.Identifier;

    private AkkaKvReadJournal Journal => PersistenceQuery.Get(system).ReadJournalFor<AkkaKvReadJournal>(ReadJournalId);

    /// <summary>
    /// Processes existing and new events until it is canceled. Outages are logged and retried. Any other exception, such as one from the
    /// handler, ends the run, and the next run starts with the event that caused it.
    /// </summary>
    /// <exception cref="AkkaKvRequestException">The cluster rejected a transaction, for example because a key is not strong.</exception>
    /// <exception cref="InvalidOperationException">The offset is not from this query and journal, or <c>all-events</c> is off.</exception>
    public Task RunAsync(CancellationToken cancellationToken) => RunAsync(isLive: true, cancellationToken);

    /// <summary>Like <see cref="RunAsync(CancellationToken)"/>, but completes after the existing events.</summary>
    public Task CatchUpAsync(CancellationToken cancellationToken = default) => RunAsync(isLive: false, cancellationToken);

    private static bool IsTransient(Exception error) =>
        error is AkkaKvException { Failure.IsTransient: true } or TagBusyException or SecondWriterException;

    private async Task RunAsync(bool isLive, CancellationToken cancellationToken)
    {
        var (failures, previous) = (0, 0L);
        while (true)
        {
            try
            {
                var offset = await client.TransactAsync(tx => ProjectionOffset.ReadAsync(tx, offsetKey, Tag), cancellationToken)
                    .ConfigureAwait(false);
                if (offset > 0) await RequireWithinIndexAsync(offset, cancellationToken).ConfigureAwait(false);
                if (offset != previous) (failures, previous) = (0, offset);
                if (await TryProcessAsync(offset, isLive, cancellationToken).ConfigureAwait(false)) return;
            }
            catch (Exception e) when (IsTransient(e))
            {
                _log.Warning("The projection '{0}' failed and will resume from its stored offset: {1}", offsetKey, e.Message);
                var pause = TimeSpan.FromMilliseconds(RetryBackoff.Milliseconds(failures++, Random.Shared.NextDouble()));
                await Task.Delay(pause, client.Options.TimeProvider, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Events would otherwise be skipped until the index has grown to the offset.</summary>
    private async Task RequireWithinIndexAsync(long offset, CancellationToken cancellationToken)
    {
        var end = await Journal.EndAsync(Tag, cancellationToken).ConfigureAwait(false);
        if (offset <= end) return;
        throw new InvalidOperationException(
            $"The key '{offsetKey}' holds the offset {offset}, but the journal's index ends at {end}. The offset is from another journal, "
            + "or this one was replaced. Check the journal's key prefix, or delete the key and the results to rebuild them.");
    }

    /// <summary>Processes the events after an offset. Returns false if the stored offset was moved back in the meantime.</summary>
    private async Task<bool> TryProcessAsync(long offset, bool isLive, CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var events = Channel.CreateBounded<FoundEvent>(BatchSize);
        var reading = ReadAsync(Journal.ReadAsync(Tag, offset, isLive, stop.Token), events.Writer, stop.Token);
        try
        {
            while (await events.Reader.WaitToReadAsync(cancellationToken).ConfigureAwait(false))
            {
                var batch = new List<FoundEvent>();
                while (batch.Count < BatchSize && events.Reader.TryRead(out var next)) batch.Add(next);
                if (!await TryCommitAsync(offset, batch, cancellationToken).ConfigureAwait(false)) return false;
                offset = batch[^1].Offset;
            }

            await reading.ConfigureAwait(false);
            return true;
        }
        finally
        {
            await stop.CancelAsync().ConfigureAwait(false);
            await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static async Task ReadAsync(IAsyncEnumerable<FoundEvent> source, ChannelWriter<FoundEvent> target, CancellationToken stop)
    {
        try
        {
            await foreach (var found in source.ConfigureAwait(false)) await target.WriteAsync(found, stop).ConfigureAwait(false);
        }
        finally
        {
            target.Complete();
        }
    }

    /// <summary>Commits the events that follow an offset. Returns false, and commits nothing, if the stored offset is lower.</summary>
    private async Task<bool> TryCommitAsync(long after, List<FoundEvent> batch, CancellationToken cancellationToken)
    {
        try
        {
            return await client.TransactAsync(ApplyAsync, cancellationToken).ConfigureAwait(false);
        }
        // Smaller transactions stay within the limits, and commit the events before one that the handler rejects.
        catch (Exception e) when (batch.Count > 1 && !IsTransient(e) && !cancellationToken.IsCancellationRequested)
        {
            var half = batch.Count / 2;
            return await TryCommitAsync(after, batch[..half], cancellationToken).ConfigureAwait(false)
                && await TryCommitAsync(batch[half - 1].Offset, batch[half..], cancellationToken).ConfigureAwait(false);
        }

        async Task<bool> ApplyAsync(AkkaKvTransaction transaction)
        {
            var stored = await ProjectionOffset.ReadAsync(transaction, offsetKey, Tag).ConfigureAwait(false);
            if (stored < after) return false;
            if (stored >= batch[^1].Offset) return true;
            // An adapter can turn one event into several with the same offset, so they must share a transaction.
            foreach (var envelope in batch.Where(found => found.Offset > stored).SelectMany(Journal.Decode))
                await handler(transaction, envelope).ConfigureAwait(false);
            new ProjectionOffset(batch[^1].Offset, Tag).Write(transaction, offsetKey);
            return true;
        }
    }
}
