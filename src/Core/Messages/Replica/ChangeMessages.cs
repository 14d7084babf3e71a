using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>One key, or all keys with a prefix. Compares by content.</summary>
internal readonly record struct KeyFilter(ReadOnlyMemory<byte> Key, bool IsPrefix)
{
    public bool Equals(KeyFilter other) => IsPrefix == other.IsPrefix && Key.Span.SequenceEqual(other.Key.Span);

    public override int GetHashCode() => KeyComparer.Instance.GetHashCode(Key);
}

/// <summary>
/// A request for a node's change log. The receiver responds with the rejection <see cref="RefusalReason.Changed"/> if it no longer has
/// the session or the requested changes.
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
internal sealed record CommittedChange(long Position, ReadOnlyMemory<byte> Key, ulong Hash)
{
    /// <summary>When it was committed, in Unix milliseconds. Only set in a <see cref="ChangePage"/>.</summary>
    public long Time { get; init; }
}

/// <summary>The next changes of a session, in the order of their positions.</summary>
/// <param name="Changes">The changes.</param>
/// <param name="Through">The session has no other change up to this position.</param>
internal sealed record ChangeBatch(ImmutableArray<CommittedChange> Changes, long Through) : ReplicaReply;

/// <summary>Requests logged changes in order. The response is <see cref="ChangePage"/>.</summary>
/// <param name="Prefix">The prefix of the keys.</param>
/// <param name="Origin">The member that logged the changes: the receiver, or a former member whose log it may have inherited.</param>
/// <param name="After">The position after which to read.</param>
/// <param name="Until">The last position to read, which the origin has published.</param>
/// <param name="Limit">The maximum number of changes.</param>
internal sealed record ChangeRead(ReadOnlyMemory<byte> Prefix, ReplicaId Origin, long After, long Until, int Limit) : ChangeRequest
{
    public KeyPart Part { get; init; }

    /// <summary>
    /// If the sender has no position, the Unix time in milliseconds after which it needs the changes. The response is then an empty page
    /// that ends at that time.
    /// </summary>
    public long? AfterTime { get; init; }
}

/// <summary>The response to <see cref="ChangeRead"/>.</summary>
/// <param name="Changes">The changes, in the order of their positions.</param>
/// <param name="Through">The position after which the next page begins.</param>
internal sealed record ChangePage(ImmutableArray<CommittedChange> Changes, long Through) : ReplicaReply
{
    /// <summary>When the log's next change was committed, in Unix milliseconds; 0 if this is the last page.</summary>
    public long NextTime { get; init; }

    /// <summary>True if the log may lack some of the requested changes.</summary>
    public bool HasGap { get; init; }

    public bool IsEnd => NextTime == 0;
}

/// <summary>A row of a change log, as it is stored.</summary>
internal sealed record ChangeLogRow(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value);

/// <summary>Asks a member to keep the next rows of a leaving member's log. The response is <see cref="ReplicaStored"/>.</summary>
internal sealed record ChangeImport(ImmutableArray<ChangeLogRow> Rows) : ChangeRequest;
