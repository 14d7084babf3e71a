using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Deletes what a target no longer needs.</summary>
/// <param name="source">The cluster.</param>
/// <param name="repository">The target.</param>
/// <param name="held">The target's lock.</param>
/// <param name="warn">Receives a message for each backup that is damaged or kept beyond the limit.</param>
internal sealed class BackupCleanup(IBackupSource source, BackupRepository repository, IBackupLock held, Action<string> warn)
{
    private const int ParallelDeletes = 8;

    /// <summary>Before a run, deletes the files of abandoned backups, which may be what has filled the target.</summary>
    public async Task FreeSpaceAsync(BackupPlan plan, CancellationToken cancellation)
    {
        try
        {
            await DeleteUnusedAsync(plan.Checkpoint, cancellation);
        }
        catch (CliException)
        {
            // The backup may still fit. The cleanup after it tries again, and reports a failure.
        }
    }

    /// <summary>Deletes manifests before their files, so an interruption leaves only unused files, which the next run deletes.</summary>
    /// <param name="latest">The new backup.</param>
    /// <param name="keep">The number of intact backups to keep; null to keep all.</param>
    /// <param name="cancellation">Cancels the cleanup.</param>
    /// <returns>The IDs of the deleted backups.</returns>
    /// <exception cref="CliException">With <see cref="BackupRepository.DamagedError"/>, the new backup is itself damaged.</exception>
    public async Task<IReadOnlyList<string>> RunAsync(BackupManifest latest, int? keep, CancellationToken cancellation)
    {
        held.EnsureHeld();
        await repository.DeleteCheckpointAsync(cancellation);
        await (await WorkerFiles.ListAsync(repository, cancellation)).DeleteAsync(held, cancellation);
        var expired = keep is { } count ? await FindExpiredAsync(latest, count, cancellation) : [];
        foreach (var id in expired)
        {
            held.EnsureHeld();
            await repository.DeleteManifestAsync(id, cancellation);
        }

        await DeleteUnusedAsync(latest, cancellation);
        await new BackupLabels(repository).UpdateAsync(held, cancellation);
        return expired;
    }

    private async Task DeleteUnusedAsync(BackupManifest latest, CancellationToken cancellation) =>
        await Parallel.ForEachAsync(
            await repository.FindUnusedAsync(latest, cancellation),
            new ParallelOptions { MaxDegreeOfParallelism = ParallelDeletes, CancellationToken = cancellation },
            async (name, token) =>
            {
                held.EnsureHeld();
                await repository.Target.DeleteAsync(name, token);
            });

    /// <summary>A backup counts toward the limit only once this run has read all of it, or has found it to be archived.</summary>
    private async Task<IReadOnlyList<string>> FindExpiredAsync(BackupManifest latest, int keep, CancellationToken cancellation)
    {
        if (await AreAllNeededAsync(latest, keep, cancellation)) return [];
        var backups = (await BackupSummary.ListAsync(repository, checksFiles: false, cancellation)).ToList();
        foreach (var unknown in backups.Where(backup => backup is { IsArchived: true, ClusterId: null }))
            warn($"Backup {unknown.Id} is kept, because it is archived and its cluster is unknown. To delete it, remove its manifest.");

        // Damage can only reduce what expires, so most runs need to read nothing.
        if (Retention.Expired(backups, latest.ClusterId, keep).Count == 0) return [];
        var restore = await source.ReadRestoreAsync(cancellation);
        var (verifier, complete) = (new BackupVerifier(repository, [.. backups]), 0);
        for (var index = backups.Count - 1; index >= 0 && complete < keep; index--)
        {
            if (backups[index].ClusterId != latest.ClusterId && backups[index].Id != latest.Id) continue;
            var backup = backups[index] = await verifier.VerifyAsync(backups[index], cancellation);
            if (backup.Problem is null) complete += backup.IsComplete ? 1 : 0;
            else if (backup.Id != latest.Id) warn($"{backup.Problem} It does not count toward --keep.");
            else throw BackupRepository.Damaged(latest.Id, $"it cannot be read back, so no backup was deleted ({backup.Problem})");
        }

        string?[] names = [UnfinishedRestore.Of(restore)?.BackupName, .. restore.UnfinishedBackupIds ?? []];
        var restoring = backups.Select(backup => backup.Id).Where(id => names.Any(name => UnfinishedRestore.IsNameOf(name, id)));
        var expired = Retention.Expired(backups, latest.ClusterId, keep, restoring);
        if (restore.State != RestoreResponse.Aborted) return expired;

        // The cluster may still lack the keys that the restore did not store.
        var own = backups.FindAll(backup => backup.ClusterId == latest.ClusterId);
        string?[] pinned =
        [
            own.Find(backup => UnfinishedRestore.IsNameOf(restore.BackupId, backup.Id))?.Id,
            await FindIntactBeforeAsync(restore, own, verifier, cancellation),
        ];
        foreach (var id in pinned.Intersect(expired)) warn($"Backup {id} is kept, because the cluster's latest restore was aborted.");
        return Retention.Expired(backups, latest.ClusterId, keep, pinned);
    }

    /// <summary>Recognizes the usual case from one chain, since a frequent schedule has thousands of manifests.</summary>
    private async Task<bool> AreAllNeededAsync(BackupManifest latest, int keep, CancellationToken cancellation)
    {
        var ids = await repository.ListIdsAsync(cancellation);
        try
        {
            return ids.Count <= keep
                || ((await repository.OpenAsync(ids[^keep], cancellation)).Manifests[^1] is var full
                    && (full.Id, full.ClusterId) == (ids[0], latest.ClusterId));
        }
        catch (CliException e) when (BackupRepository.IsManifestUnusable(e))
        {
            return false;
        }
    }

    private static async Task<string?> FindIntactBeforeAsync(
        RestoreResponse aborted, List<BackupSummary> candidates, BackupVerifier verifier, CancellationToken cancellation)
    {
        while (RestoreOverlap.LastBeforeAborted(candidates, aborted) is { } backup)
        {
            if ((await verifier.VerifyAsync(backup, cancellation)).IsComplete) return backup.Id;
            candidates.Remove(backup);
        }

        return null;
    }
}
