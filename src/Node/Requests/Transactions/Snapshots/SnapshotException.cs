using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A step of <see cref="BackupSnapshots"/> has failed.</summary>
/// <param name="error">One of <see cref="BackupErrors"/>.</param>
/// <param name="message">The cause, as a sentence for the operator.</param>
internal sealed class SnapshotException(string error, string message) : Exception(message)
{
    public string Error => error;

    public static SnapshotException Busy() =>
        new(BackupErrors.SnapshotBusy, "Another backup of the cluster is running. Try again when it has ended.");

    public static SnapshotException Lost(string reason) =>
        new(BackupErrors.SnapshotLost, $"The backup must start over, because its snapshot was lost: {reason}.");

    public static SnapshotException Unavailable(RequestFailure failure) =>
        new(BackupErrors.Incomplete, $"The backup's snapshot is unavailable. {failure.Message}");
}
