namespace AkkaKv.Cli;

/// <summary>Chooses the backups that <c>--keep</c> deletes. Pure.</summary>
internal static class Retention
{
    /// <summary>
    /// Keeps the newest complete backups and everything that they build on. Backups of other clusters are never deleted, so a new, empty
    /// cluster cannot displace the backups from which it should be restored.
    /// </summary>
    /// <remarks>
    /// A backup that nothing needs stays while its full backup does. Deleting requires verifying, which must not happen in every run.
    /// </remarks>
    /// <param name="backups">All backups, oldest first.</param>
    /// <param name="cluster">The cluster whose backups expire.</param>
    /// <param name="keep">The number of backups to keep; at least 1.</param>
    /// <param name="pinned">Backups that stay whatever their age.</param>
    /// <returns>The IDs, newest first. Deleting them in this order never leaves a backup without its parent.</returns>
    public static IReadOnlyList<string> Expired(
        IReadOnlyList<BackupSummary> backups, Guid cluster, int keep, params IEnumerable<string?> pinned)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(keep, 1);
        var (expired, needed) = (new List<string>(), new HashSet<string?>(pinned));
        var (fullBackups, inUse) = (BackupSummary.FullBackupsOf(backups), new HashSet<string?>());
        foreach (var backup in backups.Reverse().Where(backup => backup.ClusterId == cluster))
        {
            var full = fullBackups.GetValueOrDefault(backup.Id);
            if (keep > 0 || needed.Contains(backup.Id) || inUse.Contains(full)) needed.Add(backup.ParentId);
            else expired.Add(backup.Id);
            if (backup.IsComplete && keep-- > 0) inUse.Add(full);
        }

        return expired;
    }
}
