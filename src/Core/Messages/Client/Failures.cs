using System.Globalization;
using System.Text.Json.Serialization;

namespace AkkaKv.Protocol;

/// <summary>A request failed, or its outcome is unknown. <see cref="Message"/> says what to do next.</summary>
public abstract record RequestFailure : ClientReply
{
    /// <summary>The machine-readable error code, which is the same over Akka and HTTP.</summary>
    public string Error => GetType().Name;

    /// <summary>A human-readable description of the cause and the next step.</summary>
    public abstract string Message { get; }

    /// <summary>True if the same request may succeed later.</summary>
    public virtual bool IsTransient => false;

    /// <summary>True if a strong key has recorded this failed condition as the result of a retried write.</summary>
    internal bool IsRecorded { get; init; }

    /// <summary>True if a write took so long that its sender may have moved on. A sender that is still waiting resends it.</summary>
    internal bool IsOverdue { get; init; }

    /// <summary>Replaces the message of <see cref="NotReady"/> or <see cref="Overloaded"/> if a client is its source.</summary>
    internal string? ClientMessage { get; init; }

    /// <summary>Code decides by this field, and never by the text of a failure.</summary>
    internal CauseCode CauseCode { get; init; }

    /// <summary>True if the key's replicas are known to be down or full. A node does not retry such a failure.</summary>
    internal bool IsOutage => this is NotEnoughReplicas { Outage.Length: > 0 } or DiskFull;

    /// <summary>What this response to a write proves.</summary>
    internal AttemptOutcome Outcome => this is RequestTimeout ? AttemptOutcome.Unknown
        : IsRecorded || this is LeaseHeld or UnfitValue { IsFromOneReplica: false } ? AttemptOutcome.Final
        : AttemptOutcome.NotApplied;

    /// <summary>Formats with the invariant culture, so that numbers look the same on every machine.</summary>
    protected static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}

/// <summary>Too few replicas are reachable. Nothing was written.</summary>
/// <param name="Required">W or R for the data center that has too few replicas.</param>
/// <param name="Reachable">The number of reachable replicas in that data center.</param>
public sealed record NotEnoughReplicas(int Required, int Reachable) : RequestFailure
{
    internal const string ReadOnlyReplica = "A replica is read-only, which usually means that its disk is full.";
    internal const string UnavailableReceipt = "The replicas that store the result of this write ID are down, so use a new write ID.";
    internal const string DownNodes = "These nodes are down or unreachable: ";

    /// <summary>The requested consistency level.</summary>
    public Consistency Level { get; init; }

    /// <summary>The data center that has too few replicas; empty if the count spans all data centers or there is only one.</summary>
    public string DataCenter { get; init; } = "";

    /// <summary>The known cause, as a sentence; empty if unknown.</summary>
    public string Cause { get; init; } = "";

    /// <summary>The sentence of <see cref="Cause"/> that names the nodes of an outage; otherwise empty.</summary>
    internal string Outage { get; init; } = "";

    /// <inheritdoc/>
    public override bool IsTransient => true;

    /// <inheritdoc/>
    public override string Message =>
        Text($"Not enough replicas{Level.In(DataCenter)}: {Required} required, {Reachable} reachable. ")
        + (Cause.Length > 0 ? $"{Cause} Try again" : "Try again, lower the consistency level (w or r)")
        + ", or run `akkakv status` to check the nodes.";
}

/// <summary>The deadline has passed. A write may or may not take effect, now or later.</summary>
/// <param name="Acks">The number of replicas that responded in time.</param>
/// <param name="Required">W or R for the data center with the most missing responses.</param>
public sealed record RequestTimeout(int Acks, int Required) : RequestFailure
{
    internal const string ExpiredWriteId = "The write ID is too old for the cluster to know the result.";
    internal const string RestoredKeys = "The transaction has committed, but a restore may have replaced its writes.";

    private readonly Annotation<IClientRequest> _retry;

    /// <summary>
    /// The write with its write ID, marked as a retry; null for a read. Send it instead of the original request, which would count as a
    /// new write. Equality ignores it.
    /// </summary>
    [JsonIgnore]
    public IClientRequest? Retry { get => _retry.Value; init => _retry = new(value); }

    /// <summary>The requested consistency level.</summary>
    public Consistency Level { get; init; }

    /// <summary>The data center with the most missing responses; empty if the count spans all data centers or there is only one.</summary>
    public string DataCenter { get; init; } = "";

    /// <summary>Why the write ended before its deadline, as a sentence; otherwise empty.</summary>
    internal string Cause { get; init; } = "";

    /// <inheritdoc/>
    public override bool IsTransient => true;

    /// <inheritdoc/>
    public override string Message =>
        (Cause.Length > 0 ? Cause
            : Required == 0 ? "The outcome of the request is unknown."
            : Text($"{Acks} of {Required} required replicas{Level.In(DataCenter)} responded in time."))
        + (IsUnresolvable
            ? " A write may have taken effect: read the keys instead of retrying."
            : " A read is safe to repeat. A write may have taken effect: resend it with the same write ID, marked as a retry.");

    /// <summary>True if every further retry with the same write ID fails in the same way.</summary>
    internal bool IsUnresolvable =>
        CauseCode is CauseCode.ExpiredWriteId or CauseCode.RestoredKeys or CauseCode.LaterWrite or CauseCode.ConcurrentWrite;

    internal static RequestTimeout OfExpiredWriteId() => new(0, 0) { Cause = ExpiredWriteId, CauseCode = CauseCode.ExpiredWriteId };

    internal static RequestTimeout OfRestoredKeys() => new(0, 0) { Cause = RestoredKeys, CauseCode = CauseCode.RestoredKeys };

    internal static RequestTimeout OfLaterWrite() => new(0, 0)
    {
        Cause = "The retry was not applied, because the key may have been changed or deleted since the first attempt.",
        CauseCode = CauseCode.LaterWrite,
    };

    internal static RequestTimeout OfConcurrentWrite() => new(0, 0)
    {
        Cause = "The condition could not be confirmed, because another write changed the key at the same time.",
        CauseCode = CauseCode.ConcurrentWrite,
    };
}

/// <summary>The node is at its request limit. Nothing was written.</summary>
/// <param name="RetryAfter">How long to wait before trying again.</param>
public sealed record Overloaded(TimeSpan RetryAfter) : RequestFailure
{
    /// <inheritdoc/>
    public override bool IsTransient => true;

    /// <inheritdoc/>
    public override string Message => ClientMessage ?? (IsForOneKey
        ? Text($"{Cause}Try again in {RetryAfter.TotalMilliseconds:0} ms. Merge the siblings, and let fewer clients write it at once.")
        : Text($"The node is overloaded. {Cause}Try again in {RetryAfter.TotalMilliseconds:0} ms, or use another node."));

    internal OverloadReason Reason { get; init; }

    private string Cause => Reason switch
    {
        OverloadReason.Requests => "It has too many requests in flight. ",
        OverloadReason.LargeValues => "It has too many large values in flight. ",
        OverloadReason.FairShare => "This client has used up its share of the node. ",
        OverloadReason.Reads => "Too many reads are waiting. ",
        OverloadReason.StoreQueue => "A store has too many queued writes. ",
        OverloadReason.Expired => "The request expired before it could start. ",
        OverloadReason.UnreadResponses => "Too many responses are waiting to be sent. ",
        OverloadReason.Memory => "Its memory for requests is in use. ",
        OverloadReason.Transactions => "Too many transactions are running. ",
        OverloadReason.Backups => "Too many backup requests are running. ",
        OverloadReason.Watches => "A new watch waited too long for its first read. ",
        OverloadReason.HotKey => "Too many requests are waiting for this key, which has many siblings. ",
        _ => "",
    };

    /// <summary>True if the node still accepts the requests for other keys, and other nodes would not help.</summary>
    internal bool IsForOneKey => Reason == OverloadReason.HotKey;

    internal static Overloaded Of(OverloadReason reason, int retryAfterMilliseconds = 100) =>
        new(TimeSpan.FromMilliseconds(retryAfterMilliseconds)) { Reason = reason };
}

/// <summary>Too few of the key's replicas have disk space for the write. Nothing was written. Reads and deletes still work.</summary>
/// <param name="Nodes">The names of the replicas that are short of space, separated by commas.</param>
public sealed record DiskFull(string Nodes) : RequestFailure
{
    /// <inheritdoc/>
    public override bool IsTransient => true;

    /// <inheritdoc/>
    public override string Message =>
        $"The write needs space, but the disk is nearly full on {Nodes}. Delete keys, add nodes or enlarge the disks, and try again.";
}

/// <summary>The key is empty or longer than the limit.</summary>
/// <param name="Bytes">The key's length in bytes.</param>
/// <param name="Limit">The maximum length in bytes.</param>
public sealed record KeyTooLarge(int Bytes, int Limit) : RequestFailure
{
    /// <inheritdoc/>
    public override string Message => Bytes == 0
        ? Text($"The key is empty. Use a key of 1 to {Limit} bytes.")
        : Text($"The key is {Bytes} bytes long. Use a key of 1 to {Limit} bytes.");
}

/// <summary>The value exceeds the size limit.</summary>
/// <param name="Bytes">The value's size in bytes.</param>
/// <param name="Limit">The maximum size in bytes.</param>
public sealed record ValueTooLarge(long Bytes, long Limit) : RequestFailure
{
    /// <inheritdoc/>
    public override string Message =>
        Text($"The value is {Bytes} bytes, but the limit is {RequestLimits.DescribeValueLimit(Limit)}. Split or compress the value.");
}

/// <summary>The key cannot accept another sibling because the existing ones are too many or too large.</summary>
/// <param name="Siblings">The key's current number of siblings.</param>
public sealed record TooManySiblings(int Siblings) : RequestFailure
{
    /// <inheritdoc/>
    public override string Message => Text(
        $"The key has {Siblings} concurrent versions. Read the key, merge them, and write the result with the context from that read.");
}

/// <summary>The request was routed using an outdated ring.</summary>
/// <param name="RingEpoch">The latest ring epoch known to the responding node.</param>
public sealed record StaleRing(long RingEpoch) : RequestFailure
{
    /// <inheritdoc/>
    public override bool IsTransient => true;

    /// <inheritdoc/>
    public override string Message => Text($"The cluster topology has changed (ring epoch {RingEpoch}). Try again.");
}

/// <summary>The context was not issued by this cluster for this key. Nothing was written.</summary>
/// <param name="Reason">The problem, as a phrase that follows "The context".</param>
public sealed record BadContext(string Reason) : RequestFailure
{
    /// <inheritdoc/>
    public override string Message => $"The context {Reason}. Read the key and use the context from that response.";
}

/// <summary>The request is invalid. Nothing was written.</summary>
/// <param name="Reason">A description of the problem.</param>
public sealed record BadRequest(string Reason) : RequestFailure
{
    internal const string StampAhead = "The write ID's timestamp is more than a day in the future. Correct the client's clock.";

    /// <summary>The name of the limit that the request exceeds, as in metrics; null for any other problem. It stays on the node.</summary>
    internal string? Limit { get; init; }

    /// <inheritdoc/>
    public override string Message => Reason;
}

/// <summary>The key's <c>ETag</c> does not match the condition of the write. Nothing was written.</summary>
/// <param name="ETag">The key's current <c>ETag</c>; empty if it has no value.</param>
/// <param name="Version">The key's current version; empty if it has no value.</param>
public sealed record PreconditionFailed(string ETag, string Version) : RequestFailure
{
    /// <inheritdoc/>
    public override string Message => ETag.Length == 0
        ? "The write requires an existing value, but the key has none. Read the key again before retrying."
        : $"The key has changed: its ETag is \"{ETag}\". Read the key again before retrying.";
}

/// <summary>The key's version does not match the condition of the write. Nothing was written.</summary>
/// <param name="ETag">The key's current <c>ETag</c>; empty if it has no value.</param>
/// <param name="Version">The key's current version; empty if it has no value.</param>
public sealed record VersionMismatch(string ETag, string Version) : RequestFailure
{
    /// <inheritdoc/>
    public override string Message => ETag.Length == 0
        ? "The write requires a specific version, but the key has no value. Read the key again before retrying."
        : $"The key has changed: its version is {Version}. Read the key again before retrying.";
}

/// <summary>The node is starting or stopping, no node can be reached, or the client has been disposed.</summary>
/// <param name="Reason">The cause, as a clause.</param>
public sealed record NotReady(string Reason) : RequestFailure
{
    /// <inheritdoc/>
    public override bool IsTransient => this != ClientDisposed;

    /// <inheritdoc/>
    public override string Message => ClientMessage ?? $"The node is not serving requests: {Reason}. Try again, or use another node.";

    internal static NotReady ClientDisposed { get; } = new("the client was closed")
    {
        ClientMessage = "The client has been disposed; create a new one. A write that was in flight may still take effect.",
    };

    internal static NotReady Unreachable(string reason) => new(reason)
    {
        ClientMessage = $"The cluster cannot be reached: {reason}. Check the address and that the nodes are running.",
    };
}

/// <summary>
/// The node's clock skew is too large for a request that depends on time: a last-write-wins write, or one that sets or checks a TTL.
/// Nothing was written.
/// </summary>
/// <param name="Node">The node's name.</param>
/// <param name="LeadMilliseconds">How far its clock is ahead of the median of its peers; negative if behind.</param>
public sealed record ClockOff(string Node, long LeadMilliseconds) : RequestFailure
{
    /// <inheritdoc/>
    public override bool IsTransient => true;

    /// <inheritdoc/>
    public override string Message =>
        Text($"The clock on {Node} is {Math.Abs((decimal)LeadMilliseconds)} ms {(LeadMilliseconds < 0 ? "behind" : "ahead of")} ")
        + $"its peers. Try again on another node, and check time synchronization (NTP) on {Node}.";
}
