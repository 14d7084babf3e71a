using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>A cluster's restore that is running or was interrupted.</summary>
/// <param name="Id">The restore.</param>
/// <param name="BackupName">The backup's ID or its <see cref="AliasOf">alias</see>.</param>
internal sealed record UnfinishedRestore(long Id, string BackupName)
{
    /// <summary>Returns null if the latest restore has ended, or there has been none.</summary>
    public static UnfinishedRestore? Of(RestoreResponse latest) =>
        latest is { State: RestoreResponse.Preparing or RestoreResponse.Running, Id: { } id, BackupId: { } name } ? new(id, name) : null;

    public bool IsOf(string backupId) => BackupName.StartsWith(backupId, StringComparison.Ordinal);

    /// <summary>A name for the backup that differs from the one in this restore.</summary>
    public string AliasOf(string backupId) => $"{backupId}-{Id}";
}
