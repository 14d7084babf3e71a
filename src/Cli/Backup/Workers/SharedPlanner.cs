namespace AkkaKv.Cli;

/// <summary>Finds the backup that a worker takes part in. The first worker to obtain the target's lock plans it for all.</summary>
/// <param name="source">The cluster.</param>
/// <param name="repository">The target.</param>
/// <param name="worker">This worker.</param>
/// <param name="time">The clock.</param>
/// <param name="warn">Receives a message if the worker waits, or if the previous backup is damaged.</param>
internal sealed class SharedPlanner(
    IBackupSource source, BackupRepository repository, Worker worker, TimeProvider time, Action<string> warn)
{
    private static readonly TimeSpan NoticeDelay = TimeSpan.FromSeconds(10);

    /// <summary>True if the backup must not build on another one.</summary>
    public bool IsFull { get; set; }

    /// <summary>The number of backups to keep; null for all.</summary>
    public int? Keep { get; init; }

    /// <inheritdoc cref="ChainScrub.LimitBytes"/>
    public long? ScrubBytes { get; init; }

    /// <summary>A backup that cannot be finished, and must be replaced unless another worker has done so.</summary>
    public BackupManifest? Abandoned { get; set; }

    /// <summary>Returns null if another process holds the target's lock.</summary>
    public static async Task<IBackupLock?> TryLockAsync(IBackupTarget target, CancellationToken cancellation)
    {
        try
        {
            return await target.LockAsync(cancellation);
        }
        catch (CliException e) when (e.Error == "TargetLocked")
        {
            return null;
        }
    }

    /// <summary>Returns the shared plan, without any segments.</summary>
    public async Task<BackupPlan> JoinAsync(ClusterMetadata cluster, CancellationToken cancellation)
    {
        var watch = new WorkerWatch(TimeSpan.Zero, time);
        var startedAt = time.GetTimestamp();
        var hasWarned = false;
        while (true)
        {
            if (await FindAsync(cluster, cancellation) is { } found) return found;
            await using (var held = await TryLockAsync(repository.Target, cancellation))
            {
                if (held is not null) return await FindAsync(cluster, cancellation) ?? await BeginAsync(cluster.Local, held, cancellation);
            }

            if (!hasWarned && time.GetElapsedTime(startedAt) >= NoticeDelay)
            {
                warn($"Another backup or worker is writing to {repository.Target.Location}, so this worker waits for it.");
                hasWarned = true;
            }

            await watch.PauseAsync(cancellation);
        }
    }

    private async Task<BackupPlan?> FindAsync(ClusterMetadata cluster, CancellationToken cancellation)
    {
        var files = await WorkerFiles.ListAsync(repository, cancellation);
        if (await files.ReadPlanAsync(cancellation) is not { } backup || backup.StartedAt == Abandoned?.StartedAt) return null;
        var isActive = files.IsActive(backup, time.GetUtcNow());
        if (backup.Workers != worker.Count || backup.ClusterId != cluster.Ring.ClusterId)
            return isActive ? throw files.InUse(backup) : null;
        if (!BackupPlan.CanContinue(backup, cluster, await repository.ListIdsAsync(cancellation))) return null;
        if (!isActive && !IsWorthResuming(backup, cluster)) return null;
        try
        {
            var chain = backup.ParentId is { } id ? await repository.OpenAsync(id, cancellation) : null;
            return new BackupPlan(backup, chain is null ? null : new BackupParent(chain, chain.Manifest), IsResumed: !isActive);
        }
        catch (CliException e) when (BackupRepository.IsUnreadable(e) || e.Error == "BackupNotFound")
        {
            return null;
        }
    }

    private bool IsWorthResuming(BackupManifest backup, ClusterMetadata cluster) =>
        BackupPlan.IsWorthResuming(backup, cluster, time.GetUtcNow())
        && LocalScope.AreAlike(backup.Local, cluster.Local)
        && (backup.ParentId is null || !IsFull);

    private async Task<BackupPlan> BeginAsync(LocalScope? scope, IBackupLock held, CancellationToken cancellation)
    {
        var ids = await repository.ListIdsAsync(cancellation);
        await repository.CheckKeyAsync(ids, cancellation);
        var lease = new BackupLease(source, time, warn);
        if (Abandoned is not null) await lease.EndAsync(Abandoned, cancellation);
        await (await WorkerFiles.ListAsync(repository, cancellation)).DeleteAsync(held, cancellation);
        await repository.DeleteCheckpointAsync(cancellation);

        // The worker may have waited for the lock for a long time.
        var cluster = await source.DescribeAsync(backup: null, cancellation) with { Local = scope };
        var parent = IsFull ? null : await BackupParent.FindAsync(repository, ids, cluster, Keep, ScrubBytes, warn, cancellation);
        var plan = BackupPlan.After(ids, parent, cluster);
        await new BackupCleanup(source, repository, held, warn).FreeSpaceAsync(plan, cancellation);
        plan = await lease.BeginAsync(plan, cancellation);
        var backup = plan.Checkpoint with { Workers = worker.Count };

        // The heartbeat comes first, so that no other worker takes the new plan for an interrupted one.
        await new WorkerHeartbeat(repository, backup, worker, time).SendAsync(cancellation);
        held.EnsureHeld();
        await repository.WriteUnfinishedAsync(WorkerFiles.PlanOf(backup), backup, cancellation);
        return plan with { Checkpoint = backup };
    }
}
