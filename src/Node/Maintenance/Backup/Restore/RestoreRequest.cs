using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What an operator wants to restore.</summary>
/// <param name="BackupId">The backup.</param>
/// <param name="Source">The ring of the cluster that the backup was taken from, with its rules and users.</param>
/// <param name="TakenAt">When the backup began.</param>
/// <param name="HighestRevision">The highest revision of any strong key in the backup.</param>
/// <param name="Prefix">Only keys with this prefix are restored; empty for all keys and the users.</param>
/// <param name="Overwrite">True to replace the cluster's values of the backup's keys.</param>
internal sealed record RestoreRequest(
    string BackupId, RingDocument Source, DateTimeOffset TakenAt, long HighestRevision, ImmutableArray<byte> Prefix, bool Overwrite)
{
    /// <summary>True to restore only the keys that the cluster does not have.</summary>
    public bool SkipExisting { get; init; }

    /// <summary>True if the client sends the anchors and pages of collections before their heads.</summary>
    public bool SendsPagesFirst { get; init; }

    /// <summary>Null unless several workers share the restore.</summary>
    public WorkerClaim? Worker { get; init; }
}
