using AkkaKv.Protocol.PersistenceWire;

namespace AkkaKv.Protocol;

/// <summary>The write side of the index of all events: a <see cref="TagIndex"/> to which existing events can be added later.</summary>
/// <remarks>
/// <para>A writer with <c>all-events</c> indexes its rows as it would for a tag. Rows from other writers carry no offset, and cannot be
/// changed. They are <i>backfilled</i> in ranges: a reference to the range is appended to the index, and its offset is then recorded in
/// the actor's backfill log. That log has one write-once row per range, numbered after the end of the previous range. Any number of
/// processes may backfill the same events, but only the reference whose offset is recorded is valid.</para>
/// <para>A writer backfills its log before it appends to it. So if a row is indexed, all earlier rows have lower offsets, and a log is
/// completely indexed if its last row is.</para>
/// </remarks>
internal sealed class AllEventsIndex(PersistenceRequests requests, PersistenceSettings settings, Func<Guid> newWriter)
{
    /// <summary>The kind of the index's rows.</summary>
    public const string Kind = "all";

    /// <summary>The ID of the only log of that kind.</summary>
    public const string Id = "events";

    /// <summary>The kind of the backfill logs. It is no longer than "journal", so that every valid persistence ID fits in a key.</summary>
    public const string BackfillKind = "indexed";

    private readonly TagIndex _index = new(requests, settings, newWriter, Kind);
    private readonly LogReader _events = new(EventLog.Kind, requests, settings, newWriter);
    private readonly RowRegister _register = new(requests, newWriter);
    private readonly LogReader _backfills = new(BackfillKind, requests, settings, newWriter);

    /// <summary>Assigns offsets to the events of a row that is about to be written, and records the first one in the entry.</summary>
    /// <exception cref="TagBusyException">Appending to the index timed out.</exception>
    /// <exception cref="AkkaKvException">The cluster failed.</exception>
    public async Task AddAsync(string persistenceId, long row, Entry entry, ulong generation, PersistenceOperation operation)
    {
        if (IsInternal(persistenceId)) return;
        var reference = new Reference { PersistenceId = persistenceId, Row = row, Events = entry.Events.Count, Generation = generation };
        entry.AllOffset = await _index.AddAsync(Id, reference, operation).ConfigureAwait(false);
    }

    /// <summary>Indexes those of an actor's existing events that have no offset yet.</summary>
    /// <exception cref="TagBusyException">Appending to the index timed out.</exception>
    /// <exception cref="AkkaKvException">The cluster failed.</exception>
    public async Task BackfillAsync(string persistenceId, CancellationToken cancellationToken)
    {
        if (IsInternal(persistenceId)) return;
        var last = await _events.LastAsync(persistenceId, cancellationToken).ConfigureAwait(false);
        if (last is { AllOffset: > 0 }) return;
        // A fixed end, because a writer without the index may keep appending.
        var end = await _events.EndAsync(persistenceId, cancellationToken).ConfigureAwait(false);
        var done = await _backfills.EndAsync(persistenceId, cancellationToken).ConfigureAwait(false);
        while (done < end && await NextRangeAsync(persistenceId, done, end, cancellationToken).ConfigureAwait(false) is { } reference)
        {
            var offset = await _index.AddAsync(Id, reference, requests.Begin(cancellationToken)).ConfigureAwait(false);
            done = (await DecideAsync(reference, offset, cancellationToken).ConfigureAwait(false)).Last;
            await _backfills.Rows.NoteAsync(persistenceId, new JournalHead(done, 0, 0, 0), requests.Begin(cancellationToken))
                .ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Returns the final content of a reference's row in the backfill log, proposing this reference if the row is empty. Readers call
    /// this too, so they never wait for a process that failed after appending its reference.
    /// </summary>
    public async Task<Entry> DecideAsync(Reference reference, long offset, CancellationToken cancellationToken)
    {
        var (id, row) = (reference.PersistenceId, reference.BackfillRow);
        var state = await _backfills.ReadRowAsync(id, row, cancellationToken).ConfigureAwait(false);
        var decided = await _backfills.DecidedAsync(id, row, state, cancellationToken).ConfigureAwait(false);
        if (decided?.Entry is { } entry) return entry;
        var proposal = new Entry { Last = reference.Row + reference.Events - 1, AllOffset = offset };
        var (key, operation) = (_backfills.Rows.KeyOf(id, row), requests.Begin(cancellationToken));
        return (await _register.SettleAsync(key, 0, state, id, row, operation, proposal).ConfigureAwait(false)).Entry!;
    }

    /// <summary>The nodes' own actors, whose events clients cannot read.</summary>
    private bool IsInternal(string persistenceId) => ReservedKeys.IsInternal(_events.Rows.PrefixOf(persistenceId));

    /// <summary>A reference to the next consecutive rows without an offset; null if there are none.</summary>
    private async Task<Reference?> NextRangeAsync(string persistenceId, long after, long end, CancellationToken cancellationToken)
    {
        Reference? range = null;
        await foreach (var part in _events.ReadAsync(persistenceId, after + 1, end, null, cancellationToken).ConfigureAwait(false))
        {
            foreach (var entry in part.Entries)
            {
                if (range is not null && (entry.AllOffset > 0 || entry.Last - range.Row >= TagIndex.RowOffsets)) return range;
                if (entry.AllOffset > 0) continue;
                range ??= new Reference { PersistenceId = persistenceId, Row = entry.Events[0].SequenceNr, BackfillRow = after + 1 };
                range.Events = checked((int)(entry.Last - range.Row + 1));
            }
        }

        return range;
    }
}
