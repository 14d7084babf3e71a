using AkkaKv.Protocol.PersistenceWire;

namespace AkkaKv.Protocol;

/// <summary>The event logs of persistent actors, stored as rows in the cluster. Does not depend on actors.</summary>
/// <remarks>
/// <para>Events that arrive together share a row. A row is written by a single put, so it is atomic. Only a log's last row can be undecided
/// (<see cref="LogRows"/>), and a recovery settles it before replaying. A writer with a stale view of the log finds the next row already
/// taken.</para>
/// <para>Tagged events are assigned their tag index offsets before the row is written (<see cref="TagIndex"/>). If the index of all
/// events is enabled, every event also gets an offset there (<see cref="AllEventsIndex"/>).</para>
/// <para>Operations on the same persistent actor are serialized, except for replays and the removal of deleted rows.</para>
/// <para>The head row lags the log by up to <see cref="PersistenceSettings.HeadInterval"/> events and is never ahead of it. It preserves
/// the highest sequence number after all rows are deleted.</para>
/// </remarks>
internal sealed class EventLog
{
    /// <summary>The kind of the rows.</summary>
    public const string Kind = "journal";

    private readonly PersistenceRequests _requests;
    private readonly PersistenceSettings _settings;
    private readonly RowRegister _register;
    private readonly LogRows _rows;
    private readonly TagIndex _tags;
    private readonly AllEventsIndex? _allEvents;
    private readonly LogEnds _ends;
    private readonly RunningBackups _backups;
    private readonly DeletedRows _deleted;
    private readonly KeyedAsyncLock _locks = new();

    /// <param name="requests">The cluster.</param>
    /// <param name="settings">The journal's settings.</param>
    /// <param name="newWriter">Returns a new random ID.</param>
    /// <param name="stopped">Ends the background removal of deleted rows.</param>
    public EventLog(PersistenceRequests requests, PersistenceSettings settings, Func<Guid> newWriter, CancellationToken stopped = default)
    {
        _requests = requests;
        _settings = settings;
        _register = new RowRegister(requests, newWriter);
        _rows = new LogRows(Kind, requests, settings);
        _tags = new TagIndex(requests, settings, newWriter);
        _allEvents = settings.AllEvents ? new AllEventsIndex(requests, settings, newWriter) : null;
        _ends = new LogEnds(settings.Claims);
        _backups = new RunningBackups(requests);
        _deleted = new DeletedRows(_rows, requests, settings, stopped);
    }

    /// <inheritdoc cref="DeletedRows.Removed"/>
    public event Action? EventsRemoved { add => _deleted.Removed += value; remove => _deleted.Removed -= value; }

    /// <summary>Returns the tag, or throws <see cref="ArgumentException"/> if it cannot be indexed.</summary>
    public string CheckedTag(string tag) => _tags.Checked(tag);

    /// <summary>Appends entries in order, one row each. If one fails, those before it are stored.</summary>
    /// <exception cref="SecondWriterException">Another writer has claimed the log.</exception>
    /// <exception cref="AkkaKvException">The cluster failed; the next recovery may still find the entry.</exception>
    public Task AppendAsync(string persistenceId, IReadOnlyList<Entry> entries, CancellationToken cancellationToken) =>
        _locks.RunAsync(persistenceId, async () =>
        {
            var operation = _requests.Begin(cancellationToken);
            // Take removes the known end. If anything fails from here on, the next operation reads it again.
            var end = _ends.Take(persistenceId) ?? await FindEndAsync(persistenceId, operation).ConfigureAwait(false);
            // A writer that still has its claim wrote the last row itself, so that row is indexed.
            if (_allEvents is not null && end.Last > 0 && end.Claim == LogClaim.None)
            {
                await _allEvents.BackfillAsync(persistenceId, cancellationToken).ConfigureAwait(false);
                // A long log can take longer than the timeout of a persist.
                operation = _requests.Begin(cancellationToken);
            }

            foreach (var entry in entries)
            {
                if (entry.Events[0].SequenceNr <= end.Last) throw new SecondWriterException(persistenceId, entry.Events[0].SequenceNr);
                end = await AppendAsync(persistenceId, end, entry, operation).ConfigureAwait(false);
            }

            _ends.Keep(persistenceId, end);
            return end;
        });

    /// <summary>The highest sequence number ever written, or 0. Settles the last row, so the result is final.</summary>
    /// <exception cref="AkkaKvException">The cluster failed.</exception>
    public Task<long> ReadHighestAsync(string persistenceId, CancellationToken cancellationToken) =>
        _locks.RunAsync(persistenceId, async () =>
        {
            _ends.Take(persistenceId);
            var end = await FindEndAsync(persistenceId, _requests.Begin(cancellationToken)).ConfigureAwait(false);
            _ends.Keep(persistenceId, end);
            return end.Last;
        });

    /// <summary>Replays events in order.</summary>
    /// <param name="persistenceId">The persistent actor.</param>
    /// <param name="from">The first sequence number.</param>
    /// <param name="to">The last sequence number.</param>
    /// <param name="limit">The maximum number of events to replay.</param>
    /// <param name="replay">Called with each event.</param>
    /// <exception cref="AkkaKvException">The cluster failed.</exception>
    /// <exception cref="MissingEventsException">A row is missing in the middle of the log.</exception>
    public async Task ReplayAsync(string persistenceId, long from, long to, long limit, Action<Event> replay)
    {
        if (limit <= 0 || from > to) return;
        var head = await _rows.ReadHeadAsync(persistenceId, _requests.Begin()).ConfigureAwait(false);
        from = Math.Max(from, head.DeletedTo + 1);
        if (from > to) return;
        var next = await _rows.RowOfAsync(persistenceId, from, head).ConfigureAwait(false);
        await foreach (var (row, state) in _rows.FromAsync(persistenceId, next).ConfigureAwait(false))
        {
            if (row > to) return;
            var entry = state.Accepted!.Entry!;
            next = entry.Last + 1;
            foreach (var one in entry.Events)
            {
                if (one.SequenceNr < from) continue;
                if (one.SequenceNr > to || limit-- <= 0) return;
                replay(one);
            }
        }

        if (next <= Math.Min(to, head.Highest)) throw new MissingEventsException(persistenceId, next);
    }

    /// <summary>
    /// Deletes the events up to a number. The highest number is preserved. Rows that have no events left are removed, or if a backup is
    /// running, when it has ended.
    /// </summary>
    /// <exception cref="AkkaKvException">The cluster failed and the outcome is unknown. Retrying completes the deletion.</exception>
    public async Task DeleteAsync(string persistenceId, long to, CancellationToken cancellationToken)
    {
        // Record the deletion and the end of the log in the head row first, because the rows that show them are removed next.
        await _locks.RunAsync(persistenceId, async () =>
        {
            var operation = _requests.Begin(cancellationToken);
            var end = _ends.Take(persistenceId) ?? await FindEndAsync(persistenceId, operation).ConfigureAwait(false);
            var running = await _backups.ReadAsync(_rows.PrefixOf(persistenceId), operation).ConfigureAwait(false);
            var update = new JournalHead(end.Last, Math.Min(to, end.Last), 0, end.Generation);
            await _rows.ChangeHeadAsync(persistenceId, head => head.HeldFor(running).Merge(update), operation).ConfigureAwait(false);
            _ends.Keep(persistenceId, end);
            return end;
        }).ConfigureAwait(false);
        await _deleted.RemoveAsync(persistenceId, cancellationToken).ConfigureAwait(false);
    }

    private async Task<LogEnd> AppendAsync(string persistenceId, LogEnd end, Entry entry, PersistenceOperation operation)
    {
        var row = end.Last + 1;
        var key = _rows.KeyOf(persistenceId, row);
        var (claim, seen) = (end.Claim, RowState.Unseen);
        if (claim == LogClaim.None)
        {
            var claimed = await _register.ClaimAsync(key, end.Generation, seen, operation).ConfigureAwait(false);
            if (claimed is not { State.Accepted: null }) throw new SecondWriterException(persistenceId, row);
            (claim, seen) = claimed.Value;
        }

        var indexed = _tags.AddAsync(persistenceId, row, entry, claim.Generation, operation);
        if (_allEvents is not null)
            indexed = Task.WhenAll(indexed, _allEvents.AddAsync(persistenceId, row, entry, claim.Generation, operation));
        await indexed.ConfigureAwait(false);
        if (!await _register.ProposeAsync(key, claim, entry, seen, operation).ConfigureAwait(false))
            throw new SecondWriterException(persistenceId, row);
        end = end with { Last = entry.Last, Generation = claim.Generation, Claim = claim };
        return end.Last - end.Noted >= _settings.HeadInterval
            ? await _rows.TryNoteAsync(persistenceId, end, operation).ConfigureAwait(false)
            : end;
    }

    /// <summary>Finds the end of a log, and settles its last row, so that every later reader finds the same end.</summary>
    private async Task<LogEnd> FindEndAsync(string persistenceId, PersistenceOperation operation)
    {
        var head = await _rows.ReadHeadAsync(persistenceId, operation).ConfigureAwait(false);
        // The process that deleted the events may have stopped before the backup ended.
        if (head.Holds is { IsEmpty: false }) _deleted.RemoveLater(persistenceId);
        var end = new LogEnd(head.Highest, head.Generation, head.Highest, LogClaim.None);
        (long Row, RowState State)? tail = null;
        await foreach (var found in _rows.FromAsync(persistenceId, head.Highest + 1).ConfigureAwait(false))
        {
            if (tail is var (_, before)) end = Beyond(end, before.Accepted!);
            tail = found;
        }

        if (tail is not var (row, state)) return end;
        var settled = await _register.SettleAsync(
            _rows.KeyOf(persistenceId, row), end.Generation, state, persistenceId, row, operation).ConfigureAwait(false);
        if (settled.Entry is not null) end = Beyond(end, settled);
        return end.Last > end.Noted ? await _rows.TryNoteAsync(persistenceId, end, operation).ConfigureAwait(false) : end;
    }

    private static LogEnd Beyond(LogEnd end, JournalRow row) =>
        end with { Last = row.Entry!.Last, Generation = Math.Max(end.Generation, row.Promised.Generation) };
}
