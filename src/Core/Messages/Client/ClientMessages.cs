using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>A client's request for one key, sent to <c>/user/kv</c> of any node. Answered by a <see cref="ClientReply"/>.</summary>
public abstract record ClientRequest : IClientRequest
{
    /// <summary>The key; 1 to 1,024 bytes.</summary>
    public required ReadOnlyMemory<byte> Key { get; init; }

    /// <summary>How long to wait before the node answers <see cref="RequestTimeout"/>; null for the node's default, at most 60 s.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>
    /// The opaque token of an earlier answer for this key; empty for none. A write with a context supersedes exactly the versions that the answer
    /// showed. A read with a context returns data that is at least as new.
    /// </summary>
    public ReadOnlyMemory<byte> Context { get; init; }

    /// <summary>True to have the answer name the replicas that contributed to it.</summary>
    public bool WantsReplicas { get; init; }

    /// <summary>True for requests that the node itself makes for its reserved keys (<c>ReservedKeys</c>). Never on the wire.</summary>
    internal bool IsOfNode { get; init; }

    /// <summary>The UTF-8 bytes of a key or value given as text.</summary>
    /// <exception cref="ArgumentException">The text is not valid Unicode.</exception>
    protected static ReadOnlyMemory<byte> Utf8(string text) => UnicodeText.ToUtf8(text);
}

/// <summary>The condition of a conditional write.</summary>
/// <param name="Kind">What is compared.</param>
/// <param name="Text">The expected <c>ETag</c> (without quotes) or version; empty for other conditions.</param>
public readonly record struct WriteCondition(WriteConditionKind Kind, string Text = "")
{
    /// <summary>The expected <c>ETag</c> (without quotes) or version; empty for other conditions.</summary>
    public string Text { get => field ?? ""; init => field = UnicodeText.Checked(value); } = UnicodeText.Checked(Text);
}

/// <summary>The kinds of <see cref="WriteCondition"/>. The numbers are on the wire.</summary>
public enum WriteConditionKind
{
    /// <summary>No condition.</summary>
    None = 0,

    /// <summary>The key's <c>ETag</c> equals the given one.</summary>
    ETagIs = 1,

    /// <summary>The key's version equals the given one.</summary>
    VersionIs = 2,

    /// <summary>The key has a value.</summary>
    Exists = 3,

    /// <summary>The key has no value.</summary>
    DoesNotExist = 4,
}

/// <summary>A request that changes the key.</summary>
public abstract record WriteRequest : ClientRequest
{
    /// <summary>W: the number of replicas that must have synced the write to disk before the node answers.</summary>
    public Consistency W { get; init; }

    /// <summary>Identifies the write when it is sent again. If null, the node assigns an id, and a repeated request is a new write.</summary>
    public WriteId? WriteId { get; init; }

    /// <summary>
    /// Checked against a quorum read (R) before the write, and again by the coordinator when it applies the write. The write supersedes exactly the
    /// versions that were checked, or those of the <see cref="ClientRequest.Context"/> if there is one. So conditional writes at one coordinator are
    /// serialized. This is a check, not a lock: two writes that pass it on different nodes, for example during a network partition, both succeed, and
    /// their values become siblings. If the check fails, the answer is <see cref="PreconditionFailed"/> or <see cref="VersionMismatch"/>, and nothing
    /// is written.
    /// </summary>
    public WriteCondition Condition { get; init; }

    /// <summary>True if only owners of the key count towards W, and not the stand-ins that hold a write for an owner.</summary>
    public bool IsStrict { get; init; }
}

/// <summary>Stores a value. Answered by <see cref="Written"/> or a <see cref="RequestFailure"/>.</summary>
public sealed record Put : WriteRequest
{
    /// <summary>A put of bytes under a key.</summary>
    [System.Diagnostics.CodeAnalysis.SetsRequiredMembers]
    public Put(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value)
    {
        Key = key;
        Value = value;
    }

    /// <summary>A put of text, as UTF-8.</summary>
    [System.Diagnostics.CodeAnalysis.SetsRequiredMembers]
    public Put(string key, string value)
        : this(Utf8(key), Utf8(value))
    {
    }

    /// <summary>The value; 0 bytes to 1 MiB.</summary>
    public ReadOnlyMemory<byte> Value { get; init; }

    /// <summary>A media type, stored and returned with the value; empty for none, at most 256 characters.</summary>
    public string ContentType { get; init => field = UnicodeText.Checked(value, "content type"); } = "";

    /// <summary>
    /// Time until the value expires, 1 ms to 36,500 days, counted from the moment when the coordinator applies the write; null for never. A later put
    /// replaces it: a put without a time to live removes the expiry.
    /// </summary>
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>
    /// Together with <see cref="TimeToLive"/>: the moment when the value expires, in milliseconds since 1970 (UTC), as an earlier answer named it. So a
    /// changed value keeps its expiry exactly. Nodes of earlier releases go by the time to live.
    /// </summary>
    public long? ExpiresAtUnixMilliseconds { get; init; }
}

/// <summary>Deletes the key's value. Answered by <see cref="Deleted"/>, even if there was no value, or by a <see cref="RequestFailure"/>.</summary>
public sealed record Delete : WriteRequest
{
    /// <summary>A delete of a key.</summary>
    [System.Diagnostics.CodeAnalysis.SetsRequiredMembers]
    public Delete(ReadOnlyMemory<byte> key) => Key = key;

    /// <summary>A delete of a key given as text.</summary>
    [System.Diagnostics.CodeAnalysis.SetsRequiredMembers]
    public Delete(string key)
        : this(Utf8(key))
    {
    }
}

/// <summary>Reads the key. Answered by <see cref="Found"/>, <see cref="NotFound"/> or a <see cref="RequestFailure"/>.</summary>
public sealed record Get : ClientRequest
{
    /// <summary>A get of a key.</summary>
    [System.Diagnostics.CodeAnalysis.SetsRequiredMembers]
    public Get(ReadOnlyMemory<byte> key) => Key = key;

    /// <summary>A get of a key given as text.</summary>
    [System.Diagnostics.CodeAnalysis.SetsRequiredMembers]
    public Get(string key)
        : this(Utf8(key))
    {
    }

    /// <summary>R: the number of replicas that must answer.</summary>
    public Consistency R { get; init; }

    /// <summary>True if only owners of the key may answer, and no stand-ins.</summary>
    public bool IsStrict { get; init; }

    /// <summary>Set by a node's router on a strong read that it can still forward to another owner. Not serialized.</summary>
    internal bool IsForwardable { get; init; }
}

/// <summary>
/// Reads the rows of the whole cluster in token order, a page at a time. Answered by <see cref="ScanPage"/> or a
/// <see cref="RequestFailure"/>.
/// </summary>
public sealed record Scan : IClientRequest
{
    /// <summary>The cursor of the previous page; empty for the first page.</summary>
    public ReadOnlyMemory<byte> Cursor { get; init; }

    /// <summary>Most rows in the page, 1 to 1,000.</summary>
    public int Limit { get; init; } = 1000;

    /// <summary>
    /// Only keys that begin with these bytes are wanted. A node of an earlier release answers with the others too, so the client must leave them out.
    /// </summary>
    public ReadOnlyMemory<byte> Prefix { get; init; }

    /// <summary>True if the values are not wanted. A node of an earlier release sends them all the same.</summary>
    public bool OmitsValues { get; init; }

    /// <summary>How long to wait before the node answers <see cref="RequestTimeout"/>; null for the node's default.</summary>
    public TimeSpan? Timeout { get; init; }
}

/// <summary>The answer to a client's request.</summary>
public abstract record ClientReply : IProtocolMessage;

/// <summary>W nodes have synced the write to disk, or have synced a later write that saw it and supersedes it.</summary>
/// <param name="Context">The context of the key after the write. A read with this context returns this write or a later one.</param>
/// <param name="ETag">The hash of the key's versions after the write, 16 hex digits.</param>
/// <param name="Version">The key's version vector after the write, as text.</param>
public abstract record WriteDone(ReadOnlyMemory<byte> Context, string ETag, string Version) : ClientReply
{
    /// <summary>The names of the nodes that had synced the write when the node answered; empty unless the request asked for them.</summary>
    public ImmutableArray<string> Replicas { get; init; } = [];

    /// <summary>A warning about a successful write, for example that the key has many siblings; empty for none.</summary>
    public string Warning { get; init; } = "";

    /// <summary>
    /// How many concurrent versions the write replaced without having seen them, because it came without a context. 0 if it replaced none, or only a
    /// single version.
    /// </summary>
    public int UnseenReplaced { get; init; }
}

/// <inheritdoc/>
public sealed record Written(ReadOnlyMemory<byte> Context, string ETag, string Version) : WriteDone(Context, ETag, Version);

/// <inheritdoc/>
public sealed record Deleted(ReadOnlyMemory<byte> Context, string ETag, string Version) : WriteDone(Context, ETag, Version);

/// <summary>One version of a key, as a read returns it.</summary>
/// <param name="Value">The value; empty for a delete.</param>
/// <param name="ContentType">The content type that the writer set; empty for none.</param>
/// <param name="IsDeleted">True for a delete that is concurrent with the other versions.</param>
/// <param name="Version">The version vector, as text.</param>
public sealed record VersionedValue(ReadOnlyMemory<byte> Value, string ContentType, bool IsDeleted, string Version)
{
    /// <summary>Milliseconds since 1970 (UTC) at which the value expires; null if never, and for a delete.</summary>
    public long? ExpiresAtUnixMilliseconds { get; init; }

    /// <summary>Time until the value expires, by the clock of the node that coordinated the read; null if it never expires.</summary>
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>When the version was written, by the clock of its coordinator; 0 from a node of an earlier release.</summary>
    public HybridTimestamp WrittenAt { get; init; }

    /// <summary>A version as a read at that time shows it.</summary>
    internal static VersionedValue Of(Sibling sibling, string version, DateTimeOffset now)
    {
        var isDeleted = sibling.IsDeletedAt(now);
        var value = new VersionedValue(isDeleted ? ReadOnlyMemory<byte>.Empty : sibling.Value, sibling.ContentType, isDeleted, version) { WrittenAt = sibling.Timestamp };
        return isDeleted || sibling.ExpiresAtUnixMilliseconds is not { } end ? value : value with
        {
            ExpiresAtUnixMilliseconds = end,
            TimeToLive = TimeSpan.FromMilliseconds(end - now.ToUnixTimeMilliseconds()),
        };
    }
}

/// <summary>The key has a value, or several concurrent ones (siblings).</summary>
/// <param name="Versions">The maximal concurrent versions, at least one of them not a delete.</param>
/// <param name="Context">A write with this context supersedes exactly these versions.</param>
/// <param name="ETag">The hash of the versions, 16 hex digits.</param>
/// <param name="Version">The version vector of all versions together, as text.</param>
/// <param name="IsSloppy">True if a stand-in answered, because too few owners could be reached.</param>
public sealed record Found(
    ImmutableArray<VersionedValue> Versions, ReadOnlyMemory<byte> Context, string ETag, string Version, bool IsSloppy) : ClientReply
{
    /// <summary>The value, if there is only one version; throws <see cref="InvalidOperationException"/> if there are siblings.</summary>
    public ReadOnlyMemory<byte> Value => Versions.Length == 1
        ? Versions[0].Value
        : throw new InvalidOperationException(
            $"The key has {Versions.Length} concurrent versions: merge them, and put the result with the context of this answer.");

    /// <summary>
    /// For a strict get (<see cref="Get.IsStrict"/>): true if each of the R owners holds exactly these versions, so that any later read whose owners
    /// overlap with them finds these or newer ones. False if not, and from a node of an earlier release.
    /// </summary>
    public bool IsAgreed { get; init; }

    /// <summary>The names of the nodes that contributed to this answer; empty unless the request asked for them.</summary>
    public ImmutableArray<string> Replicas { get; init; } = [];

    /// <summary>Text for logs, without values.</summary>
    public override string ToString() => $"{nameof(Found)} {{ {string.Join(" | ", Versions.Select(version => version.Version))} }}";
}

/// <summary>R owners have no value for the key.</summary>
/// <param name="Context">The context of the delete, if the owners still have its tombstone; else empty.</param>
public sealed record NotFound(ReadOnlyMemory<byte> Context) : ClientReply
{
    /// <summary>The names of the nodes that answered; empty unless the request asked for them.</summary>
    public ImmutableArray<string> Replicas { get; init; } = [];
}

/// <summary>One key of a <see cref="ScanPage"/>.</summary>
/// <param name="Key">The key.</param>
/// <param name="Row">What a read of the key returns.</param>
public sealed record ScanRow(ReadOnlyMemory<byte> Key, Found Row);

/// <summary>A page of the cluster's rows.</summary>
/// <param name="Rows">Rows in token order. Deleted keys are left out, so a page may be empty without being the last.</param>
/// <param name="Cursor">Where the next page begins; empty if this is the last page.</param>
public sealed record ScanPage(ImmutableArray<ScanRow> Rows, ReadOnlyMemory<byte> Cursor) : ClientReply;
