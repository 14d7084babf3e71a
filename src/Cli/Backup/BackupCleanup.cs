namespace AkkaKv.Cli;

/// <summary>Deletes what a target no longer needs after a backup has been committed.</summary>
/// <param name="source">The cluster.</param>
/// <param name="repository">The target.</param>
/// <param name="held">The target's lock.</param>
/// <param name="warn">Receives a message for each damaged backup that is found.</param>
internal sealed class BackupCleanup(IBackupSource source, BackupRepository repository, IBackupLock held, Action<string> warn)
{
    private const int ParallelDeletes = 8;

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
        var expired = keep is { } count ? await FindExpiredAsync(latest, count, cancellation) : [];
        foreach (var id in expired)
        {
            held.EnsureHeld();
            await repository.DeleteManifestAsync(id, cancellation);
        }

        await Parallel.ForEachAsync(
            await repository.FindUnusedAsync(latest, cancellation),
            new ParallelOptions { MaxDegreeOfParallelism = ParallelDeletes, CancellationToken = cancellation },
            async (name, token) =>
            {
                held.EnsureHeld();
                await repository.Target.DeleteAsync(name, token);
            });
        return expired;
    }

    /// <summary>A backup counts toward the limit only once this run has read all of it.</summary>
    private async Task<IReadOnlyList<string>> FindExpiredAsync(BackupManifest latest, int keep, CancellationToken cancellation)
    {
        var backups = (await BackupSummary.ListAsync(repository, checksFiles: false, cancellation)).ToList();
        // Damage can only reduce what expires, so most runs need to read nothing.
        if (Retention.Expired(backups, latest.ClusterId, keep).Count == 0) return [];
        var restoring = await source.FindUnfinishedRestoreAsync(cancellation);
        var (verifier, intact) = (new BackupVerifier(repository), 0);
        for (var index = backups.Count - 1; index >= 0 && intact < keep; index--)
        {
            if (backups[index].ClusterId != latest.ClusterId && backups[index].Id != latest.Id) continue;
            var backup = backups[index] = await verifier.VerifyAsync(backups[index], cancellation);
            if (backup.Problem is null) intact++;
            else if (backup.Id != latest.Id) warn($"{backup.Problem} It does not count toward --keep.");
            else throw BackupRepository.Damaged(latest.Id, $"it cannot be read back, so no backup was deleted ({backup.Problem})");
        }

        return Retention.Expired(backups, latest.ClusterId, keep, pinned: backups.Find(backup => restoring?.IsOf(backup.Id) == true)?.Id);
    }
}
