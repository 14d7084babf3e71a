namespace AkkaKv.Node;

/// <summary>
/// This node's part in one run of <c>akkakv compact</c>. It purges the partitions that it leads, waits until the other members have purged
/// theirs, and then compacts its stores. A blocked purge does not prevent the compaction.
/// </summary>
internal sealed class ForcedCompaction(NodeContext node, NodeDisk disk, ReclaimHandle reclaim, NodePurge purge, long run)
{
    /// <summary>A purge that finds stray copies starts their handoff, so a retry often succeeds.</summary>
    private const int PurgeAttempts = 3;

    private const string RingChanged = "the ring changed during the run";

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>Replaced, never modified, and only by <see cref="RunAsync"/>.</summary>
    private volatile MemberCompactionInfo _progress = new()
    {
        State = MemberCompactionInfo.Purging,
        Run = run,
        TableBytesBefore = reclaim.Space.TableBytes,
    };

    /// <summary>The current progress. Thread-safe.</summary>
    public MemberCompactionInfo Progress =>
        _progress is var progress && progress.IsRunning ? progress with { TableBytes = reclaim.Space.TableBytes } : progress;

    /// <summary>Does the work. Never throws: <see cref="Progress"/> reports a failure.</summary>
    public async Task RunAsync(Ring ring, CancellationToken cancellation)
    {
        try
        {
            // Include recent writes in the size before the run.
            foreach (var store in disk.Stores) await store.FlushAsync().WaitAsync(cancellation).ConfigureAwait(false);
            _progress = _progress with { TableBytesBefore = reclaim.Space.TableBytes };
            await PurgeAsync(ring, cancellation).ConfigureAwait(false);

            _progress = _progress with { State = MemberCompactionInfo.Waiting };
            foreach (var member in ring.Members.Where(member => member.ReplicaId != node.Self))
            {
                while (await reclaim.Compaction.QueryAsync(member, run).ConfigureAwait(false) is { State: MemberCompactionInfo.Purging })
                    await Task.Delay(PollInterval, node.Time, cancellation).ConfigureAwait(false);
            }

            _progress = _progress with { State = MemberCompactionInfo.Compacting };
            foreach (var store in disk.Stores) await store.CompactAsync().WaitAsync(cancellation).ConfigureAwait(false);
            foreach (var index in disk.KeyIndexes) await index.CompactAsync().WaitAsync(cancellation).ConfigureAwait(false);
            await reclaim.Space.ForceRefreshAsync().ConfigureAwait(false);
            _progress = _progress with
            {
                State = MemberCompactionInfo.Done,
                TableBytes = reclaim.Space.TableBytes,
                Remaining = reclaim.Space.Latest is { } estimate ? estimate.TombstoneRows + estimate.ExpiredRows : null,
                BlockedBy = _progress.BlockedBy ?? reclaim.Blockers.OfClock(),
            };
        }
        catch (Exception e)
        {
            var error = cancellation.IsCancellationRequested ? "the node is stopping" : e.Message;
            _progress = _progress with { State = MemberCompactionInfo.Failed, TableBytes = reclaim.Space.TableBytes, Error = error };
        }
    }

    /// <summary>Surveys every partition instead of trusting the estimates, which do not cover tables written by older releases.</summary>
    private async Task PurgeAsync(Ring ring, CancellationToken cancellation)
    {
        var pending = MaintenanceOrder.PartitionsLedBy(ring, node.Self).ToList();
        _progress = _progress with { Partitions = pending.Count };
        string? lastingBlocker = null;
        for (var attempt = 0; attempt < PurgeAttempts && pending.Count > 0; attempt++)
        {
            if (attempt > 0) await Task.Delay(RetryDelay, node.Time, cancellation).ConfigureAwait(false);
            var blocked = new List<int>();
            foreach (var partition in pending)
            {
                if (BlockerOf(ring, partition) is { } blocker)
                {
                    lastingBlocker = blocker;
                    continue;
                }

                var result = await purge.RunAsync(partition, PurgeScope.All, cancellation).ConfigureAwait(false);
                if (result.BlockedBy is not null) blocked.Add(partition);
                lastingBlocker ??= result.HeldBackBy;
                _progress = _progress with
                {
                    PartitionsPurged = _progress.PartitionsPurged + (result.BlockedBy is null ? 1 : 0),
                    Removed = _progress.Removed + result.Removed,
                    BlockedBy = result.BlockedBy ?? _progress.BlockedBy,
                };
            }

            pending = blocked;
        }

        if (pending.Count == 0 || lastingBlocker is not null) _progress = _progress with { BlockedBy = lastingBlocker };
    }

    private string? BlockerOf(Ring ring, int partition)
    {
        var current = node.Ring!;
        if (current.Document.Partitions.Length != ring.Document.Partitions.Length) return RingChanged;
        var isLeader = MaintenanceOrder.LeaderOf(current, partition).ReplicaId == node.Self;
        return reclaim.Blockers.Of(current, partition) ?? (isLeader ? null : RingChanged);
    }
}
