using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Decides whether a backup may lack keys because a restore had not stored them. Pure.</summary>
internal static class RestoreOverlap
{
    /// <summary>Why keys that are read now may be missing, as a clause; null if there is no reason.</summary>
    /// <param name="restore">The cluster's latest restore; null if it cannot be read.</param>
    public static string? ReasonOf(RestoreResponse? restore) =>
        restore is null ? "the cluster could not report whether a restore was unfinished"
        : UnfinishedRestore.Of(restore) is { } unfinished ? $"a restore of backup {unfinished.BackupName} was unfinished"
        : null;

    /// <summary>Why a backup that has run until now may lack keys, as a clause; null if there is no reason.</summary>
    public static string? ReasonOf(BackupManifest backup, RestoreResponse? restore) => backup.PartialReason
        ?? ReasonOf(restore)
        ?? (restore?.Id == backup.LastRestoreId ? null : $"a restore of backup {restore?.BackupId} ran at the same time");

    /// <summary>If the restore was aborted, returns the last complete backup before it.</summary>
    /// <remarks>Later backups are not marked as partial, because the cluster may never run another restore.</remarks>
    /// <param name="backups">The backups, oldest first.</param>
    /// <param name="restore">The cluster's latest restore.</param>
    public static BackupSummary? LastBeforeAborted(IEnumerable<BackupSummary> backups, RestoreResponse restore) =>
        restore.State == RestoreResponse.Aborted
            ? backups.LastOrDefault(backup => backup.IsComplete && backup.StartedAt < restore.StartedAt)
            : null;
}
