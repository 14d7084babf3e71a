namespace AkkaKv.Node;

/// <summary>
/// This node's part in one run of <c>akkakv compact</c>. It purges the partitions that it leads, waits until the other members have purged
/// theirs, and then compacts its stores. A blocked purge does not prevent the compaction.
/// </summary>
/// <param name="parts">This node.</param>
/// <param name="purge">Runs the purges.</param>
/// <param name="cluster">Queries the other members.</param>
/// <param name="run">The number of the run.</param>
internal sealed class ForcedCompaction(NodeParts parts, NodePurge purge, ClusterCompaction cluster, long run)
{
    /// <summary>A purge that finds stray copies starts their handoff, so a retry often succeeds.</summary>
    private const int PurgeAttempts = 3;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private readonly NodeContext _node = parts.Context;

    /// <summary>Replaced, never modified, and only by <see cref="RunAsync"/>.</summary>
    private volatile MemberCompactionInfo _progress = new()
    {
        State = MemberCompactionInfo.Purging,
        Run = run,
        TableBytesBefore = parts.Space.TableBytes,
    };

    /// <summary>The current progress. Thread-safe.</summary>
    public MemberCompactionInfo Progress =>
        _progress is var progress && progress.IsRunning ? progress with { TableBytes = parts.Space.TableBytes } : progress;

    /// <summary>Does the work. Never throws: <see cref="Progress"/> reports a failure.</summary>
    public async Task RunAsync(Ring ring, CancellationToken cancellation)
    {
        try
        {
            // Include recent writes in the size before the run.
            foreach (var store in parts.Disk.Stores) await store.FlushAsync().WaitAsync(cancellation).ConfigureAwait(false);
            _progress = _progress with { TableBytesBefore = parts.Space.TableBytes };
            await PurgeAsync(ring, cancellation).ConfigureAwait(false);

            _progress = _progress with { State = MemberCompactionInfo.Waiting };
            foreach (var member in ring.Members.Where(member => member.ReplicaId != _node.Self))
            {
                while (await cluster.QueryAsync(member, run).ConfigureAwait(false) is { State: MemberCompactionInfo.Purging })
                    await Task.Delay(PollInterval, _node.Time, cancellation).ConfigureAwait(false);
            }

            _progress = _progress with { State = MemberCompactionInfo.Compacting };
            foreach (var store in parts.Disk.Stores) await store.CompactAsync().WaitAsync(cancellation).ConfigureAwait(false);
            foreach (var index in parts.Disk.KeyIndexes) await index.CompactAsync().WaitAsync(cancellation).ConfigureAwait(false);
            await parts.Space.ForceRefreshAsync().ConfigureAwait(false);
            _progress = _progress with
            {
                State = MemberCompactionInfo.Done,
                TableBytes = parts.Space.TableBytes,
                Remaining = parts.Space.Latest is { } estimate ? estimate.TombstoneRows + estimate.ExpiredRows : null,
                BlockedBy = _progress.BlockedBy ?? PurgeBlockers.OfClock(_node),
            };
        }
        catch (Exception e)
        {
            var error = cancellation.IsCancellationRequested ? "the node is stopping" : e.Message;
            _progress = _progress with { State = MemberCompactionInfo.Failed, TableBytes = parts.Space.TableBytes, Error = error };
        }
    }

    /// <summary>Surveys every partition instead of trusting the estimates, which do not cover tables written by older releases.</summary>
    private async Task PurgeAsync(Ring ring, CancellationToken cancellation)
    {
        var pending = PurgeScheduler.PartitionsLedBy(_node, ring);
        _progress = _progress with { Partitions = pending.Count };
        for (var attempt = 0; attempt < PurgeAttempts && pending.Count > 0; attempt++)
        {
            if (attempt > 0) await Task.Delay(RetryDelay, _node.Time, cancellation).ConfigureAwait(false);
            var blocked = new List<int>();
            foreach (var partition in pending)
            {
                if (BlockerOfAll(ring) is { } blocker)
                {
                    _progress = _progress with { BlockedBy = blocker };
                    return;
                }

                var result = await purge.RunAsync(partition, PurgeScope.All, cancellation).ConfigureAwait(false);
                if (result.BlockedBy is not null) blocked.Add(partition);
                _progress = _progress with
                {
                    PartitionsPurged = _progress.PartitionsPurged + (result.BlockedBy is null ? 1 : 0),
                    Removed = _progress.Removed + result.Removed,
                    BlockedBy = result.BlockedBy ?? _progress.BlockedBy,
                };
            }

            pending = blocked;
        }

        if (pending.Count == 0) _progress = _progress with { BlockedBy = null };
    }

    private string? BlockerOfAll(Ring ring) =>
        PurgeBlockers.InCluster(_node.Ring!, _node.Self, parts.Peers) ?? (_node.Ring == ring ? null : "the ring changed during the run");
}
