using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Decides whether a restore without <c>--id</c> may use the latest backup. Pure.</summary>
internal static class BackupChoice
{
    /// <summary>Fails if a scheduled run may have taken the latest backup after the cluster had lost the operator's data.</summary>
    /// <param name="backups">The target's backups, oldest first; at least one.</param>
    /// <param name="restore">The cluster's latest restore.</param>
    /// <exception cref="CliException">The operator must choose.</exception>
    public static void RequireUnambiguous(IReadOnlyList<BackupSummary> backups, RestoreResponse restore)
    {
        var latest = backups[^1];
        var clusters = backups.Where(backup => backup.ClusterId is not null).GroupBy(backup => backup.ClusterId).ToList();
        if (clusters.Count > 1)
        {
            var lines = clusters.Select(cluster => cluster.Last())
                .Select(backup => $"\n{backup.Id} (cluster {backup.ClusterId.ToString()![..8]}, {RestoreReport.Keys(backup.Keys)})");
            throw Ambiguous($"The target has backups of {clusters.Count} clusters. The latest of each are:{string.Concat(lines)}");
        }

        var earlier = backups.SkipLast(1).ToList();
        if (earlier.Find(backup => UnfinishedRestore.Of(restore)?.IsOf(backup.Id) == true) is { } interrupted)
            throw Ambiguous($"A restore of backup {interrupted.Id} is unfinished, so the later backup {latest.Id} may lack keys.");
        if (latest.PartialReason is { } reason)
        {
            var remark = earlier.FindLast(backup => backup.IsComplete) is { } complete ? $" The last complete one is {complete.Id}." : "";
            throw Ambiguous(BackupSummary.PartialWarning(latest.Id, reason) + remark);
        }

        if (RestoreOverlap.LastBeforeAborted(backups, restore) is { } before && before != latest)
            throw Ambiguous($"A restore was aborted after backup {before.Id}, so the later backup {latest.Id} may lack keys.");
        if (latest is { Problem: null, Keys: 0 } && earlier.FindLast(backup => backup.Keys > 0 || backup.ClusterId is null) is { } other)
            throw Ambiguous($"The latest backup, {latest.Id}, has no keys. The last one that may have any is {other.Id}.");
    }

    private static CliException Ambiguous(string message) =>
        new(ExitCode.Failed, message, "Nothing was restored. Choose a backup with --id (`akkakv backup list`).", "BackupAmbiguous");
}
