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
        new(BackupErrors.Incomplete, $"The backup's snapshot is unavailable. {CauseOf(failure)}");

    /// <summary>The message of an outage describes the snapshot's reserved key, which the operator does not know.</summary>
    private static string CauseOf(RequestFailure failure) =>
        failure is NotEnoughReplicas { IsOutage: true } few
            ? $"It needs a majority of the nodes that store it. {few.Outage}"
            : failure.Message;
}
