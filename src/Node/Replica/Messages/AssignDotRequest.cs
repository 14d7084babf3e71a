using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Asks the coordinator's local replica to assign a dot to a write and store it. A dot is the unique version ID of a write: a replica ID, a
/// dot epoch and a counter. The store responds twice: with <see cref="DotAssigned"/> once the dot is assigned, and with
/// <see cref="ReplicaStored"/> once the write is durable. A <see cref="ReplicaRefusal"/> can replace either. Never leaves the process.
/// </summary>
internal sealed record AssignDotRequest : ReplicaRequest, ILocalKeyRequest
{
    /// <summary>The client's put, delete or update, with a write ID.</summary>
    public required WriteRequest Write { get; init; }

    public ReadOnlyMemory<byte> Key => Write.Key;

    /// <inheritdoc/>
    internal override Token? RowToken => Token.Of(Key.Span);

    /// <summary>The causal context: the versions that the client has seen. The write supersedes them.</summary>
    public required VersionVector Supersedes { get; init; }

    /// <summary>One more version that the write supersedes (<see cref="CausalContext.OwnDot"/>), or the default.</summary>
    public Dot OwnDot => Context?.OwnDot ?? default;

    /// <summary>The client's context, if any.</summary>
    public CausalContext? Context { get; init; }

    /// <summary>What the coordinator has learned from other replicas; usually nothing.</summary>
    public Observations Observed { get; init; } = Observations.None;

    /// <summary>
    /// The mark term in which a coordinator that is no owner read <see cref="Observed"/>; otherwise null. In a later term, the member that
    /// marked the coordinator may be gone.
    /// </summary>
    public uint? ObservedInTerm { get; set; }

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

    /// <summary>The coordinator's clock, as Unix time in milliseconds.</summary>
    public long Now { get; init; }

    /// <summary>True if <see cref="Now"/> is accurate enough to decide what has expired.</summary>
    public bool CanCheckExpiry { get; init; }

    /// <summary>Versions that expired at or before this time count as deleted. Null if this node's clock is not trusted.</summary>
    public long? ExpiredBy => CanCheckExpiry ? Now : null;

    /// <summary>
    /// True if the write must supersede every write that was acknowledged before it, on any replica. If its first attempt ended up as a
    /// sibling of other versions, it gets a second dot that supersedes them.
    /// </summary>
    public bool SupersedesAcknowledgedWrites { get; init; }

    /// <summary>
    /// True if the coordinator has evaluated a condition against <see cref="Observed"/>. If the store holds anything newer, it rejects
    /// the write and the coordinator must evaluate the condition again. This serializes conditional writes on a coordinator.
    /// </summary>
    public bool IsConditional { get; init; }

    /// <summary>
    /// When an overdue attempt was sent, in Unix milliseconds; otherwise the maximum. The store rejects the attempt if the key has a
    /// version that may have been written since.
    /// </summary>
    public long ProtectedSince { get; set; } = long.MaxValue;

    /// <summary>The lock that the write releases once it is readable; the default for none.</summary>
    public ConditionLock? Lock { get; set; }

    /// <summary>Set for the retry of a put or delete that knows its age.</summary>
    public FirstAttempt? FirstAttempt { get; set; }

    /// <summary>Set by the store for the retry of a put or delete.</summary>
    public WriteHistory? History { get; set; }

    /// <summary>The key's conflict policy.</summary>
    public ConflictPolicy Policy { get; init; }

    /// <summary>True for a delete that must also remove versions that other data centers have not replicated yet.</summary>
    public bool HasHorizon { get; set; }

    /// <summary>How far <see cref="Now"/> is ahead of the clocks that horizons come from. Set only with several data centers.</summary>
    public long ClockLeadMilliseconds { get; set; }

    /// <summary>
    /// The time of the delete's horizon (<see cref="DeleteHorizons"/>); null for none. A clock within tolerance gives no later write an
    /// earlier timestamp.
    /// </summary>
    public long? Horizon => HasHorizon ? Math.Min(BeganAt, ProtectedSince) - ClockMonitor.ToleranceMilliseconds : null;

    private long BeganAt => Now - Math.Max(0, ClockLeadMilliseconds) - (FirstAttempt?.AgeMilliseconds ?? 0);

    /// <summary>A clock that is known to be behind must not put the write before the horizon of an earlier delete.</summary>
    public HybridTimestamp EarliestTimestamp =>
        ClockLeadMilliseconds < -ClockMonitor.ToleranceMilliseconds ? HybridTimestamp.Of(Now - ClockLeadMilliseconds) : default;

    /// <summary>How short of disk space the write's quorum is.</summary>
    public SpaceLevel QuorumSpace { get; set; }

    /// <summary>Set if the write is a <see cref="MergeableUpdate"/>.</summary>
    public UpdateTerms? Terms { get; set; }

    /// <summary>True if <see cref="VersionGate.MergeableHistory"/> is open.</summary>
    public bool KeepsHistory { get; set; }

    /// <summary>Replicas that the coordinator cannot send this write to. Their hints are stored in the same batch as the write.</summary>
    public IReadOnlyList<ReplicaId> HintsFor { get; init; } = [];

    /// <summary>The expiration as Unix time in milliseconds; null if the value never expires.</summary>
    public long? ExpiresAtUnixMilliseconds => Write is Put { TimeToLive: { } ttl } put
        ? put.ExpiresAtUnixMilliseconds ?? Now + (long)Math.Ceiling(ttl.TotalMilliseconds)
        : null;

    /// <summary>True if <see cref="Observed"/> shows that this write has already taken effect.</summary>
    public bool IsAlreadyApplied => Observed.Record is { } seen && seen.Knows(Version(default, default));

    /// <summary>The contents of the version that the write adds to the record.</summary>
    public VersionContent Content(HybridTimestamp timestamp) => Write is Put put
        ? new(put.WriteId!.Value, timestamp, ExpiresAtUnixMilliseconds, put.ContentType, IsTombstone: false, put.Value)
        : new(Write.WriteId!.Value, timestamp, null, "", IsTombstone: true, ReadOnlyMemory<byte>.Empty);

    /// <summary>Creates the version that the write adds to the record.</summary>
    public Sibling Version(Dot dot, HybridTimestamp timestamp)
    {
        var content = Content(timestamp);
        return new Sibling
        {
            Dot = dot,
            WriteId = content.WriteId,
            Timestamp = timestamp,
            ContentType = content.ContentType,
            IsTombstone = content.IsTombstone,
            Value = content.Value,
            ExpiresAtUnixMilliseconds = content.ExpiresAtUnixMilliseconds,
        };
    }
}

/// <summary>What a coordinator has learned about a key before it requests a dot.</summary>
/// <param name="Record">
/// The record that it read, or null. The store merges it first. This detects a retry that already took effect on another replica, which
/// must not get a second dot and overwrite the writes that have superseded it since.
/// </param>
/// <param name="PurgeNumber">The lowest purge number (see <see cref="PurgeTable"/>) under which any part of the record was read.</param>
/// <param name="PreviousDot">
/// The dot that this attempt already has, if it needs another one; otherwise the default.
/// </param>
/// <param name="MissedMarks">True if that dot was assigned without some of the <see cref="RetryMarks"/> in the record.</param>
internal sealed record Observations(Record? Record, ulong PurgeNumber = 0, Dot PreviousDot = default, bool MissedMarks = false)
{
    public static Observations None { get; } = new(Record: null);

    public bool IsEmpty => Record is null && PreviousDot == default;
}

/// <summary>The store has assigned a dot to the write. The write is not durable yet.</summary>
/// <param name="Encoded">The encoded record with the new version, which is sent to all replicas.</param>
internal sealed record DotAssigned(ReadOnlyMemory<byte> Encoded) : ReplicaReply
{
    /// <summary>Null only for a <see cref="PlainRecord"/> that has not been decoded.</summary>
    private Record? _record;

    public DotAssigned(Record record, ReadOnlyMemory<byte> encoded)
        : this(encoded) => _record = record;

    /// <summary>The record with the new version, decoded on first use.</summary>
    public Record Record => _record ??= RecordCodec.Decode(Encoded);

    public bool HasSiblings => _record is { Siblings.Length: > 1 };

    /// <summary>The purge number of the key's partition when the dot was assigned.</summary>
    public ulong PurgeNumber { get; init; }

    /// <inheritdoc cref="ReplicaStore.ReplacedExpiry"/>
    public long ReplacedExpiry { get; init; }

    /// <summary>The number of siblings that the write superseded.</summary>
    public int Superseded { get; init; }

    /// <summary>True if the write got no new dot, because it had already taken effect. It may have been superseded since.</summary>
    public bool IsRepeat { get; init; }

    /// <summary>True if the key is deleted or expired after the write.</summary>
    public bool LeavesNoValue { get; init; }

    /// <inheritdoc cref="MergeableOutcome.Evictions"/>
    public int Evictions { get; init; }
}
