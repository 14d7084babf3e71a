using AkkaKv.Protocol;
using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>Loads and saves the state of a <see cref="ChangeLog"/> and the coverage of its <see cref="LoggedPrefixes"/>.</summary>
/// <remarks>Read its properties under the log's lock. Run one of its asynchronous methods at a time, without the lock.</remarks>
internal sealed class StoredCoverage(ChangeLogEnvironment environment, LoggedPrefixes logged, Lock logLock)
{
    /// <summary>True until this start has saved the state.</summary>
    private bool _isStateOutdated = true;

    /// <summary>True if the stored coverage must be deleted, because it may claim changes that were not logged.</summary>
    public bool IsInvalid { get; private set; } = true;

    /// <summary>False if no earlier start has saved the log's state.</summary>
    public bool HasSavedBefore { get; private set; } = true;

    /// <summary>True while something is logged, but this start has not saved the state.</summary>
    public bool AwaitsFirstSave => _isStateOutdated && !logged.IsEmpty;

    public bool MustSave => logged.HasUnsaved || IsInvalid || AwaitsFirstSave;

    private ChangeStore Store => environment.Store;

    private ReplicaId Self => environment.Self;

    /// <summary>Restores the prefixes that earlier starts have logged. Unless this succeeds, the stored coverage is invalid.</summary>
    public void Load(Ring? ring)
    {
        var stored = Store.StateOf(Self);
        var coverage = Store.CoverageOf(Self).ToList();
        HasSavedBefore = stored is not null;
        // Each start saves the state. Unless a ring rules it out, one that did not may have run a release that logs nothing.
        var isValid = stored is { } state && state.Stores == environment.StoresHash
            && (state.Start == environment.Start - 1 || ring is not null);
        IsInvalid = !isValid && coverage.Count > 0;
        foreach (var prefix in isValid ? coverage : []) logged.Restore(prefix, environment.Now);
    }

    /// <summary>Makes the current coverage durable.</summary>
    public async Task SaveAsync()
    {
        lock (logLock)
        {
            if (!MustSave) return;
        }

        if (IsInvalid) await Store.DeleteAsync(Self, fromJournal: ChangeRows.CoverageJournal).ConfigureAwait(false);
        List<(LoggedPrefix Prefix, Coverage? Coverage)> unsaved;
        lock (logLock) (unsaved, IsInvalid) = (logged.TakeUnsaved(), false);
        var isDurable = false;
        try
        {
            foreach (var prefixes in unsaved.Chunk(ChangeStore.BatchRows).DefaultIfEmpty([]))
                await Store.Stores[0].CommitAsync(BatchOf(prefixes)).ConfigureAwait(false);
            isDurable = true;
        }
        finally
        {
            lock (logLock)
            {
                logged.OnSaved(unsaved, isDurable);
                _isStateOutdated &= !isDurable;
            }
        }
    }

    /// <summary>Restarts the coverage after the changes logged so far, and drops the stored one, with that of inherited logs.</summary>
    /// <remarks>It reads no rows, because they may be corrupt.</remarks>
    public async Task DiscardAsync(CommitOrder commits)
    {
        var store = Store.Stores[0];
        var upTo = store.SyncedSequence;
        lock (logLock)
        {
            logged.Restart(commits.NextPosition(), environment.WallTime);
            commits.PublishPosition();
        }

        await store.DropRangeAsync(ChangeRows.Start, ChangeRows.End, upTo).ConfigureAwait(false);
        lock (logLock) (IsInvalid, _isStateOutdated) = (false, true);
    }

    private WriteBatch BatchOf(IEnumerable<(LoggedPrefix Prefix, Coverage? Coverage)> prefixes)
    {
        var batch = new WriteBatch();
        batch.Put(ChangeRows.StateKeyOf(Self), ChangeRows.ValueOf(new LogState(environment.Start, environment.StoresHash, 0)));
        foreach (var (prefix, coverage) in prefixes)
        {
            var key = ChangeRows.CoverageKeyOf(Self, prefix.Journal.Id, prefix.Prefix.Span);
            if (coverage is { } saved) batch.Put(key, ChangeRows.ValueOf(saved));
            else batch.Delete(key);
        }

        return batch;
    }
}
