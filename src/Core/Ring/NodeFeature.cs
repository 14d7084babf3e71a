using System.ComponentModel;

namespace AkkaKv.Protocol;

/// <summary>
/// A capability added after the first release. A node lists the features that it supports in its <see cref="LaneHello"/>, and a ring lists
/// those that it requires (<see cref="RingDocument.Features"/>). The numeric values are part of the disk and wire formats.
/// </summary>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
[EditorBrowsable(EditorBrowsableState.Never)]
public enum NodeFeature
{
    /// <summary>
    /// The ring's replica count is a target that can change. A partition may have fewer or more owners while there are too few nodes or
    /// while data is being copied.
    /// </summary>
    WantedReplicas = 1,

    /// <summary>A ring document may exceed 128,000 bytes, which happens with many partitions.</summary>
    LargeRings = 2,

    /// <summary>The policy <see cref="ConflictPolicy.KeepConcurrent"/>.</summary>
    KeepConcurrent = 3,

    /// <summary>
    /// Lanes carry messages up to <see cref="LaneInbox.MaximumMergedBytes"/>. Records that replicas have filled independently can exceed
    /// the size limit when they are merged. No ring requires this feature.
    /// </summary>
    MergedRecords = 4,

    /// <summary>A node reports its own status to other nodes (<c>NodeReportQuery</c>). No ring requires this feature.</summary>
    NodeReports = 5,

    /// <summary>The policy <see cref="ConflictPolicy.Strong"/> and its transitional policies.</summary>
    StrongKeys = 6,

    /// <summary>Counters with a time to live (<see cref="MessageKind.AddWithExpiry"/>). No ring requires this feature.</summary>
    CounterExpiry = 7,

    /// <summary>Recovery of strong keys: <see cref="Partition.Survivors"/> and <see cref="RingDocument.RevisionFloor"/>.</summary>
    StrongRecovery = 8,

    /// <summary>A node streams partitions over dedicated connections to its lane port. No ring requires this feature.</summary>
    RowStreams = 9,

    /// <summary>A node lists its keys in byte order (<see cref="MessageKind.ReplicaKeyScan"/>). No ring requires this feature.</summary>
    KeyIndex = 10,

    /// <summary>
    /// A node replies to heartbeats (<see cref="SignOfLife.IsReply"/>), and expects none at regular intervals unless it sends them itself.
    /// No ring requires this feature.
    /// </summary>
    Gossip = 11,

    /// <summary>Automatic purges and forced compaction (<c>CompactionQuery</c>). No ring requires this feature.</summary>
    Reclaim = 12,

    /// <summary>The ring contains users and an access mode, which every node must apply.</summary>
    AccessControl = 13,

    /// <summary>A node loads rows from a backup, and its contexts can refer to restored versions.</summary>
    Restore = 15,

    /// <summary>
    /// The node's settings admit only trusted peers to its Akka port. No ring lists this feature, but every member needs it while access
    /// control is enforced.
    /// </summary>
    ProtectedAkkaPort = 16,

    /// <summary>A node publishes its changes (<see cref="MessageKind.ChangeSubscribe"/>). No ring requires this feature.</summary>
    Watch = 17,

    /// <summary>A node reserves strong keys for a writer (<see cref="MessageKind.Reserve"/>). No ring requires this feature.</summary>
    Reservations = 18,

    /// <summary>
    /// The node has a publish/subscribe broker (<see cref="MessageKind.ChannelPublish"/>). A node reports this feature only while its Redis
    /// listener is on, and no ring requires it.
    /// </summary>
    Channels = 19,

    /// <summary>A node compares a backup's keys with existing ones before it restores them. No ring requires this feature.</summary>
    RestoreConflicts = 20,

    /// <summary>A node resends a forwarded write that its coordinator reports as overdue. No ring requires this feature.</summary>
    OverdueWrites = 21,

    /// <summary>A node votes on <see cref="MessageKind.PartitionPrepare"/>. No ring requires this feature.</summary>
    PartitionPromises = 25,

    /// <summary>Strong keys may hold the intents of transactions. The ring requires it from the first transaction that needs one.</summary>
    Transactions = 26,

    /// <summary>A user can keep its old password during a rotation. The ring requires this feature only while a user does.</summary>
    PasswordRotation = 30,

    /// <summary>A node answers <see cref="MessageKind.RegisterVectorQuery"/>. No ring requires this feature.</summary>
    VectorReads = 31,

    /// <summary>A node coordinates <see cref="MessageKind.StepVector"/>. No ring requires this feature.</summary>
    StepVectors = 32,

    /// <summary>A node keeps <see cref="NotFound.IsSloppy"/> when it forwards a response. No ring requires this feature.</summary>
    SloppyReads = 33,

    /// <summary>A node executes and passes on <see cref="MessageKind.RelayedWrite"/>. No ring requires this feature.</summary>
    Relays = 34,

    /// <summary>A node hides the versions that precede the horizon of a delete. No ring requires this feature.</summary>
    DeleteHorizons = 36,

    /// <summary>
    /// Every write that the node has acknowledged at the default quorum has a copy in a larger data center. Only a node in a tiebreaker
    /// reports this feature, and no ring requires it.
    /// </summary>
    SecondCopies = 38,

    /// <summary>A node reports the partitions of which it has rows, for a backup. No ring requires this feature.</summary>
    PartitionSurveys = 46,

    /// <summary>A node keeps the progress of each worker of a shared restore. No ring requires this feature.</summary>
    SharedRestores = 47,

    /// <summary>
    /// The node acknowledges no sloppy write with W=2 that only two nodes without a common partition hold. A node reports this feature only
    /// while automatic replacement is on, and no ring requires it.
    /// </summary>
    ThirdCopies = 43,

    /// <summary>A node accepts <see cref="MessageKind.DelegatedHint"/>. No ring requires this feature.</summary>
    DelegatedHints = 44,

    /// <summary>
    /// A client's lane may be silent while it has nothing in flight. A client asks for this feature in its hello, and a node of a large
    /// cluster grants it in its welcome. No ring requires it.
    /// </summary>
    IdleClientLanes = 49,

    /// <summary>A node accepts hashes and deltas in place of whole rings. No ring requires this feature.</summary>
    RingDeltas = 50,

    /// <summary>A node keeps its change log on disk, and serves <see cref="MessageKind.ChangeRead"/>. No ring requires it.</summary>
    ChangeLogs = 51,

    /// <summary>
    /// The node's settings let it use only rings that enforce access control. No ring lists this feature, and no other ring is proposed
    /// while a member reports it.
    /// </summary>
    RequiresLogin = 52,

    /// <summary>
    /// The stored formats of version 0.3.0. The ring requires this feature once the upgrade is finalized. Values from 100 are reserved for
    /// such levels.
    /// </summary>
    Version030 = 100,

    /// <summary>The stored formats of version 0.4.0.</summary>
    Version040 = 101,

    /// <summary>The stored formats of version 0.5.0.</summary>
    Version050 = 102,

    /// <summary>The stored formats and messages of version 0.6.0.</summary>
    Version060 = 103,
}
