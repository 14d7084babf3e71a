using AkkaKv.Protocol.PersistenceWire;

namespace AkkaKv.Protocol;

/// <summary>Resolves the references of one query whose journal rows are not decided yet.</summary>
/// <remarks>
/// A writer appends a reference during a persist, so the persist has succeeded or failed one timeout after a reader has seen the reference.
/// At the first undecided row, the reader therefore notes the end of the index, and all references up to there share one deadline. A
/// crash then delays a query by one timeout, however many persists it has interrupted.
/// </remarks>
/// <param name="indexEnd">Reads the current end of the query's index.</param>
/// <param name="events">The journal.</param>
/// <param name="requests">The cluster.</param>
/// <param name="settings">The journal's settings.</param>
internal sealed class PendingRows(
    Func<CancellationToken, Task<long>> indexEnd, LogReader events, PersistenceRequests requests, PersistenceSettings settings)
{
    /// <summary>Most rows are written a moment after their reference, so the first polls only read the row.</summary>
    private const int QuickPolls = 2;

    private readonly Lock _lock = new();
    private Sighting? _latest;

    private enum Position
    {
        /// <summary>The row exists, or the log's writer would write it next.</summary>
        Possible,

        /// <summary>The row was removed, or the log was replaced and has no row with this number.</summary>
        Gone,
    }

    /// <summary>Waits until a row is decided. Returns its entry, or null if the referenced events were abandoned or deleted.</summary>
    /// <param name="reference">The reference.</param>
    /// <param name="offset">The reference's first offset.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="MissingEventsException">The row is missing in the middle of its log.</exception>
    /// <exception cref="AkkaKvException">The cluster failed.</exception>
    public async Task<Entry?> AwaitAsync(Reference reference, long offset, CancellationToken cancellationToken)
    {
        var id = reference.PersistenceId;
        var row = reference.Row;
        var claim = LogClaim.None;
        var claimSeen = requests.Begin(cancellationToken);
        PersistenceOperation? referenceSeen = null;
        for (var attempt = 0; ; attempt++)
        {
            var state = await events.ReadRowAsync(id, row, cancellationToken).ConfigureAwait(false);
            var decided = await events.DecidedAsync(id, row, state, cancellationToken).ConfigureAwait(false);
            // A row that was abandoned before the reference was created may still receive its events.
            if (decided?.Entry is not null || decided?.Accepted.Generation > reference.Generation) return decided.Entry;
            if (state.Promised != claim)
            {
                claim = state.Promised;
                claimSeen = requests.Begin(cancellationToken);
            }

            if (attempt >= QuickPolls)
            {
                if (await PositionAsync(id, row, cancellationToken).ConfigureAwait(false) == Position.Gone) return null;
                referenceSeen ??= await FirstSeenAsync(offset, cancellationToken).ConfigureAwait(false);
                // A later claim belongs to another writer, which may be in the middle of its own persist.
                var awaitsLaterWriter = claim.Generation > reference.Generation && requests.Elapsed(claimSeen) < settings.Timeout / 8;
                if (requests.IsOver(referenceSeen.Value) && !awaitsLaterWriter)
                    return (await events.SettleAsync(id, row, state, reference.Generation, cancellationToken).ConfigureAwait(false)).Entry;
            }

            await requests.PauseAsync(attempt, claimSeen).ConfigureAwait(false);
        }
    }

    /// <summary>The earliest time at which this reader knew that an offset was assigned.</summary>
    private async Task<PersistenceOperation> FirstSeenAsync(long offset, CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            if (offset <= _latest?.End) return _latest.Time;
        }

        var end = await indexEnd(cancellationToken).ConfigureAwait(false);
        var now = requests.Begin(cancellationToken);
        lock (_lock)
        {
            if (_latest is null || end > _latest.End) _latest = new Sighting(end, now);
        }

        return now;
    }

    /// <summary>Abandoning a row that the log has not reached would make the log's writer fail when it gets there.</summary>
    private async Task<Position> PositionAsync(string id, long row, CancellationToken cancellationToken)
    {
        var before = await events.Rows.ReadHeadAsync(id, requests.Begin(cancellationToken)).ConfigureAwait(false);
        if (before.PurgedTo >= row) return Position.Gone;
        if (before.Highest + 1 == row) return Position.Possible;

        var next = await events.Rows.RowOfAsync(id, Math.Max(row - 1, before.PurgedTo + 1), before).ConfigureAwait(false);
        await foreach (var (number, state) in events.Rows.FromAsync(id, next).ConfigureAwait(false))
        {
            if (number == row) return Position.Possible;
            next = state.Accepted!.Entry!.Last + 1;
            if (next > row) return Position.Gone;
        }

        // A deletion may have removed the rows that were looked for.
        var after = await events.Rows.ReadHeadAsync(id, requests.Begin(cancellationToken)).ConfigureAwait(false);
        if (after.DeletedTo != before.DeletedTo) return Position.Possible;
        if (row <= before.DeletedTo) return Position.Gone;
        if (row <= before.Highest) throw new MissingEventsException(id, row);
        return next == row ? Position.Possible : Position.Gone;
    }

    /// <summary>All offsets up to <paramref name="End"/> had been assigned at <paramref name="Time"/>.</summary>
    private sealed record Sighting(long End, PersistenceOperation Time);
}
