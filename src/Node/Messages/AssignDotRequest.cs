using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Asks the coordinator's local replica to assign a dot to a write and store it. A dot is the unique version ID of a write: a replica ID, a
/// dot epoch and a counter. The store responds twice: with <see cref="DotAssigned"/> once the dot is assigned, and with
/// <see cref="ReplicaStored"/> once the write is durable. A <see cref="ReplicaRefusal"/> can replace either. Never leaves the process.
/// </summary>
internal sealed record AssignDotRequest : ReplicaRequest
{
    public required ReadOnlyMemory<byte> Key { get; init; }

    /// <inheritdoc/>
    internal override Token? RowToken => Token.Of(Key.Span);

    /// <summary>The client's idempotency token for the write. Retries carry the same ID.</summary>
    public required WriteId WriteId { get; init; }

    /// <summary>The causal context: the versions that the client has seen. The write supersedes them.</summary>
    public required VersionVector Supersedes { get; init; }

    /// <summary>
    /// The record that the coordinator read before the write, or null. The store merges it first. This detects a retry that already took
    /// effect on another replica, which must not get a second dot and overwrite the writes that have superseded it since.
    /// </summary>
    public Record? Seen { get; init; }

    /// <summary>
    /// True if the write supersedes every version that this store holds for the key: under last-write-wins, and under the siblings policy
    /// if the write has neither a context nor a condition.
    /// </summary>
    public bool SupersedesLocalVersions { get; init; }

    /// <summary>
    /// True if a put without a context should become a sibling of the stored versions. It supersedes them only if all of them are deleted
    /// or expired as of <see cref="ExpiredBy"/>, because no reader would merge those.
    /// </summary>
    public bool KeepsSiblings { get; init; }

    /// <summary>
    /// Versions that expired at or before this Unix time in milliseconds count as deleted. Null if this node's clock is not trusted.
    /// </summary>
    public long? ExpiredBy { get; init; }

    /// <summary>
    /// True if the write must supersede every write that was acknowledged before it, on any replica. If its first attempt ended up as a
    /// sibling of other versions, it gets a second dot that supersedes them.
    /// </summary>
    public bool SupersedesAcknowledgedWrites { get; init; }

    /// <summary>
    /// The dot of the first attempt if the write needs a second dot; otherwise the default. Versions that have superseded the first attempt
    /// in the meantime are kept.
    /// </summary>
    public Dot PreviousDot { get; init; }

    /// <summary>The lowest purge number (see <see cref="PurgeTable"/>) under which any part of <see cref="Seen"/> was read.</summary>
    public ulong SeenPurgeNumber { get; init; }

    /// <summary>
    /// True if the coordinator has evaluated a condition against <see cref="Seen"/>. If the store holds anything newer, it rejects the
    /// write and the coordinator must evaluate the condition again. This serializes conditional writes that share a coordinator.
    /// </summary>
    public bool IsConditional { get; init; }

    /// <summary>Replicas that the coordinator cannot send this write to. Their hints are stored in the same batch as the write.</summary>
    public IReadOnlyList<ReplicaId> HintsFor { get; init; } = [];

    public bool IsTombstone { get; init; }

    public ReadOnlyMemory<byte> Value { get; init; }

    public string ContentType { get; init; } = "";

    /// <summary>The expiration as Unix time in milliseconds; null if the value never expires.</summary>
    public long? ExpiresAtUnixMilliseconds { get; init; }

    /// <summary>Creates the version that the write adds to the record.</summary>
    public Sibling Version(Dot dot, HybridTimestamp timestamp) => new()
    {
        Dot = dot,
        WriteId = WriteId,
        Timestamp = timestamp,
        ContentType = ContentType,
        IsTombstone = IsTombstone,
        Value = Value,
        ExpiresAtUnixMilliseconds = ExpiresAtUnixMilliseconds,
    };

    /// <summary>True if <see cref="Seen"/> shows that this write has already taken effect.</summary>
    public bool IsAlreadyApplied => Seen is { } seen && seen.Knows(Version(default, default));
}

/// <summary>The store has assigned a dot to the write. The write is not durable yet.</summary>
/// <param name="Record">The record with the new version.</param>
/// <param name="Encoded">The encoded record, which is sent to all replicas.</param>
internal sealed record DotAssigned(Record Record, ReadOnlyMemory<byte> Encoded) : ReplicaReply
{
    /// <summary>The purge number of the key's partition when the dot was assigned.</summary>
    public ulong PurgeNumber { get; init; }

    /// <summary>The number of siblings that the write superseded.</summary>
    public int Superseded { get; init; }
}
