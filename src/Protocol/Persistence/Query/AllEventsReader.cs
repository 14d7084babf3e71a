using System.Runtime.CompilerServices;

namespace AkkaKv.Protocol;

/// <summary>Reads all events in the order of their offsets in the <see cref="AllEventsIndex"/>.</summary>
/// <remarks>
/// Nothing stops a process without <c>all-events</c>, or one of an earlier release, from writing to the journal. Every query therefore
/// checks all logs and backfills them. Backfilled events get new offsets, so a consumer that resumes from an offset does not miss them.
/// </remarks>
internal sealed class AllEventsReader
{
    /// <summary>How many logs are checked at a time.</summary>
    private const int Concurrency = 32;

    private readonly PersistenceRequests _requests;
    private readonly TimeSpan _backfillInterval;
    private readonly AllEventsIndex _index;
    private readonly LogReader _events;
    private readonly LogReader _indexRows;
    private readonly TagReader _references;
    private readonly IdReader _ids;

    public AllEventsReader(PersistenceRequests requests, PersistenceSettings settings, Func<Guid> newWriter, TimeSpan backfillInterval)
    {
        (_requests, _backfillInterval) = (requests, backfillInterval);
        _index = new AllEventsIndex(requests, settings, newWriter);
        _events = new LogReader(EventLog.Kind, requests, settings, newWriter);
        _indexRows = new LogReader(AllEventsIndex.Kind, requests, settings, newWriter);
        _references = new TagReader(_indexRows, _events, requests, settings);
        _ids = new IdReader(requests, settings);
    }

    /// <summary>The last offset that has been assigned.</summary>
    public Task<long> EndAsync(CancellationToken cancellationToken) => _indexRows.EndAsync(AllEventsIndex.Id, cancellationToken);

    /// <summary>The events that come after an offset.</summary>
    /// <param name="after">The offset of the last event to skip.</param>
    /// <param name="refresh">How often to poll for new events; null to stop after the existing ones.</param>
    /// <param name="cancellationToken">Cancels the read.</param>
    /// <exception cref="AkkaKvException">The cluster failed.</exception>
    public async IAsyncEnumerable<FoundEvent> ReadAsync(
        long after, TimeSpan? refresh, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (refresh is null) await BackfillAsync(cancellationToken).ConfigureAwait(false);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var backfills = refresh is null ? Task.CompletedTask : KeepBackfillingAsync(stop);
        var events = ReadIndexedAsync(after, refresh, stop.Token).GetAsyncEnumerator(stop.Token);
        try
        {
            while (await MoveNextAsync().ConfigureAwait(false)) yield return events.Current;
        }
        finally
        {
            await stop.CancelAsync().ConfigureAwait(false);
            await backfills.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await events.DisposeAsync().ConfigureAwait(false);
        }

        async Task<bool> MoveNextAsync()
        {
            try
            {
                return await events.MoveNextAsync().ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                // Report the failure of the backfill that canceled the read.
                await backfills.ConfigureAwait(false);
                throw;
            }
        }
    }

    /// <summary>Like <see cref="ReadAsync"/>, but does not backfill.</summary>
    public async IAsyncEnumerable<FoundEvent> ReadIndexedAsync(
        long after, TimeSpan? refresh, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var references = _references.ResolveAsync(AllEventsIndex.Id, after, refresh, cancellationToken);
        await foreach (var (reference, first, entry, deletedTo) in references.ConfigureAwait(false))
        {
            if (reference.BackfillRow > 0)
            {
                var range = await _index.DecideAsync(reference, first, cancellationToken).ConfigureAwait(false);
                if (range.AllOffset != first) continue;
                var from = reference.Row + Math.Max(0, after + 1 - first);
                await foreach (var found in _events.EventsAsync(reference.PersistenceId, from, range.Last, null, cancellationToken)
                    .ConfigureAwait(false))
                    yield return found with { Offset = first + found.Event.SequenceNr - reference.Row };
            }
            else if (entry?.AllOffset == first)
            {
                foreach (var found in entry.Events.Select((one, index) => new FoundEvent(reference.PersistenceId, one, first + index)))
                {
                    if (found.Offset > after && found.Event.SequenceNr > deletedTo) yield return found;
                }
            }
        }
    }

    /// <summary>Backfills periodically. A failure cancels the query, which would otherwise be incomplete.</summary>
    private async Task KeepBackfillingAsync(CancellationTokenSource stop)
    {
        try
        {
            while (true)
            {
                await BackfillAsync(stop.Token).ConfigureAwait(false);
                await _requests.WaitAsync(_backfillInterval, stop.Token).ConfigureAwait(false);
            }
        }
        finally
        {
            await stop.CancelAsync().ConfigureAwait(false);
        }
    }

    private Task BackfillAsync(CancellationToken cancellationToken) => Parallel.ForEachAsync(
        _ids.ReadAsync(null, cancellationToken),
        new ParallelOptions { MaxDegreeOfParallelism = Concurrency, CancellationToken = cancellationToken },
        (id, token) => new ValueTask(_index.BackfillAsync(id, token)));
}
