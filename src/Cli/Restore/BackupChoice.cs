using System.Globalization;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Chooses the backup for a restore without <c>--id</c>. Pure.</summary>
internal static class BackupChoice
{
    private static readonly string[] TimeFormats =
    [
        .. from separator in (string[])["'T'", " "]
           from time in (string[])["HH:mm", "HH:mm:ss.FFFFFFF"]
           from zone in (string[])["'Z'", "zzz"]
           select $"yyyy-MM-dd{separator}{time}{zone}",
    ];

    /// <summary>Requires a time zone, because a guess could select a backup from after the mistake.</summary>
    /// <exception cref="CliException">The text is not a date with a time and a zone.</exception>
    public static DateTimeOffset ParseTime(string text) =>
        DateTimeOffset.TryParseExact(text, TimeFormats, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
            ? time
            : throw CliException.Usage(
                "--at needs a date, a time and a time zone.", "For example, use 2026-01-02T03:04:05Z or 2026-01-02T05:04+02:00.");

    /// <summary>Returns the backups up to the last one that cannot contain a write from after the given time.</summary>
    /// <param name="backups">The target's backups, oldest first; at least one.</param>
    /// <param name="time">The time.</param>
    /// <exception cref="CliException">There is no such backup.</exception>
    public static IReadOnlyList<BackupSummary> CompletedBy(IReadOnlyList<BackupSummary> backups, DateTimeOffset time)
    {
        // An unreadable manifest counts from its start, so that the restore fails instead of silently using an older backup.
        var earlier = backups.Where(backup => (backup.ClusterId is null ? BackupId.TimeOf(backup.Id) : backup.CompletedAt) <= time)
            .ToList();
        return earlier.Count > 0 ? earlier : throw new CliException(
            ExitCode.Failed, $"No backup was completed by {Units.Moment(time)}. The oldest is {backups[0].Id}.",
            "Run `akkakv backup list` to see the backups.", "BackupNotFound");
    }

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
