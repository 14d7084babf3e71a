namespace AkkaKv.Cli;

/// <summary>What a new incremental backup builds on.</summary>
/// <param name="Chain">Its parent.</param>
/// <param name="Previous">The cluster's latest backup of the same scope, which is the parent unless the level is above 0.</param>
/// <param name="Level">See <see cref="BackupManifest.Level"/>.</param>
/// <param name="ScrubbedTo">See <see cref="BackupManifest.ScrubbedTo"/>.</param>
internal sealed record BackupParent(BackupChain Chain, BackupManifest Previous, int Level = 0, string? ScrubbedTo = null)
{
    public static string FullBackupWarning(CliException failure) => $"{failure.Message} The new backup is therefore a full backup.";

    /// <summary>Returns null if the cluster has no backup, if a full backup is due, or if the chain is damaged or archived.</summary>
    /// <param name="repository">The target.</param>
    /// <param name="ids">Its backups, oldest first.</param>
    /// <param name="cluster">The cluster.</param>
    /// <param name="keep">The number of backups to keep; null for all.</param>
    /// <param name="scrubBytes">See <see cref="ChainScrub.LimitBytes"/>.</param>
    /// <param name="warn">Receives a message if the chain is damaged or archived.</param>
    /// <param name="cancellation">Cancels the reads.</param>
    public static async Task<BackupParent?> FindAsync(
        BackupRepository repository, IReadOnlyList<string> ids, ClusterMetadata cluster, int? keep, long? scrubBytes,
        Action<string> warn, CancellationToken cancellation)
    {
        try
        {
            foreach (var id in ids.Reverse())
            {
                var manifest = await repository.ReadManifestAsync(id, cancellation);
                if (manifest is null || manifest.ClusterId != cluster.Ring.ClusterId) continue;
                // Complete and local backups form separate chains, so a key that is only missing locally is not recorded as deleted.
                if (cluster.Local is null && manifest.Local is not null) continue;
                if (!LocalScope.AreAlike(manifest.Local, cluster.Local)) return null;
                var latest = await repository.OpenAsync(id, cancellation);
                var incrementals = ids.Count(other => BackupId.Order.Compare(other, latest.Manifests[^1].Id) > 0);
                if (ChainPolicy.Choose(latest.Manifests, incrementals, keep, cluster.Time) is not var (skipped, level)) return null;
                var chain = latest.Without(skipped);
                var scrub = new ChainScrub(repository) { LimitBytes = scrubBytes };
                var scrubbedTo = await scrub.RunAsync(chain, latest.Manifest, cluster.Time, cancellation);
                return new BackupParent(chain, latest.Manifest, level, scrubbedTo);
            }
        }
        catch (CliException e) when (BackupRepository.IsUnreadable(e))
        {
            warn(FullBackupWarning(e));
        }

        return null;
    }
}
