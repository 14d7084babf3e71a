namespace AkkaKv.Cli;

/// <summary>Deletes what a target no longer needs after a backup has been committed.</summary>
internal static class BackupCleanup
{
    private const int ParallelDeletes = 8;

    /// <summary>Deletes manifests before their files, so an interruption leaves only unused files, which the next run deletes.</summary>
    /// <param name="repository">The target.</param>
    /// <param name="held">The target's lock.</param>
    /// <param name="latest">The new backup.</param>
    /// <param name="keep">The number of backups to keep; null to keep all.</param>
    /// <param name="cancellation">Cancels the cleanup.</param>
    /// <returns>The IDs of the deleted backups.</returns>
    public static async Task<IReadOnlyList<string>> RunAsync(
        BackupRepository repository, IBackupLock held, BackupManifest latest, int? keep, CancellationToken cancellation)
    {
        held.EnsureHeld();
        await repository.DeleteCheckpointAsync(cancellation);
        var expired = keep is { } count
            ? Retention.Expired(await BackupSummary.ListAsync(repository, cancellation), latest.ClusterId, count)
            : [];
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
}
