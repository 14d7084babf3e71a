using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>A cluster's restore that is running or was interrupted.</summary>
/// <param name="Id">The restore.</param>
/// <param name="BackupName">The backup's name in the stored state of the restore.</param>
internal sealed record UnfinishedRestore(long Id, string BackupName)
{
    /// <summary>Returns null if the latest restore has ended, or there has been none.</summary>
    public static UnfinishedRestore? Of(RestoreResponse latest) =>
        latest is { State: RestoreResponse.Preparing or RestoreResponse.Running, Id: { } id, BackupId: { } name } ? new(id, name) : null;

    /// <summary>True if a name is a backup's ID. In the state that an earlier release has stored, a suffix may follow.</summary>
    public static bool IsNameOf(string? name, string backupId) => name?.StartsWith(backupId, StringComparison.Ordinal) == true;

    public bool IsOf(string backupId) => IsNameOf(BackupName, backupId);
}
