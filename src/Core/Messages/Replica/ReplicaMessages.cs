using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>A request from one node to the replica on another. Answered by a <see cref="ReplicaReply"/>.</summary>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public abstract record ReplicaRequest : IProtocolMessage
{
    /// <summary>The token of the requested row, which determines the store; null if the request is for a range of rows or a whole store.</summary>
    internal virtual Token? RowToken => null;
}

/// <summary>Asks for the record of a key. Answered by <see cref="ReplicaRecord"/> or <see cref="ReplicaRefusal"/>.</summary>
/// <param name="Key">The key.</param>
/// <param name="KnownHash">The hash of the record that the coordinator has already, so that an identical one is not sent again; 0 for none.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record ReplicaRead(ReadOnlyMemory<byte> Key, ulong KnownHash = 0) : ReplicaRequest
{
    /// <summary>The purge number of the key's partition at the coordinator; a replica with an older one adopts it before it reads.</summary>
    public ulong PurgeNumber { get; init; }

    internal override Token? RowToken => Token.Of(Key.Span);
}

/// <summary>
/// Sends a record, which the replica merges with its own. Answered by <see cref="ReplicaStored"/> once the result is synced, or by
/// <see cref="ReplicaRefusal"/>.
/// </summary>
/// <param name="Key">The key.</param>
/// <param name="Record">The record, as the coordinator has encoded it.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record ReplicaStore(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Record) : ReplicaRequest
{
    /// <summary>
    /// The owner for which the receiver holds the record as a stand-in. The receiver stores a hint in the same batch, and hands the record over when
    /// that owner is back. The default if the receiver is an owner itself.
    /// </summary>
    public ReplicaId HintFor { get; init; }

    /// <summary>
    /// The purge number of the key's partition under which the sender read the record. The receiver refuses a number older than its own.
    /// </summary>
    public ulong PurgeNumber { get; init; }

    /// <summary>
    /// True if the write is meant to replace everything that was acknowledged before it. A receiver that holds versions which the record has not seen
    /// then returns them in <see cref="ReplicaStored.Unseen"/>.
    /// </summary>
    public bool AsksForUnseen { get; init; }

    internal override Token? RowToken => Token.Of(Key.Span);
}

/// <summary>
/// Tells a node that holds a hint that the hint's target has acknowledged the record. The node deletes the hint if it is still for this record, and
/// its copy of the record too unless something else needs that. Answered by <see cref="ReplicaStored"/> once that is synced, even if there was no
/// hint, or by <see cref="ReplicaRefusal"/>.
/// </summary>
/// <param name="Key">The key.</param>
/// <param name="Target">The owner that the hint is for.</param>
/// <param name="RecordHash">The hash of the record that the owner has acknowledged.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record HintSettled(ReadOnlyMemory<byte> Key, ReplicaId Target, ulong RecordHash) : ReplicaRequest
{
    internal override Token? RowToken => Token.Of(Key.Span);
}

/// <summary>
/// Tells a node in which partitions the sender holds hints for it. Sent when a lane opens, and whenever the answer changes. Answered by
/// <see cref="ReplicaStored"/>.
/// </summary>
/// <param name="Partitions">One bit for each partition of the sender's ring; partition 0 is the lowest bit of the first byte.</param>
/// <param name="PartitionCount">The number of partitions in that ring.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record HintReport(ReadOnlyMemory<byte> Partitions, int PartitionCount) : ReplicaRequest;

/// <summary>Asks for the rows of a range in token order. Answered by <see cref="ReplicaRows"/> or <see cref="ReplicaRefusal"/>.</summary>
/// <param name="From">The first row key (token, key) of the range.</param>
/// <param name="Until">The first row key after the range; empty for the end of the token space.</param>
/// <param name="LimitRows">Most rows in the answer, from 1.</param>
/// <param name="LimitBytes">The answer ends with the row that reaches this size.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record ReplicaScan(ReadOnlyMemory<byte> From, ReadOnlyMemory<byte> Until, int LimitRows, int LimitBytes) : ReplicaRequest
{
    /// <summary>
    /// True if the sender is an owner that has lost rows of the range, and rebuilds them from all other owners. An owner that has lost rows of the
    /// range too refuses other readers, but answers this one with what it has. Otherwise two such owners would wait for each other for ever.
    /// </summary>
    public bool TakesPartial { get; init; }

    /// <summary>
    /// Set by a sender that stores the rows: its purge number for the partition of <see cref="From"/>. A replica with an older one adopts it before it
    /// reads. 0 for none.
    /// </summary>
    public ulong PurgeNumber { get; init; }

    /// <summary>
    /// Only keys that begin with these bytes are wanted. A replica of an earlier release answers with the others too, so the sender must leave them
    /// out.
    /// </summary>
    public ReadOnlyMemory<byte> KeyPrefix { get; init; }

    /// <summary>True if the records are wanted without their values. A replica of an earlier release sends them all the same.</summary>
    public bool OmitsValues { get; init; }
}

/// <summary>The answer to a <see cref="ReplicaRequest"/>.</summary>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public abstract record ReplicaReply : IProtocolMessage;

/// <summary>The replica's record of a key.</summary>
/// <param name="Hash">The record's hash; 0 if the replica has none.</param>
/// <param name="Record">The encoded record; empty if the replica has none, or if it is the one that the coordinator knows already.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record ReplicaRecord(ulong Hash, ReadOnlyMemory<byte> Record) : ReplicaReply
{
    /// <summary>The partition's purge number at the replica when it read.</summary>
    public ulong PurgeNumber { get; init; }
}

/// <summary>The replica has merged and synced the record, or has done what another request asked.</summary>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record ReplicaStored : ReplicaReply
{
    /// <summary>
    /// The replica's encoded record, if the request set <see cref="ReplicaStore.AsksForUnseen"/> and the replica holds versions that the new record
    /// has not seen; else empty.
    /// </summary>
    public ReadOnlyMemory<byte> Unseen { get; init; }

    /// <summary>The partition's purge number when the replica read <see cref="Unseen"/>.</summary>
    public ulong PurgeNumber { get; init; }
}

/// <summary>A row of a range.</summary>
/// <param name="RowKey">The token followed by the key.</param>
/// <param name="Record">The encoded record.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record ReplicaRow(ReadOnlyMemory<byte> RowKey, ReadOnlyMemory<byte> Record);

/// <summary>Rows of a range.</summary>
/// <param name="Rows">The rows, in ascending order.</param>
/// <param name="IsEnd">True if the range has no further rows.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record ReplicaRows(ImmutableArray<ReplicaRow> Rows, bool IsEnd) : ReplicaReply
{
    /// <summary>
    /// The last row key that the replica has looked at, if that lies behind the last of <see cref="Rows"/>: the rows after that one were not wanted.
    /// Else empty.
    /// </summary>
    public ReadOnlyMemory<byte> ReadTo { get; init; }

    /// <summary>The partition's purge number at the replica when it read.</summary>
    public ulong PurgeNumber { get; init; }

    /// <summary>What the purges of the partition have left of its strong keys, for a node that is becoming an owner.</summary>
    internal RegisterFloor Floor { get; init; }
}

/// <summary>Why a replica refuses a request. The numbers are on the wire.</summary>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public enum RefusalReason
{
    /// <summary>The replica's queue is full.</summary>
    Overloaded = 1,

    /// <summary>The replica's store does not take writes any more.</summary>
    ReadOnly = 2,

    /// <summary>The data that the request needs is damaged.</summary>
    Unreadable = 3,

    /// <summary>The request was made by a ring that is older than the last change of this partition.</summary>
    StaleRing = 4,

    /// <summary>The request's deadline had passed.</summary>
    Expired = 5,

    /// <summary>The lane to the replica is closed or full. Set by the sender's own node.</summary>
    Unreachable = 6,

    /// <summary>The write would exceed the limit of siblings.</summary>
    TooManySiblings = 7,

    /// <summary>The key has changed since the condition of the write was checked.</summary>
    Changed = 20,

    /// <summary>The hash tree of the partition is being built or verified.</summary>
    TreeNotReady = 40,

    /// <summary>The two hash trees have different leaves, or the request exceeds a limit.</summary>
    NotComparable = 41,

    /// <summary>The data was read under an older purge number than the receiver's, or another purge has overtaken this one.</summary>
    StalePurge = 50,

    /// <summary>The key's version vector is full, and the write would add an entry.</summary>
    VectorFull = 51,

    /// <summary>The replica has restarted, and its peers have not confirmed yet that its disk is up to date.</summary>
    Unconfirmed = 60,

    /// <summary>The replica has lost its rows of that range, and is fetching them from the other owners.</summary>
    Rebuilding = 61,
}

/// <summary>The replica has not executed the request, and will not.</summary>
/// <param name="Reason">The reason.</param>
/// <param name="Detail">More about the reason, for the log.</param>
[Obsolete(NodesOnly.Reason, DiagnosticId = NodesOnly.Id)]
public sealed record ReplicaRefusal(RefusalReason Reason, string Detail) : ReplicaReply
{
    /// <summary>The receiver's purge number, if it refused an older one. The sender adopts it durably before it reads again.</summary>
    public ulong PurgeNumber { get; init; }
}
