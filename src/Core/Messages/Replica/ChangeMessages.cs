using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>One key, or all keys with a prefix. Compares by content.</summary>
internal readonly record struct KeyFilter(ReadOnlyMemory<byte> Key, bool IsPrefix)
{
    public bool Equals(KeyFilter other) => IsPrefix == other.IsPrefix && Key.Span.SequenceEqual(other.Key.Span);

    public override int GetHashCode() => KeyComparer.Instance.GetHashCode(Key);
}

/// <summary>
/// A request for a node's change log. The receiver must support <see cref="NodeFeature.Watch"/>. It responds with the rejection
/// <see cref="RefusalReason.Changed"/> if it no longer has the session or the requested changes.
/// </summary>
internal abstract record ChangeRequest : ReplicaRequest;

/// <summary>Changes a session's filters. The response is <see cref="ChangeSubscribed"/>. A session ends with its last filter.</summary>
/// <param name="Session">A random ID that the sender chooses.</param>
/// <param name="Sequence">Numbers the session's requests of this type, which makes retries idempotent. 1 creates the session.</param>
/// <param name="Added">The filters to add.</param>
/// <param name="Removed">The filters to remove.</param>
internal sealed record ChangeSubscribe(ulong Session, ulong Sequence, ImmutableArray<KeyFilter> Added, ImmutableArray<KeyFilter> Removed)
    : ChangeRequest;

/// <summary>The session receives every matching change after this position.</summary>
internal sealed record ChangeSubscribed(long Position) : ReplicaReply;

/// <summary>
/// Acknowledges a session's changes and requests the next <see cref="ChangeBatch"/>. The receiver holds the request until it has a change,
/// for at most <see cref="HoldMilliseconds"/>.
/// </summary>
/// <param name="Session">The session.</param>
/// <param name="After">The position of the last change that the sender has received.</param>
internal sealed record ChangePoll(ulong Session, long After) : ChangeRequest
{
    public const long HoldMilliseconds = 10_000;
}

/// <summary>A replica has committed a new record for a key.</summary>
/// <param name="Position">The position in the node's change log.</param>
/// <param name="Key">The key.</param>
/// <param name="Hash">The record's hash; 0 if unknown.</param>
internal sealed record CommittedChange(long Position, ReadOnlyMemory<byte> Key, ulong Hash);

/// <summary>The next changes of a session, in the order of their positions.</summary>
/// <param name="Changes">The changes.</param>
/// <param name="Through">The session has no other change up to this position.</param>
internal sealed record ChangeBatch(ImmutableArray<CommittedChange> Changes, long Through) : ReplicaReply;

/// <summary>Requests a page of the keys that have changed since a position. The response is <see cref="ReplicaKeys"/>.</summary>
/// <param name="Prefix">A prefix that some session subscribes to, or did recently.</param>
/// <param name="After">The position.</param>
/// <param name="From">The first key of the page.</param>
internal sealed record ChangeReplay(ReadOnlyMemory<byte> Prefix, long After, ReadOnlyMemory<byte> From) : ChangeRequest;
