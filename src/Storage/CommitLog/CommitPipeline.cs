using System.Diagnostics;

namespace AkkaKv.Storage;

/// <summary>
/// The write path: takes commits from the queue in groups, makes each group durable and then readable, and tells its callers. All of it is
/// the log thread's.
/// </summary>
/// <remarks>
/// <para><b>Outline:</b></para>
/// <code>
/// until the queue is closed and empty:
///     take a commit group: the batches that wait, up to a limit; or one other request      CommitQueue
///     slow down if flushes or compactions are behind                                       WriteThrottle
///     if the open memtable has no room for the group:
///         stall while there are too many immutable memtables or tables in level 0          WriteThrottle
///         seal the log, begin the next one, and a memtable for its rows                    CommitLog, VersionSet
///     number the rows
///     append the group to the log and sync it, and insert its rows into the memtable       CommitLog, Memtable
///     tell the keeper of notes
///     publish the last number: from here on readers see the rows                           VersionSet
///     complete the commits
/// </code>
/// <para><b>Invariants:</b></para>
/// <list type="number">
/// <item>A row is visible only after its record is durable. With <see cref="StorageOptions.SyncInterval"/> it is visible after the append,
/// and the sync follows. Rows may be in the memtable before that: readers pass over those whose number is not published.</item>
/// <item>A memtable holds the rows of one log, all of them and no others. So a log can go when its memtable is a table.</item>
/// <item>A range drop or a flush is served alone, and after a sync: it says something about all rows before it, which must not be lost
/// behind it.</item>
/// <item>After any failure nothing more is written. Going on could acknowledge a row behind a hole.</item>
/// </list>
/// <para><b>Why groups.</b> A sync takes about as long for one batch as for a hundred. With one for each batch, a disk that syncs in 0.1 ms
/// takes 8,000 batches a second from however many writers; 64 writers that share syncs get 20 times that through. No commit waits for a
/// group to fill: what arrives during one sync is the next group.</para>
/// <para><b>Why one thread.</b> In pebble every caller inserts its own rows and waits until all earlier ones are published. Here one thread
/// numbers, writes, inserts and publishes, so the order needs no lock, and the skip list no atomic steps. The price is that insertion could
/// hold up the sync: a large group in no order is inserted while the <see cref="Companion"/> syncs it, which makes random fills a third
/// faster. For small groups, and for rows in ascending order, the handover takes longer than the insertion.</para>
/// </remarks>
internal sealed class CommitPipeline(
    StorageOptions options,
    StoreHealth health,
    VersionSet versions,
    CommitQueue queue,
    CommitLog log,
    WriteThrottle throttle,
    Flusher flusher,
    CompactionScheduler compactions)
{
    /// <summary>The rows of a group of this size take so long to insert that a handover is worth it.</summary>
    private const int OverlappedGroupBytes = 16 << 10;

    /// <summary>Owned by the log thread.</summary>
    private readonly BatchOrder _order = new();

    /// <summary>The log thread: one group after the other until the store is closed.</summary>
    public void Run()
    {
        var group = new List<Commit>();
        while (queue.TakeGroup(group, options.CommitGroupLimitBytes, log.UntilSyncIsDue))
        {
            try
            {
                Serve(group);
            }
            catch (Exception failure)
            {
                health.BecomeReadOnly(failure);
                foreach (var commit in group)
                    commit.Fail(new StorageReadOnlyException(health.State.Cause!));
            }

            group.Clear();
        }

        End();
    }

    /// <param name="group">Batches, or one other request; empty if a sync is due before one has come.</param>
    private void Serve(List<Commit> group)
    {
        if (group.Count == 0 || group[0].Batch is null)
            log.Sync();
        if (group.Count == 0)
            return;

        if (group[0].Drop is not null)
            DropRange(group[0]);
        else if (group[0].Batch is null)
            Flush(group[0]);
        else
            Commit(group);

        if (log.UntilSyncIsDue == TimeSpan.Zero)
            log.Sync();
    }

    private void Commit(List<Commit> group)
    {
        var bytes = 0L;
        foreach (var commit in group)
            bytes += commit.Batch!.ByteSize;
        MakeRoom(bytes);

        var sequence = versions.VisibleSequence;
        foreach (var commit in group)
            commit.LastSequence = sequence += (ulong)commit.Batch!.Count;

        if (bytes >= OverlappedGroupBytes && group.Exists(commit => BatchOrder.Changes(commit.Batch!)))
        {
            WriteAndInsert(group);
        }
        else
        {
            log.Write(group);
            Insert(group);
        }

        if (options.NoteKeeper is { } keeper)
        {
            foreach (var commit in group)
                keeper.Take(commit.LastSequence, commit.Batch!.Note.Span);
        }

        versions.Publish(sequence);
        foreach (var commit in group)
            commit.Succeed(commit.LastSequence);
    }

    private void MakeRoom(long bytes)
    {
        var memtable = versions.Current.Open;
        throttle.SlowDown(bytes);
        if (!memtable.IsEmpty && memtable.UsedBytes + bytes > options.MemtableLimitBytes)
            BeginNextMemtable();
    }

    private void BeginNextMemtable()
    {
        throttle.WaitForCapacity();
        var next = new Memtable(log.BeginNext(), options.MemtableLimitBytes);
        versions.BeginMemtable(next);
        next.Release();
    }

    /// <summary>A method of its own, because what its delegates capture is allocated where it begins.</summary>
    private void WriteAndInsert(List<Commit> group) => log.Write(group, meanwhile: () => Insert(group));

    private void Insert(List<Commit> group)
    {
        // Only the log thread replaces the open memtable, so it needs no reference of its own.
        var memtable = versions.Current.Open;
        foreach (var commit in group)
        {
            var batch = commit.Batch!;
            memtable.Add(commit.LastSequence - (ulong)batch.Count + 1, batch, _order);
        }
    }

    private void DropRange(Commit request)
    {
        Debug.Assert(log.SyncedSequence == versions.VisibleSequence || !health.AcceptsCommits);
        var (from, until) = request.Drop!.Value;
        versions.DropRange(from, until, request.DropUpTo);
        compactions.RetryStuckTables();
        request.Succeed(log.SyncedSequence);
    }

    private void Flush(Commit request)
    {
        if (!versions.Current.Open.IsEmpty)
            BeginNextMemtable();
        flusher.Await(request);
    }

    private void End()
    {
        try
        {
            log.Sync();
            if (health.AcceptsCommits)
                log.MarkClosed();
        }
        catch (IOException)
        {
            // Everything acknowledged is durable; the next opening will only take this stop for a crash.
        }
    }
}
