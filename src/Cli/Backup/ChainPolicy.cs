namespace AkkaKv.Cli;

/// <summary>Chooses the backup on which the next one builds. Pure.</summary>
/// <remarks>
/// A chain has a limited length. When it is full, the next backup skips the newest ones, as long as they have the same level, and stores
/// their changes again. This is the binomial transform of Bentley and Saxe: in a day of one-minute backups, a change is stored about three
/// times.
/// </remarks>
internal static class ChainPolicy
{
    /// <summary>A full backup of this age is replaced once it has as many incremental backups as a chain can hold.</summary>
    public static readonly TimeSpan FullInterval = TimeSpan.FromDays(1);

    /// <summary>Returns the number of newest backups to skip, and the next backup's level; null for a full backup.</summary>
    /// <param name="chain">The latest backup first, and its full backup last.</param>
    /// <param name="incrementals">The number of backups since that full backup.</param>
    /// <param name="keep">The number of backups to keep; null for all.</param>
    /// <param name="now">The cluster's time.</param>
    public static (int Skipped, int Level)? Choose(IReadOnlyList<BackupManifest> chain, int incrementals, int? keep, DateTimeOffset now)
    {
        var (latest, full) = (chain[0], chain[^1]);
        if (chain.Sum(backup => backup.StoredBytes) > 2 * full.StoredBytes) return null;
        // Backups expire together with their full backup, so the limit also bounds how many can outlive it.
        if (incrementals >= BackupChain.MaximumLength - 1 && (now - full.StartedAt >= FullInterval || incrementals >= keep)) return null;
        return chain.Count < BackupChain.MaximumLength
            ? (0, 0)
            : (chain.SkipLast(1).TakeWhile(backup => backup.Level == latest.Level).Count(), latest.Level + 1);
    }
}
