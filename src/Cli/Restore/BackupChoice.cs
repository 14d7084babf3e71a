using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Chooses the backup for a restore without <c>--id</c>. Pure.</summary>
internal static class BackupChoice
{
    /// <summary>Requires a time zone, because a guess could select a backup from after the mistake.</summary>
    /// <exception cref="CliException">The text is not a date with a time and a zone.</exception>
    public static DateTimeOffset ParseTime(string text)
    {
        try
        {
            return TimeText.Parse(text) switch
            {
                { HasTimeOfDay: false } => throw InvalidTime("it has no time of day"),
                { HasZone: false } => throw InvalidTime("it has no time zone; append UTC or an offset such as +02:00"),
                var parsed => parsed.Time,
            };
        }
        catch (FormatException exception)
        {
            throw InvalidTime(exception.Message);
        }

        CliException InvalidTime(string reason) => CliException.Usage(
            $"Cannot use --at '{text}': {reason}.", "For example, use 2026-01-02T03:04:05Z or '2026-01-02 05:04 +02:00'.");
    }

    /// <summary>Returns the backups up to the one that <c>--at</c> selects.</summary>
    /// <remarks>The time in an ID is the backup's start. As a time, an ID would therefore select the backup before its own.</remarks>
    public static IReadOnlyList<BackupSummary> UpTo(IReadOnlyList<BackupSummary> backups, string at)
    {
        var named = backups.Select(backup => backup.Id).ToList().IndexOf(at.Trim());
        return named >= 0 ? [.. backups.Take(named + 1)] : CompletedBy(backups, ParseTime(at));
    }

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
