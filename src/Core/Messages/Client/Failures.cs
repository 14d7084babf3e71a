using System.Globalization;

namespace AkkaKv.Protocol;

/// <summary>A request failed, or its outcome is unknown. <see cref="Message"/> says what to do next.</summary>
public abstract record RequestFailure : ClientReply
{
    /// <summary>The name of the failure, for programs; the same over Akka and HTTP.</summary>
    public string Error => GetType().Name;

    /// <summary>What happened and what to do next, in a sentence or two.</summary>
    public abstract string Message { get; }

    /// <summary>True if the same request may succeed later.</summary>
    public virtual bool IsTransient => false;

    /// <summary>True if a strong key has recorded this failed condition as the result of a retried write.</summary>
    internal bool IsRecorded { get; init; }

    /// <summary>True if this response to a retry also proves that no earlier attempt took effect, or ever will.</summary>
    internal bool CoversAllAttempts => IsRecorded || this is LeaseHeld or UnfitValue;

    /// <summary>Formats with the invariant culture, so that numbers look the same on every machine.</summary>
    protected static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}

/// <summary>Too few replicas can be reached. Nothing was written.</summary>
/// <param name="Required">W or R, in the data centre with too few replicas.</param>
/// <param name="Reachable">How many replicas can be reached there.</param>
public sealed record NotEnoughReplicas(int Required, int Reachable) : RequestFailure
{
    /// <summary>The level that the request asked for.</summary>
    public Consistency Level { get; init; }

    /// <summary>The data centre with too few replicas; empty if the count is over all of them, or the ring has only one.</summary>
    public string DataCenter { get; init; } = "";

    /// <summary>The known cause, as a sentence; empty if unknown.</summary>
    public string Cause { get; init; } = "";

    /// <inheritdoc/>
    public override bool IsTransient => true;

    /// <inheritdoc/>
    public override string Message => Text(
        $"{Required} replicas{Level.In(DataCenter)} are required, {Reachable} can be reached. {(Cause.Length > 0 ? $"{Cause} Try again" : "Try again, ask for fewer (w or r)")}, or see `akkakv status`.");
}

/// <summary>The deadline has passed. A write may or may not take effect, now or later.</summary>
/// <param name="Acks">Replicas that answered in time.</param>
/// <param name="Required">W or R, in the data centre with the most answers missing.</param>
public sealed record RequestTimeout(int Acks, int Required) : RequestFailure
{
    /// <summary>The level that the request asked for.</summary>
    public Consistency Level { get; init; }

    /// <summary>The data centre with the most answers missing; empty if the count is over all of them, or the ring has only one.</summary>
    public string DataCenter { get; init; } = "";

    /// <inheritdoc/>
    public override bool IsTransient => true;

    /// <inheritdoc/>
    public override string Message =>
        (Required == 0 ? "The outcome of the request is unknown." : Text($"{Acks} of {Required} replicas{Level.In(DataCenter)} answered in time."))
        + " A write may have taken effect: send it again with the same write id, marked as a retry.";
}

/// <summary>The node has reached its limit of requests. Nothing was written.</summary>
/// <param name="RetryAfter">How long to wait before trying again.</param>
public sealed record Overloaded(TimeSpan RetryAfter) : RequestFailure
{
    /// <inheritdoc/>
    public override bool IsTransient => true;

    /// <inheritdoc/>
    public override string Message => Text($"The node has reached its limit of requests. Try again in {RetryAfter.TotalMilliseconds:0} ms, or ask another node.");
}

/// <summary>The key is empty or longer than the limit.</summary>
/// <param name="Bytes">The key's length.</param>
/// <param name="Limit">The limit.</param>
public sealed record KeyTooLarge(int Bytes, int Limit) : RequestFailure
{
    /// <inheritdoc/>
    public override string Message => Bytes == 0
        ? Text($"The key is empty; keys must be 1 to {Limit} bytes long.")
        : Text($"The key has {Bytes} bytes; 1 to {Limit} are allowed.");
}

/// <summary>The value is longer than the limit.</summary>
/// <param name="Bytes">The value's length.</param>
/// <param name="Limit">The limit.</param>
public sealed record ValueTooLarge(long Bytes, long Limit) : RequestFailure
{
    /// <inheritdoc/>
    public override string Message => Text($"The value has {Bytes} bytes; at most {Limit} are allowed (akkakv.limits.value-bytes).");
}

/// <summary>The key has too many concurrent versions, or they are too large, to accept another one.</summary>
/// <param name="Siblings">How many versions the key has.</param>
public sealed record TooManySiblings(int Siblings) : RequestFailure
{
    /// <inheritdoc/>
    public override string Message => Text(
        $"The key has {Siblings} concurrent versions. Read it, merge them, and put the result with the context of that read.");
}

/// <summary>The request was routed by an outdated ring.</summary>
/// <param name="RingEpoch">The epoch of the newest ring known here.</param>
public sealed record StaleRing(long RingEpoch) : RequestFailure
{
    /// <inheritdoc/>
    public override bool IsTransient => true;

    /// <inheritdoc/>
    public override string Message => Text($"The cluster has changed (ring epoch {RingEpoch}). Try again.");
}

/// <summary>The context was not issued by this cluster for this key. Nothing was written.</summary>
/// <param name="Reason">What is wrong with it.</param>
public sealed record BadContext(string Reason) : RequestFailure
{
    /// <inheritdoc/>
    public override string Message => $"The context {Reason}. Read the key and use the context of that answer.";
}

/// <summary>The request is invalid. Nothing was written.</summary>
/// <param name="Reason">What is wrong with it.</param>
public sealed record BadRequest(string Reason) : RequestFailure
{
    /// <inheritdoc/>
    public override string Message => Reason;
}

/// <summary>The key's <c>ETag</c> does not match the condition of the write. Nothing was written.</summary>
/// <param name="ETag">The key's present <c>ETag</c>; empty if it has no value.</param>
/// <param name="Version">The key's present version; empty if it has no value.</param>
public sealed record PreconditionFailed(string ETag, string Version) : RequestFailure
{
    /// <inheritdoc/>
    public override string Message => ETag.Length == 0
        ? "The key has no value, and the write asked for one. Read it again."
        : $"The key has changed: its ETag is \"{ETag}\". Read it again.";
}

/// <summary>The key's version does not match the condition of the write. Nothing was written.</summary>
/// <param name="ETag">The key's present <c>ETag</c>; empty if it has no value.</param>
/// <param name="Version">The key's present version; empty if it has no value.</param>
public sealed record VersionMismatch(string ETag, string Version) : RequestFailure
{
    /// <inheritdoc/>
    public override string Message => ETag.Length == 0
        ? "The key has no value, and the write asked for a version. Read it again."
        : $"The key has changed: its version is {Version}. Read it again.";
}

/// <summary>The node is starting or stopping, no node can be reached, or the client has been disposed.</summary>
/// <param name="Reason">Why, as a part of a sentence.</param>
public sealed record NotReady(string Reason) : RequestFailure
{
    /// <inheritdoc/>
    public override bool IsTransient => this != ClientDisposed;

    /// <inheritdoc/>
    public override string Message => ClientMessage ?? $"The node is not serving: {Reason}. Try again, or ask another node.";

    internal static NotReady ClientDisposed { get; } = new("the client was closed")
    {
        ClientMessage = "The client has been disposed; create a new one. A write that was in flight may still take effect.",
    };

    /// <summary>Replaces the message if the client, not a node, is the source of the failure.</summary>
    private string? ClientMessage { get; init; }

    internal static NotReady Unreachable(string reason) => new(reason)
    {
        ClientMessage = $"The cluster cannot be reached: {reason}. Check the address and that the nodes are running.",
    };
}

/// <summary>
/// The node's clock differs too much from its peers' for this request: it would have to timestamp a last-write-wins write, or set or check an expiry.
/// Nothing was written.
/// </summary>
/// <param name="Node">The node's name.</param>
/// <param name="LeadMilliseconds">How far its clock is ahead of the median of its peers; negative if behind.</param>
public sealed record ClockOff(string Node, long LeadMilliseconds) : RequestFailure
{
    /// <inheritdoc/>
    public override bool IsTransient => true;

    /// <inheritdoc/>
    public override string Message => Text(
        $"The clock of {Node} is {Math.Abs((decimal)LeadMilliseconds)} ms {(LeadMilliseconds < 0 ? "behind" : "ahead of")} its peers'. Try again at another node, and set the clock of {Node} right (NTP).");
}
