using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// Keeps the rows of a <see cref="ChangeLog"/> current: saves its coverage, trims its journals, and stores and expires the logs of former
/// members. Call it while holding the log's lock.
/// </summary>
/// <param name="environment">The node.</param>
/// <param name="logged">The logged prefixes.</param>
/// <param name="logLock">The log's lock.</param>
/// <param name="published">Returns the position up to which all rows have been committed.</param>
internal sealed class ChangeLogUpkeep(ChangeLogEnvironment environment, LoggedPrefixes logged, Lock logLock, Func<long> published)
{
    private const long PauseMilliseconds = 1_000;
    private const int BatchRows = 4_096;
    private const int TrimBytes = 1024 * 1024;

    /// <summary>The former members whose logs are here, and until when each is kept, in Unix milliseconds.</summary>
    private readonly Dictionary<ReplicaId, long> _formerMembers = [];
    private long? _startedAt;
    private bool _isRunning;

    /// <summary>True if the stored state is from an earlier start.</summary>
    private bool _isStateOutdated;

    /// <summary>True if the stored coverage must be deleted, because it may claim changes that were not logged.</summary>
    private bool _isCoverageInvalid;

    public bool HasRows => _formerMembers.Count > 0 || _isCoverageInvalid || logged.Journals.Any(journal => journal.First is not null);

    /// <summary>False if no earlier start has saved the log's state.</summary>
    public bool HasSavedBefore { get; private set; } = true;

    private ChangeStore Store => environment.Store;

    private ReplicaId Self => environment.Self;

    private bool MustSave => logged.HasUnsaved || _isCoverageInvalid || (_isStateOutdated && !logged.IsEmpty);

    /// <summary>Reads what earlier starts have stored. Returns the highest position in use.</summary>
    public long Load(Ring? ring)
    {
        _isStateOutdated = true;
        try
        {
            foreach (var (origin, journal) in Store.Journals())
            {
                if (origin != Self) _formerMembers.TryAdd(origin, Store.StateOf(origin)?.KeepUntil ?? 0);
                else if (journal is not (ChangeRows.StateJournal or ChangeRows.CoverageJournal))
                    Store.Load(Self, logged.JournalOf(journal));
            }

            var (stored, coverage) = (Store.StateOf(Self), Store.CoverageOf(Self).ToList());
            HasSavedBefore = stored is not null;
            // Each start saves the state. Until an upgrade is finalized, one that did not may have run a release that logs nothing.
            var isValid = stored is { } state && state.Stores == environment.StoresHash
                && (state.Start == environment.Start - 1 || (ring is not null && GatedFeature.Feeds.IsEnabledIn(ring.Document)));
            _isCoverageInvalid = !isValid && coverage.Count > 0;
            foreach (var prefix in isValid ? coverage : []) logged.Restore(prefix, environment.Now);
        }
        catch (Exception e) when (ChangeStore.IsDiskFailure(e))
        {
            // The other owners' logs make up for this one.
            _isCoverageInvalid = true;
        }

        return logged.Journals.Max(journal => journal.LastPosition);
    }

    /// <summary>Starts the work that is due, unless it is running.</summary>
    public void Start()
    {
        if (_isRunning || !(MustSave || OutdatedJournal() is not null || ExpiredMember() is not null)) return;
        (_isRunning, _startedAt) = (true, environment.Now);
        environment.RunInBackground(RunAsync);
    }

    /// <summary>Like <see cref="Start"/>, but lets many new prefixes share one sync.</summary>
    public void StartUnlessRecent()
    {
        if (_startedAt is not { } at || environment.Now - at >= PauseMilliseconds) Start();
    }

    /// <summary>Stores rows from the log of a leaving member.</summary>
    public void Import(ChangeImport import, Action<ReplicaReply> respond)
    {
        var batch = new WriteBatch();
        foreach (var (key, value) in import.Rows.Where(row => ChangeRows.Contains(row.Key.Span)))
        {
            var (origin, journal, _) = ChangeRows.ReadKey(key.Span);
            if (origin == Self) continue;
            if (journal == ChangeRows.StateJournal) _formerMembers[origin] = ChangeRows.ReadState(value.Span).KeepUntil;
            else _formerMembers.TryAdd(origin, 0);
            batch.Put(key.Span, value.Span);
        }

        environment.RunInBackground(async () => respond(await TryCommitAsync(Store.Stores[0], batch).ConfigureAwait(false)
            ? new ReplicaStored()
            : new ReplicaRefusal(RefusalReason.ReadOnly, "its store is not accepting writes")));
    }

    private static async Task<bool> TryCommitAsync(IStorageEngine store, WriteBatch batch)
    {
        try
        {
            if (batch.Count > 0) await store.CommitAsync(batch).ConfigureAwait(false);
            return true;
        }
        catch (Exception e) when (ChangeStore.IsDiskFailure(e))
        {
            return false;
        }
    }

    private ChangeJournal? OutdatedJournal() =>
        logged.Journals.FirstOrDefault(journal => journal.First is { } first && journal.IsOutdated(first, environment.WallTime));

    private ReplicaId? ExpiredMember() =>
        _formerMembers.Where(member => member.Value <= environment.WallTime).Select(member => (ReplicaId?)member.Key).FirstOrDefault();

    /// <summary>After a failure of the disk, the next sweep tries again.</summary>
    private async Task RunAsync()
    {
        try
        {
            if (!await SaveAsync().ConfigureAwait(false)) return;
            foreach (var journal in Locked(() => logged.Journals.ToList()))
            {
                var hasMore = true;
                while (hasMore) hasMore = await TrimAsync(journal).ConfigureAwait(false);
            }

            if (Locked(ExpiredMember) is { } member) await DeleteLogAsync(member).ConfigureAwait(false);
        }
        catch (Exception e) when (ChangeStore.IsDiskFailure(e))
        {
            // The store reports its own failures.
        }
        finally
        {
            lock (logLock)
            {
                _isRunning = false;
                logged.RemoveEmptyJournals();
            }
        }
    }

    private async Task<bool> SaveAsync()
    {
        if (!Locked(() => MustSave)) return true;
        if (_isCoverageInvalid && !await DeleteAsync(Self, fromJournal: ChangeRows.CoverageJournal).ConfigureAwait(false)) return false;
        var unsaved = Locked(logged.TakeUnsaved);
        var isDurable = true;
        foreach (var prefixes in unsaved.Chunk(BatchRows).DefaultIfEmpty([]))
        {
            var batch = new WriteBatch();
            batch.Put(ChangeRows.StateKeyOf(Self), ChangeRows.ValueOf(new LogState(environment.Start, environment.StoresHash, 0)));
            foreach (var (prefix, coverage) in prefixes)
            {
                var key = ChangeRows.CoverageKeyOf(Self, prefix.Journal.Id, prefix.Prefix.Span);
                if (coverage is { } saved) batch.Put(key, ChangeRows.ValueOf(saved));
                else batch.Delete(key);
            }

            isDurable = isDurable && await TryCommitAsync(Store.Stores[0], batch).ConfigureAwait(false);
        }

        lock (logLock)
        {
            logged.OnSaved(unsaved, isDurable);
            (_isCoverageInvalid, _isStateOutdated) = (false, _isStateOutdated && !isDurable);
        }

        return isDurable;
    }

    /// <summary>Removes some of a journal's outdated rows. Returns true if there may be more.</summary>
    private async Task<bool> TrimAsync(ChangeJournal journal)
    {
        var now = environment.WallTime;
        if (!Locked(() => journal.First is { } first && journal.IsOutdated(first, now))) return false;
        var (after, until) = Locked(() => (journal.RemovedThrough, published()));
        var through = TruncateCoverage(journal, after, until, now);
        if (through > after)
        {
            if (!await SaveAsync().ConfigureAwait(false)) return false;
            var from = RowKey.After(ChangeRows.KeyOf(Self, journal.Id, after));
            foreach (var store in Store.Stores)
            {
                var rows = store.Scan(from, RowKey.After(ChangeRows.KeyOf(Self, journal.Id, through)));
                if (!await TryCommitAsync(store, DeletionOf(rows)).ConfigureAwait(false)) return false;
            }
        }

        var committed = Locked(() => journal.LastPosition <= published() ? journal.LastPosition : -1);
        var next = Store.FirstOf(Self, journal.Id, through);
        lock (logLock)
        {
            journal.RemovedThrough = through;
            // A row that is still being committed is not found, but keeps the journal from being empty.
            if (next is not null || journal.LastPosition == committed) journal.First = next;
        }

        return through > after;
    }

    /// <summary>Excludes the next outdated rows from the coverage of their prefixes. Returns the position of the last one.</summary>
    private long TruncateCoverage(ChangeJournal journal, long after, long until, long now)
    {
        var (through, bytes) = (after, 0);
        List<LoggedPrefix> matches = [];
        foreach (var row in Store.RowsOf(Self, journal.Id, after))
        {
            var position = ChangeRows.ReadKey(row.Key.Span).Position;
            lock (logLock)
            {
                if (position > until || bytes >= TrimBytes || !journal.IsOutdated(ChangeRows.ReadMark(row.Value.Span), now)) break;
                foreach (var change in ChangeRows.ReadChanges(position, row.Value))
                {
                    foreach (var prefix in logged.Match(change.Key, matches))
                    {
                        if (prefix.Journal == journal) logged.Truncate(prefix, change.Position);
                    }
                }
            }

            through = position;
            bytes += ChangeRows.BytesOf(row.Value.Span);
        }

        return through;
    }

    private async Task DeleteLogAsync(ReplicaId member)
    {
        if (!await DeleteAsync(member, ChangeRows.StateJournal).ConfigureAwait(false)) return;
        lock (logLock) _formerMembers.Remove(member);
    }

    /// <summary>Deletes an origin's rows in the first store, from a journal on.</summary>
    private async Task<bool> DeleteAsync(ReplicaId origin, long fromJournal)
    {
        var (store, from) = (Store.Stores[0], ChangeRows.KeyOf(origin, fromJournal, 0));
        while (true)
        {
            var rows = store.Scan(from, ChangeRows.EndOf(origin, ChangeRows.CoverageJournal)).Take(BatchRows)
                .Select(row => new StorageRow(row.Key.ToArray(), default)).ToList();
            if (rows.Count == 0) return true;
            if (!await TryCommitAsync(store, DeletionOf(rows)).ConfigureAwait(false)) return false;
            from = RowKey.After(rows[^1].Key.Span);
        }
    }

    private static WriteBatch DeletionOf(IEnumerable<StorageRow> rows)
    {
        var batch = new WriteBatch();
        foreach (var row in rows) batch.Delete(row.Key.Span);
        return batch;
    }

    private T Locked<T>(Func<T> read)
    {
        lock (logLock) return read();
    }
}
