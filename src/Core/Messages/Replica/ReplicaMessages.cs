using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>A request from one node to the replica on another. The response is a <see cref="ReplicaReply"/>.</summary>
internal abstract record ReplicaRequest : IProtocolMessage
{
    /// <summary>
    /// The token of the requested row, which determines the store; null if the request is for a range of rows or a whole store.
    /// </summary>
    internal virtual Token? RowToken => null;

    /// <summary>Null unless the request belongs to a sampled trace.</summary>
    internal TraceParent? Trace { get; init; }
}

/// <summary>Requests the record of a key. The response is <see cref="ReplicaRecord"/> or <see cref="ReplicaRefusal"/>.</summary>
/// <param name="Key">The key.</param>
/// <param name="KnownHash">The hash of the coordinator's copy, so that an identical record is not sent back; 0 for none.</param>
internal sealed record ReplicaRead(ReadOnlyMemory<byte> Key, ulong KnownHash = 0) : ReplicaRequest
{
    /// <summary>
    /// The purge number of the key's partition at the coordinator; a replica with an older one adopts it before it reads.
    /// </summary>
    public ulong PurgeNumber { get; init; }

    /// <inheritdoc cref="RegisterRequest.RegisterLimitBytes"/>
    internal int RegisterLimitBytes { get; init; }

    /// <summary>
    /// The coordinator, if it may store the record without owning it; otherwise the default. The replica marks it before it reads.
    /// </summary>
    internal ReplicaId Holder { get; init; }

    /// <summary>The lock to take before the read, if the read is for a condition.</summary>
    internal ConditionLock? Lock { get; init; }

    internal override Token? RowToken => Token.Of(Key.Span);
}

/// <summary>
/// Sends a record for the replica to merge with its own. The response is <see cref="ReplicaStored"/>, sent once the result is synced, or
/// <see cref="ReplicaRefusal"/>.
/// </summary>
/// <param name="Key">The key.</param>
/// <param name="Record">The record as encoded by the coordinator.</param>
internal sealed record ReplicaStore(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Record) : ReplicaRequest
{
    /// <summary>
    /// For hinted handoff, the owner that the receiver is a fallback for; the default if the receiver is an owner. The receiver stores a
    /// hint in the same batch as the record, and replays it when the owner returns.
    /// </summary>
    public ReplicaId HintFor { get; init; }

    /// <summary>True if a move or a rebuild copies the record from an owner, so that watchers need no report. Not serialized.</summary>
    internal bool IsCopy { get; init; }

    /// <summary>
    /// The purge number of the key's partition under which the sender read the record. The receiver rejects a number older than its own.
    /// </summary>
    public ulong PurgeNumber { get; init; }

    /// <summary>
    /// True if the write is meant to replace everything that was acknowledged before it. A receiver that holds versions which the record
    /// has not seen then returns them in <see cref="ReplicaStored.Unseen"/>.
    /// </summary>
    public bool AsksForUnseen { get; init; }

    /// <summary>
    /// True if the record's empty values stand for values that the receiver should already hold. If it lacks one, it responds with
    /// <see cref="RefusalReason.MissingValues"/>.
    /// </summary>
    internal bool OmitsValues { get; init; }

    /// <summary>
    /// When the version that the write replaced expires, in Unix milliseconds; 0 for never or unknown. It lets the receiver derive that
    /// version's hash. A wrong value only causes a disk read.
    /// </summary>
    internal long ReplacedExpiry { get; init; }

    /// <summary>
    /// Set for a conditional write. The receiver releases the lock, and returns its record in <see cref="ReplicaStored.Unseen"/> if it has
    /// seen any write that this record has not.
    /// </summary>
    internal ConditionLock? Lock { get; init; }

    internal override Token? RowToken => Token.Of(Key.Span);
}

/// <summary>
/// Tells a hint holder that the hint's target has acknowledged the record. The holder deletes the hint if it still refers to this record,
/// and also deletes its copy of the record unless that is otherwise needed. The response is <see cref="ReplicaStored"/>, sent once the
/// change is synced and even if there was no hint, or <see cref="ReplicaRefusal"/>.
/// </summary>
/// <param name="Key">The key.</param>
/// <param name="Target">The owner that the hint is for.</param>
/// <param name="RecordHash">The hash of the record that the owner has acknowledged.</param>
internal sealed record HintSettled(ReadOnlyMemory<byte> Key, ReplicaId Target, ulong RecordHash) : ReplicaRequest
{
    internal override Token? RowToken => Token.Of(Key.Span);
}

/// <summary>
/// Tells a node which partitions the sender holds hints for it in. Sent when a lane opens and whenever the set changes. The response is
/// <see cref="ReplicaStored"/>.
/// </summary>
/// <param name="Partitions">One bit for each partition of the sender's ring; partition 0 is the lowest bit of the first byte.</param>
/// <param name="PartitionCount">The number of partitions in that ring.</param>
internal sealed record HintReport(ReadOnlyMemory<byte> Partitions, int PartitionCount) : ReplicaRequest;

/// <summary>
/// Requests the rows of a range in token order. The response is <see cref="ReplicaRows"/> or <see cref="ReplicaRefusal"/>.
/// </summary>
/// <param name="From">The first row key (token, key) of the range.</param>
/// <param name="Until">The first row key after the range; empty for the end of the token space.</param>
/// <param name="LimitRows">The maximum number of rows in the response, at least 1.</param>
/// <param name="LimitBytes">The response ends with the row that reaches this size.</param>
internal sealed record ReplicaScan(ReadOnlyMemory<byte> From, ReadOnlyMemory<byte> Until, int LimitRows, int LimitBytes) : ReplicaRequest
{
    /// <summary>
    /// True if the sender is an owner that is rebuilding lost rows from all other owners. A receiver that has also lost rows in the range
    /// rejects other readers, but returns what it has to this one. Otherwise two such owners would deadlock.
    /// </summary>
    public bool TakesPartial { get; init; }

    /// <summary>
    /// Set by a sender that stores the rows: its purge number for the partition of <see cref="From"/>. A replica with an older one adopts
    /// it before it reads. 0 for none.
    /// </summary>
    public ulong PurgeNumber { get; init; }

    /// <summary>Limits the scan to keys with this prefix.</summary>
    public ReadOnlyMemory<byte> KeyPrefix { get; init; }

    /// <summary>True to return records without their values.</summary>
    public bool OmitsValues { get; init; }

    /// <summary>
    /// If not 0, the response has only the first token of each partition of which the replica has rows. The replica must use the ring with
    /// this epoch.
    /// </summary>
    internal long SurveyEpoch { get; init; }
}

/// <summary>The response to a <see cref="ReplicaRequest"/>.</summary>
internal abstract record ReplicaReply : IProtocolMessage;

/// <summary>The replica's record of a key.</summary>
/// <param name="Hash">The record's hash; 0 if the replica has none.</param>
/// <param name="Record">The encoded record; empty if the replica has none or the coordinator already has it.</param>
internal sealed record ReplicaRecord(ulong Hash, ReadOnlyMemory<byte> Record) : ReplicaReply
{
    /// <summary>The partition's purge number at the replica when it read.</summary>
    public ulong PurgeNumber { get; init; }
}

/// <summary>The replica has merged and synced the record, or has completed another kind of request.</summary>
internal sealed record ReplicaStored : ReplicaReply
{
    /// <summary>
    /// The replica's encoded record, if the request set <see cref="ReplicaStore.AsksForUnseen"/> or is a conditional write, and the
    /// replica holds versions that the new record has not seen; otherwise empty.
    /// </summary>
    public ReadOnlyMemory<byte> Unseen { get; init; }

    /// <summary>The partition's purge number when the replica read <see cref="Unseen"/>.</summary>
    public ulong PurgeNumber { get; init; }
}

/// <summary>A row of a range.</summary>
/// <param name="RowKey">The token followed by the key.</param>
/// <param name="Record">The encoded record.</param>
internal sealed record ReplicaRow(ReadOnlyMemory<byte> RowKey, ReadOnlyMemory<byte> Record);

/// <summary>Rows of a range.</summary>
/// <param name="Rows">The rows, in ascending order.</param>
/// <param name="IsEnd">True if the range has no further rows.</param>
internal sealed record ReplicaRows(ImmutableArray<ReplicaRow> Rows, bool IsEnd) : ReplicaReply
{
    /// <summary>
    /// The last row key that the replica examined, if it skipped rows after the last of <see cref="Rows"/>; otherwise empty.
    /// </summary>
    public ReadOnlyMemory<byte> ReadTo { get; init; }

    /// <summary>The partition's purge number at the replica when it read.</summary>
    public ulong PurgeNumber { get; init; }

    /// <summary>The summary of the partition's purged strong keys, for a node that is becoming an owner.</summary>
    internal RegisterFloor Floor { get; init; }

    /// <inheritdoc cref="ReplicaKeys.Hints"/>
    internal HintStatus? Hints { get; init; }
}

/// <summary>Why a replica rejects a request. The numeric values are part of the wire format.</summary>
internal enum RefusalReason
{
    /// <summary>The replica's queue is full.</summary>
    Overloaded = 1,

    /// <summary>The replica's store no longer accepts writes.</summary>
    ReadOnly = 2,

    /// <summary>The requested data is corrupt.</summary>
    Unreadable = 3,

    /// <summary>The request was routed using a ring older than the partition's latest change.</summary>
    StaleRing = 4,

    /// <summary>The request's deadline had passed.</summary>
    Expired = 5,

    /// <summary>The lane to the replica is closed or full. Generated locally by the sending node.</summary>
    Unreachable = 6,

    /// <summary>The write would exceed the sibling limit.</summary>
    TooManySiblings = 7,

    /// <summary>The key has changed since the condition of the write was checked.</summary>
    Changed = 20,

    /// <summary>The write is overdue, and would replace a version that may have been written after it. Never leaves the process.</summary>
    Overdue = 21,

    /// <summary>The partition's Merkle tree is being built or verified.</summary>
    TreeNotReady = 40,

    /// <summary>The two Merkle trees have different leaf layouts, or the request exceeds a limit.</summary>
    NotComparable = 41,

    /// <summary>The data was read under an older purge number than the receiver's, or another purge has overtaken this one.</summary>
    StalePurge = 50,

    /// <summary>The key's version vector is full, and the write would add an entry.</summary>
    VectorFull = 51,

    /// <summary>The replica has restarted, and its peers have not confirmed yet that its disk is up to date.</summary>
    Unconfirmed = 60,

    /// <summary>The replica has lost its rows of that range, and is fetching them from the other owners.</summary>
    Rebuilding = 61,

    /// <summary>The replica's key index is being built or is unavailable. The detail reports the progress or the cause.</summary>
    IndexNotReady = 62,

    /// <summary>The write would take disk space that is reserved for deletes and compaction.</summary>
    NoSpace = 63,

    /// <summary>The record omits a value that the replica does not hold. The sender must send the whole record.</summary>
    MissingValues = 64,

    /// <summary>A relay cannot pass the request to the replica. The sender must send it directly.</summary>
    NotRelayed = 65,

    /// <summary>A younger conditional write has locked the key. The sender keeps its locks, and reads again later.</summary>
    LockedByYounger = 66,

    /// <summary>An older conditional write has locked the key. The sender releases its locks, and reads again later.</summary>
    LockedByOlder = 67,
}

/// <summary>The replica has not executed the request, and will not.</summary>
/// <param name="Reason">The reason.</param>
/// <param name="Detail">Additional detail for logs.</param>
internal sealed record ReplicaRefusal(RefusalReason Reason, string Detail) : ReplicaReply
{
    /// <summary>The receiver's purge number, if it rejected an older one. The sender adopts it durably before it reads again.</summary>
    public ulong PurgeNumber { get; init; }
}
