using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Removes the rows that exceed the limits of their journal, after it has saved the coverage without them.</summary>
internal sealed class JournalTrimmer(
    ChangeLogEnvironment environment, LoggedPrefixes logged, Lock logLock, CommitOrder commits, StoredCoverage coverage)
{
    private const int StepBytes = 1024 * 1024;

    /// <summary>Read it under the log's lock.</summary>
    public bool IsDue => logged.Journals.Any(journal => journal.HasOutdatedRow(environment.WallTime));

    private ChangeStore Store => environment.Store;

    private ReplicaId Self => environment.Self;

    public async Task TrimAsync()
    {
        List<ChangeJournal> journals;
        lock (logLock) journals = [.. logged.Journals];
        foreach (var journal in journals)
        {
            var hasMore = true;
            while (hasMore) hasMore = await StepAsync(journal).ConfigureAwait(false);
        }
    }

    /// <summary>Removes some of a journal's outdated rows. Returns true if there may be more.</summary>
    private async Task<bool> StepAsync(ChangeJournal journal)
    {
        var now = environment.WallTime;
        long after, until;
        lock (logLock)
        {
            if (!journal.HasOutdatedRow(now)) return false;
            (after, until) = (journal.RemovedThrough, commits.Published);
        }

        var through = TruncateCoverage(journal, after, until, now);
        if (through > after)
        {
            await coverage.SaveAsync().ConfigureAwait(false);
            await Store.DeleteAsync(Self, journal.Id, after, through).ConfigureAwait(false);
        }

        FindFirstRow(journal, through);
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
                if (position > until || bytes >= StepBytes || !journal.IsOutdated(ChangeRows.ReadMark(row.Value.Span), now)) break;
                foreach (var change in ChangeRows.ReadChanges(position, row.Value))
                {
                    foreach (var prefix in logged.Match(change.Key, matches))
                    {
                        if (prefix.Journal == journal) logged.Truncate(prefix, change.Position, change.Time);
                    }
                }
            }

            through = position;
            bytes += ChangeRows.BytesOf(row.Value.Span);
        }

        return through;
    }

    private void FindFirstRow(ChangeJournal journal, long removedThrough)
    {
        long committed;
        lock (logLock) committed = commits.Published;
        var first = Store.FirstOf(Self, journal.Id, removedThrough);
        lock (logLock)
        {
            journal.RemovedThrough = removedThrough;
            // A row that is still being committed is not found, but keeps the journal from being empty.
            if (first is not null || journal.LastPosition <= committed) journal.First = first;
        }
    }
}
