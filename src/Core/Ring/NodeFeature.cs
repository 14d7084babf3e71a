namespace AkkaKv.Protocol;

/// <summary>
/// What newer nodes can do and the first release cannot. A node lists the features that it knows in its <see cref="LaneHello"/>. A ring lists those
/// that all its nodes must know (<see cref="RingDocument.Features"/>). The numbers are on disk and on the wire.
/// </summary>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public enum NodeFeature
{
    /// <summary>
    /// The ring's number of replicas is the one that was asked for, and can change. Partitions have fewer or more owners while there are too few
    /// nodes, or while copies are being made.
    /// </summary>
    WantedReplicas = 1,

    /// <summary>A ring document may take a message of more than 128,000 bytes, as one with many partitions does.</summary>
    LargeRings = 2,

    /// <summary>The policy <see cref="ConflictPolicy.KeepConcurrent"/>.</summary>
    KeepConcurrent = 3,

    /// <summary>
    /// Lanes carry messages up to <see cref="LaneInbox.MaximumMergedBytes"/>. Records that replicas have filled independently can exceed the size
    /// limit when they are merged. No ring requires this feature.
    /// </summary>
    MergedRecords = 4,

    /// <summary>A node tells others what it says of itself in its status (<c>NodeReportQuery</c>). No ring requires this feature.</summary>
    NodeReports = 5,

    /// <summary>The policy <see cref="ConflictPolicy.Strong"/>, and those on the way there.</summary>
    StrongKeys = 6,

    /// <summary>Counters with a time to live (<see cref="MessageKind.AddWithExpiry"/>). No ring requires this feature.</summary>
    CounterExpiry = 7,

    /// <summary>Recovery of strong keys: <see cref="Partition.Survivors"/> and <see cref="RingDocument.RevisionFloor"/>.</summary>
    StrongRecovery = 8,
}
