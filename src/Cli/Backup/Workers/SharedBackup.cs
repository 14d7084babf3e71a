using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>One worker's part in a backup: it stores its share, and waits until some worker has committed the backup.</summary>
/// <remarks>
/// <para>All workers use one plan, and so one start time, parent and snapshot. None is special: any worker that finds all shares stored
/// takes the target's lock, and commits. Repeating a worker that has died therefore completes the backup.</para>
/// <para>Shares are written without the lock, so the commit checks that the plan, the parent and every file still exist.</para>
/// </remarks>
/// <param name="source">The cluster.</param>
/// <param name="repository">The target.</param>
/// <param name="worker">This worker.</param>
/// <param name="planner">Finds or creates the plan.</param>
/// <param name="time">The clock.</param>
/// <param name="warn">Receives a message if the backup starts over.</param>
internal sealed class SharedBackup(
    IBackupSource source, BackupRepository repository, Worker worker, SharedPlanner planner, TimeProvider time, Action<string> warn)
    : IAsyncDisposable
{
    private readonly BackupLease _lease = new(source, time, warn);

    /// <summary>How long to wait for a worker that is not running.</summary>
    public required TimeSpan Timeout { get; init; }

    /// <summary>Called when the download of the share begins. It completes with the download.</summary>
    public required Func<BackupPlan, Task, BackupProgress, Task> FollowAsync { get; init; }

    /// <summary>The target's lock if this worker has committed the backup, and must now clean up; otherwise null.</summary>
    public IBackupLock? Held { get; private set; }

    /// <summary>Returns the committed manifest, and whether the backup had been interrupted.</summary>
    public async Task<(BackupManifest Manifest, bool IsResumed)> RunAsync(ClusterMetadata cluster, CancellationToken cancellation)
    {
        for (var attempt = 1; ; attempt++)
        {
            var plan = await planner.JoinAsync(cluster, cancellation);
            var backup = plan.Checkpoint;
            try
            {
                var heartbeat = new WorkerHeartbeat(repository, backup, worker, time);
                var manifest = await _lease.RenewWhileAsync(
                    backup, () => heartbeat.SendWhileAsync(token => TakePartAsync(plan, cluster, token), cancellation));
                if (Held is not null) await _lease.EndAsync(backup, cancellation);
                return (manifest, plan.IsResumed);
            }
            catch (CliException e)
            {
                // A commit ends the snapshot and deletes the workers' files, so any step of the other workers can fail.
                var hasPlan = (await WorkerFiles.ListAsync(repository, cancellation)).HasPlanOf(backup);
                if (await FindCommittedAsync(backup, cancellation) is { } committed) return (committed, plan.IsResumed);
                var mustStartOver = !hasPlan
                    || e.Error is BackupErrors.SnapshotLost or RangeDownload.ParentError or WorkerHeartbeat.ReplacedError;
                if (mustStartOver || LocalFallback.IsCausedByReplicas(e)) planner.Abandoned = backup;
                if (!mustStartOver || attempt == SnapshotBackup.Attempts) throw;
                planner.IsFull |= e.Error == RangeDownload.ParentError;
                warn(e.Error == RangeDownload.ParentError ? BackupParent.FullBackupWarning(e) : e.Message);
                cluster = await source.DescribeAsync(backup: null, cancellation) with { Local = cluster.Local };
            }
        }
    }

    public ValueTask DisposeAsync() => Held?.DisposeAsync() ?? ValueTask.CompletedTask;

    /// <summary>Combines the shares. Hashes count for later backups only if every worker has found them valid.</summary>
    private static BackupManifest Merge(BackupManifest backup, List<BackupManifest> shares) => backup with
    {
        Segments = [.. shares.SelectMany(share => share.Segments)],
        HighestRevision = shares.Max(share => share.HighestRevision),
        HashEpoch = shares.TrueForAll(share => share.HashEpoch == backup.HashEpoch) ? backup.HashEpoch : null,
        Gaps = BackupGaps.Union(shares.Select(share => share.Gaps)),
    };

    private async Task<BackupManifest> TakePartAsync(BackupPlan plan, ClusterMetadata cluster, CancellationToken cancellation)
    {
        var backup = plan.Checkpoint;
        if (plan.IsResumed) await _lease.ResumeAsync(backup, cancellation);
        await StoreShareAsync(plan, cluster, cancellation);
        var watch = new WorkerWatch(Timeout, time);
        while (true)
        {
            var files = await WorkerFiles.ListAsync(repository, cancellation);
            if (await FindCommittedAsync(backup, cancellation) is { } committed) return committed;
            if (!files.HasPlanOf(backup)) throw WorkerHeartbeat.PlanGone(backup);
            var missing = Enumerable.Range(1, worker.Count).ToList()
                .FindAll(other => files.TimeOf(WorkerFiles.ShareOf(backup, other)) is null);
            if (missing.Count == 0 && await TryCommitAsync(plan, cluster, cancellation) is { } manifest) return manifest;

            // While any share is still being downloaded, a silent worker has time to be restarted.
            var silent = missing.FindAll(other => watch.IsSilent(other, files.TimeOf(WorkerFiles.HeartbeatOf(backup, other))));
            if (silent.Count > 0 && silent.Count == missing.Count) throw SharesMissing(backup, silent, watch.Timeout);
            await watch.PauseAsync(cancellation);
        }
    }

    private async Task StoreShareAsync(BackupPlan plan, ClusterMetadata cluster, CancellationToken cancellation)
    {
        var shareName = WorkerFiles.ShareOf(plan.Checkpoint, worker.Number);
        var checkpointName = WorkerFiles.CheckpointOf(plan.Checkpoint, worker.Number);
        var stored = await repository.ReadUnfinishedAsync(shareName, cancellation);
        if (stored is not null && await repository.FindIncompleteAsync(stored, cancellation) is []) return;

        var checkpoint = await repository.ReadUnfinishedAsync(checkpointName, cancellation) ?? plan.Checkpoint;
        checkpoint = checkpoint with { Gaps = plan.Checkpoint.Gaps };
        var own = await BackupPlan.ResumeAsync(repository, checkpoint, plan.Parent, cluster, cancellation) with { Span = worker.Share };
        var download = new BackupDownload(
            source, repository, own, (progress, token) => repository.WriteUnfinishedAsync(checkpointName, progress, token), time);
        var running = download.RunAsync(cancellation);
        await FollowAsync(plan, running, download.Progress);
        await repository.WriteUnfinishedAsync(shareName, await running, cancellation);
    }

    /// <summary>Returns null if another process holds the lock.</summary>
    private async Task<BackupManifest?> TryCommitAsync(BackupPlan plan, ClusterMetadata cluster, CancellationToken cancellation)
    {
        if (await SharedPlanner.TryLockAsync(repository.Target, cancellation) is not { } held) return null;
        try
        {
            var backup = plan.Checkpoint;
            // Another process deletes backups only after it has committed a later one.
            var isLatest = BackupPlan.CanContinue(backup, cluster, await repository.ListIdsAsync(cancellation));
            if (!isLatest || !(await WorkerFiles.ListAsync(repository, cancellation)).HasPlanOf(backup))
                throw WorkerHeartbeat.PlanGone(backup);
            if (backup.ParentId is { } parent) await repository.OpenAsync(parent, cancellation);
            var merged = Merge(backup, await ReadSharesAsync(backup, cancellation));
            var manifest = await new BackupCommit(source, repository, held, plan.Parent, time).RunAsync(merged, cancellation);
            Held = held;
            return manifest;
        }
        finally
        {
            if (Held is null) await held.DisposeAsync();
        }
    }

    private async Task<List<BackupManifest>> ReadSharesAsync(BackupManifest backup, CancellationToken cancellation)
    {
        List<BackupManifest> shares = [];
        for (var number = 1; number <= worker.Count; number++)
        {
            var name = WorkerFiles.ShareOf(backup, number);
            shares.Add(await repository.ReadUnfinishedAsync(name, cancellation) ?? throw new CliException(
                ExitCode.Failed, $"{name} in {repository.Target.Location} cannot be read.", $"Run {worker.Describe([number])} again.",
                "TargetFailed"));
        }

        return shares;
    }

    private async Task<BackupManifest?> FindCommittedAsync(BackupManifest backup, CancellationToken cancellation) =>
        await repository.ReadManifestAsync(backup.Id, cancellation) is { } manifest && manifest.StartedAt == backup.StartedAt
            ? manifest
            : null;

    private CliException SharesMissing(BackupManifest backup, List<int> silent, TimeSpan timeout) => new(
        ExitCode.Unavailable,
        $"This worker's share is stored, but backup {backup.Id} is unfinished: there was no sign of {worker.Describe(silent)} for "
        + $"{Units.Seconds(timeout.TotalSeconds)}.",
        $"Run {worker.Describe(silent)} to complete the backup.", Worker.MissingError);
}
