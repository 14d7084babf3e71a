using System.Diagnostics;

namespace AkkaKv.Storage;

/// <summary>
/// The write path. Takes commits from the queue in groups, makes each group durable and then visible, and completes its requests. Runs
/// entirely on the log thread.
/// </summary>
/// <remarks>
/// <para><b>Outline:</b></para>
/// <code>
/// until the queue is closed and empty:
///     take a commit group: queued batches up to a size limit, or one other request         CommitQueue
///     slow down if flushes or compactions are behind                                       WriteThrottle
///     if the group does not fit in the active memtable:
///         stall while there are too many immutable memtables or level 0 tables             WriteThrottle
///         seal the log, and start a new log and memtable                                   CommitLog, VersionSet
///     assign sequence numbers
///     append the group to the log, sync it, and insert its rows into the memtable          CommitLog, Memtable
///     pass the notes to the note keeper
///     publish the last sequence number, which makes the rows visible                       VersionSet
///     report the written keys to running ingestions                                        RangeWatchers
///     complete the commits
/// </code>
/// <para><b>Invariants:</b></para>
/// <list type="number">
/// <item>A row is visible only after its record is durable. With <see cref="StorageOptions.SyncInterval"/> it is visible after the append,
/// and the sync follows. Rows may reach the memtable earlier, but readers skip unpublished sequence numbers.</item>
/// <item>A memtable holds exactly the rows of one log, so a log is obsolete once its memtable is flushed.</item>
/// <item>Any other request runs alone and after a sync. It refers to all earlier rows, so they must be durable first.</item>
/// <item>Nothing is written after a failure. Continuing could acknowledge a row that follows a hole in the log.</item>
/// </list>
/// <para><b>Why group commit.</b> A sync takes about as long for one batch as for a hundred. With one sync per batch, a disk that syncs in
/// 0.1 ms accepts 8,000 batches per second regardless of the number of writers; 64 writers that share syncs reach 20 times that. No commit
/// waits for a group to fill: the commits that arrive during one sync form the next group.</para>
/// <para><b>Why one thread.</b> In Pebble, every caller inserts its own rows and waits until all earlier ones are published. Here a single
/// thread numbers, writes, inserts and publishes, so ordering needs no lock and the skip list needs no atomic operations. The drawback is
/// that insertion can delay the sync. A large unsorted group is therefore inserted while the <see cref="Companion"/> syncs it, which makes
/// random fills a third faster. For small or sorted groups, the thread handoff costs more than the insertion.</para>
/// </remarks>
internal sealed class CommitPipeline(
    StorageOptions options,
    StoreHealth health,
    VersionSet versions,
    CommitQueue queue,
    CommitLog log,
    WriteThrottle throttle,
    Flusher flusher,
    CompactionScheduler compactions,
    RangeWatchers watchers)
{
    /// <summary>The group size at which insertion takes long enough to justify a thread handoff. Hashed keys are much faster.</summary>
    private readonly int _overlappedGroupBytes = options.HasHashedKeys ? 512 << 10 : 16 << 10;

    /// <summary>Owned by the log thread.</summary>
    private readonly BatchOrder _order = new();

    private readonly MemtableLimit _limit = new(options);

    private readonly ChunkPool _chunks = new(options.MemtableLimitBytes);

    /// <summary>Set once the active memtable is half full, so that a store with few writes needs space for only one log.</summary>
    private bool _hasRequestedSpareLog;

    /// <summary>The body of the log thread. Processes groups until the store is closed.</summary>
    public void Run()
    {
        var group = new List<Commit>();
        while (queue.TakeGroup(group, options.CommitGroupLimitBytes, log.UntilSyncIsDue))
        {
            try
            {
                Process(group);
            }
            catch (Exception failure)
            {
                health.BecomeReadOnly(failure);
                foreach (var commit in group)
                    commit.Fail(new StorageReadOnlyException(health.State.Cause!));
            }
        }

        End();
    }

    /// <param name="group">Batches or one other request. Empty if a sync became due while the queue was idle.</param>
    private void Process(List<Commit> group)
    {
        if (group.Count == 0 || group[0].Batch is null)
            log.Sync();
        if (group.Count == 0)
            return;

        if (group[0].Drop is not null)
            DropRange(group[0]);
        else if (group[0].Ingestion is not null)
            Ingest(group[0]);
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
        EnsureCapacity(bytes);

        var sequence = versions.VisibleSequence;
        foreach (var commit in group)
            commit.LastSequence = sequence += (ulong)commit.Batch!.Count;

        if (group.Exists(static commit => commit.Batch!.Reused is not null))
        {
            Insert(group);
            log.Write(group, versions.Current.Open);
        }
        else if (bytes >= _overlappedGroupBytes && group.Exists(commit => BatchOrder.Changes(commit.Batch!)))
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
        versions.CommittedBytes += bytes;
        watchers.OnCommitted(group);
        foreach (var commit in group)
            commit.Succeed(commit.LastSequence);
    }

    private void EnsureCapacity(long bytes)
    {
        var memtable = versions.Current.Open;
        throttle.SlowDown(bytes, fullness: (double)memtable.UsedBytes / _limit.Bytes);
        if (!memtable.IsEmpty && memtable.UsedBytes + bytes > _limit.Bytes)
        {
            BeginNextMemtable();
        }
        else if (!_hasRequestedSpareLog && memtable.UsedBytes > _limit.Bytes / 2)
        {
            _hasRequestedSpareLog = true;
            flusher.RequestSpareLog();
        }
    }

    private void BeginNextMemtable()
    {
        throttle.WaitForCapacity();
        var next = new Memtable(log.BeginNext(), options, _chunks);
        versions.BeginMemtable(next);
        next.Release();
        _limit.ChooseNext();
        _hasRequestedSpareLog = false;
    }

    /// <summary>A separate method, so that the closure is allocated only on this path.</summary>
    private void WriteAndInsert(List<Commit> group) => log.Write(group, concurrently: () => Insert(group));

    private void Insert(List<Commit> group)
    {
        // Only the log thread replaces the active memtable, so it does not need to acquire a reference.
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
        watchers.Fail(from, until, "its range was dropped");
        compactions.RetryStuckTables();
        request.Succeed(log.SyncedSequence);
    }

    private void Ingest(Commit request)
    {
        if (request.Ingestion!.Install() is { } rejection)
            request.Fail(rejection);
        else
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
        _chunks.Close();
        try
        {
            log.Sync();
            if (health.AcceptsCommits)
                log.MarkClosed();
        }
        catch (IOException)
        {
            // Without a sync interval, every acknowledged commit is already durable. Recovery treats this shutdown as a crash.
        }
    }
}
