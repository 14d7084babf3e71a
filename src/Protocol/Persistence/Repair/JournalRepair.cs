using System.Collections.Concurrent;
using AkkaKv.Protocol.PersistenceWire;

namespace AkkaKv.Protocol;

/// <summary>Makes a journal consistent whose keys were copied at different moments, or partly lost. Each instance runs once.</summary>
/// <remarks>
/// <para>The repair reads the indexes, cuts each actor's log at its first gap (<see cref="ActorCut"/>), and then rebuilds the indexes from
/// the rows that remain (<see cref="IndexRepair"/>). It stores nothing about its own progress, and can be repeated after a failure.</para>
/// <para>A projection's offset needs no repair. Transactions are copied as of the start of a backup, so the offset precedes every
/// gap.</para>
/// </remarks>
internal sealed class JournalRepair
{
    private readonly PersistenceRequests _requests;
    private readonly PersistenceSettings _settings;
    private readonly RepairScope _scope;
    private readonly Func<Guid> _newWriter;
    private readonly LogListing _listing;
    private readonly ActorOffsets _offsets;
    private readonly ConcurrentDictionary<(string Kind, string Id), IndexRepair> _indexes = new();
    private readonly ConcurrentDictionary<string, LogEndAfterRepair> _ends = new(StringComparer.Ordinal);
    private readonly ConcurrentQueue<MisplacedRows> _misplaced = new();

    private bool _checksAllActors;
    private bool _hasEvents;

    /// <param name="requests">The cluster.</param>
    /// <param name="settings">The journal's settings.</param>
    /// <param name="scope">What the repair covers.</param>
    /// <param name="journals">The key prefixes of all known journals.</param>
    /// <param name="newWriter">Returns a new random ID.</param>
    public JournalRepair(
        PersistenceRequests requests, PersistenceSettings settings, RepairScope scope, IEnumerable<string> journals, Func<Guid> newWriter)
    {
        _requests = requests;
        _settings = settings;
        _scope = scope;
        _newWriter = newWriter;
        _listing = new LogListing(requests, settings, scope, journals);
        _offsets = new ActorOffsets(requests, settings, scope, MapOf, newWriter);
        Report = new RepairReport(settings.KeyPrefix);
    }

    /// <summary>The result so far.</summary>
    public RepairReport Report { get; }

    /// <param name="now">The current time.</param>
    /// <param name="cancellationToken">Cancels the repair.</param>
    /// <exception cref="AkkaKvException">The cluster failed.</exception>
    /// <exception cref="JournalInUseException">An application has written to a row that needed repair.</exception>
    public async Task RunAsync(DateTimeOffset now, CancellationToken cancellationToken)
    {
        // The indexes come first, so that each of their references is older than what the repair reads of the actor.
        await Concurrently.ForEachAsync(_listing.IndexesAsync(cancellationToken), log => ReadIndexAsync(log, cancellationToken))
            .ConfigureAwait(false);
        _hasEvents = await _listing.HasEventsAsync(cancellationToken).ConfigureAwait(false);
        // An interrupted repair leaves logs that look intact, and are spared, although they do not agree with each other yet.
        _checksAllActors = _scope.Loaded?.HasSparedLogs != false || _indexes.Values.Any(index => index.IsIncluded || index.LacksRows);
        await Concurrently.ForEachAsync(_listing.ActorsAsync(cancellationToken), actor => RepairAsync(actor, cancellationToken))
            .ConfigureAwait(false);
        // An index that was loaded on its own may get its events from another restore.
        if (!_hasEvents && _scope.Mode != RepairMode.Requested) return;

        var indexes = _indexes.OrderBy(index => index.Key.Id, StringComparer.Ordinal)
            .ThenBy(index => index.Key.Kind, StringComparer.Ordinal);
        await Concurrently.ForEachAsync(indexes, index => RebuildAsync(index.Value, now, cancellationToken)).ConfigureAwait(false);
        if (_scope.IsDryRun) return;
        await Concurrently.ForEachAsync(_misplaced, rows => _offsets.ReindexAsync(rows, cancellationToken)).ConfigureAwait(false);
    }

    private async Task ReadIndexAsync(ListedLog log, CancellationToken cancellationToken)
    {
        var index = new IndexRepair(log, _requests, _settings, _scope, _newWriter);
        try
        {
            await index.ReadAsync(cancellationToken).ConfigureAwait(false);
            _indexes[(log.Kind, log.Id)] = index;
        }
        catch (InvalidDataException) when (index.Map.End == 0)
        {
            // The application keeps keys of its own here.
        }
    }

    private IndexMap MapOf(string kind, string id) =>
        _indexes.GetOrAdd((kind, id), _ => new IndexRepair(_listing.Empty(kind, id), _requests, _settings, _scope, _newWriter)).Map;

    private async Task RepairAsync(ListedActor actor, CancellationToken cancellationToken)
    {
        var scan = new ActorScan(actor, _requests, _settings, _scope);
        if (!scan.IsIncluded && !_checksAllActors) return;
        ActorKeys? keys;
        try
        {
            keys = await scan.ReadAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (InvalidDataException)
        {
            _ends[actor.Id] = LogEndAfterRepair.Unknown;
            if (scan.IsIncluded && _scope.Mode == RepairMode.Requested) Report[ActorOutcome.Damaged].Add(actor.Id);
            return;
        }

        if (keys is null)
        {
            _ends[actor.Id] = LogEndAfterRepair.Unknown;
            return;
        }

        var cut = await CutAsync(actor, scan, keys, cancellationToken).ConfigureAwait(false);
        var (misplaced, backfilledTo) = await _offsets.CheckAsync(actor, cut, scan.IsReplaced, cancellationToken).ConfigureAwait(false);
        _ends[actor.Id] = new LogEndAfterRepair(cut.End, backfilledTo, scan.IsReplaced);
        if (misplaced.IsEmpty) return;
        _misplaced.Enqueue(misplaced);
        if (misplaced.Tags.Count > 0) Report.Reindexed.Add(actor.Id);
    }

    private async Task<ActorCut> CutAsync(ListedActor actor, ActorScan scan, ActorKeys keys, CancellationToken cancellationToken)
    {
        if (!scan.IsIncluded) return ActorCut.Unchanged(keys, ActorOutcome.Whole);
        if (!actor.Events.Exists && !IsNewInBackup(keys))
        {
            // The events are in another journal, or were deleted with their keys, so the snapshots stand on their own.
            if (!_scope.IsDryRun) await scan.KeepSnapshotsAsync(cancellationToken).ConfigureAwait(false);
            return ActorCut.Unchanged(keys, ActorOutcome.Whole);
        }

        var cut = ActorCut.Of(keys, _scope);
        Report[cut.Outcome].Add(actor.Id);
        if (cut.Outcome == ActorOutcome.Damaged)
        {
            if (!_scope.IsDryRun && cut.Head != keys.Head) await scan.WriteHeadAsync(cut.Head, cancellationToken).ConfigureAwait(false);
            return cut;
        }

        var kept = cut.Rows.Where(row => row.Last > cut.Head.DeletedTo).Select(row => row.Number).ToHashSet();
        var removed = keys.Rows.Where(row => row.Last > keys.Head.DeletedTo && !kept.Contains(row.Number));
        Report.AddRemovedEvents(removed.Sum(row => (long)row.Events));
        if (scan.HasSurplusRows) Report.RolledBack.Add(actor.Id);
        if (!_scope.IsDryRun) await scan.ApplyAsync(cut, cancellationToken).ConfigureAwait(false);
        return cut;
    }

    /// <summary>True if an actor without rows began during the backup, which has missed its rows but not its snapshots.</summary>
    private bool IsNewInBackup(ActorKeys keys) =>
        _hasEvents && _scope.Backup?.HoldId is not null && keys.Snapshots.All(snapshot => snapshot.Origin == KeyOrigin.Copied);

    private async Task RebuildAsync(IndexRepair index, DateTimeOffset now, CancellationToken cancellationToken)
    {
        if (await index.RebuildAsync(now, cancellationToken).ConfigureAwait(false)) Report.AddRebuiltIndex();
        if (!_scope.IsDryRun) await index.VoidAsync(IsDangling, cancellationToken).ConfigureAwait(false);
    }

    private bool IsDangling(Reference reference, bool isLoaded)
    {
        if (!_ends.TryGetValue(reference.PersistenceId, out var end) && !_checksAllActors) return false;
        if (reference.BackfillRow > 0)
        {
            var isDecided = reference.BackfillRow <= end.BackfilledTo;
            // A running query may be about to record its reference in the next row.
            var mayBeNext = reference.BackfillRow - 1 == end.BackfilledTo && reference.Row + reference.Events - 1 <= end.Events;
            return !isDecided && (!mayBeNext || isLoaded || end.IsReplaced);
        }

        // A running writer may be about to write the next row.
        var mayBePending = reference.Row - 1 == end.Events && !isLoaded && !end.IsReplaced;
        return reference.Row > end.Events && !mayBePending;
    }

    /// <summary>Where an actor's logs end; all zeros for an actor without keys.</summary>
    /// <param name="Events">The highest sequence number.</param>
    /// <param name="BackfilledTo">The end of the backfill log.</param>
    /// <param name="IsReplaced">True if the actor has returned to the state of a backup.</param>
    private readonly record struct LogEndAfterRepair(long Events, long BackfilledTo, bool IsReplaced)
    {
        /// <summary>Keeps all references to an actor.</summary>
        public static LogEndAfterRepair Unknown => new(long.MaxValue, long.MaxValue, IsReplaced: false);
    }
}
