using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Text.Json.Serialization;

namespace AkkaKv.Protocol;

/// <summary>A single-key request, sent to <c>/user/kv</c> on any node. The response is a <see cref="ClientReply"/>.</summary>
public abstract record ClientRequest : IClientRequest
{
    // Nodes allocate a request for every operation. Flags apart from their values need less padding than nullable fields.
    private readonly TimeSpan _timeout;
    private readonly bool _hasTimeout;

    /// <summary>The key; 1 to 1,024 bytes.</summary>
    public required ReadOnlyMemory<byte> Key { get; init; }

    /// <summary>
    /// How long the node waits before it returns <see cref="RequestTimeout"/>, at most 60 s; null for the node's default.
    /// </summary>
    public TimeSpan? Timeout { get => _hasTimeout ? _timeout : null; init => (_hasTimeout, _timeout) = (value.HasValue, value ?? default); }

    /// <summary>
    /// The opaque token from an earlier response for this key; empty for none. A write with a context supersedes exactly the versions in
    /// that response. A read with a context returns data that is at least as recent.
    /// </summary>
    public ReadOnlyMemory<byte> Context { get; init; }

    /// <summary>True to list the contributing replicas in the response.</summary>
    public bool WantsReplicas { get; init; }

    /// <summary>True if the caller does not use the response's context, ETag or versions, so that the node may leave them empty.</summary>
    internal bool OmitsMetadata { get; init; }

    /// <summary>True if the client does not fail over, so that another data center must not serve it in place of its own.</summary>
    internal bool IsPinned { get; init; }

    /// <summary>True for the node's own requests for reserved keys (<c>ReservedKeys</c>). Not serialized.</summary>
    internal bool IsFromNode { get; init; }

    /// <summary>Set by a node's router on a strong read that it can still forward to another owner. Not serialized.</summary>
    internal bool IsForwardable { get; init; }

    /// <summary>Null unless the request belongs to a sampled trace.</summary>
    internal TraceParent? Trace { get; init; }

    /// <summary>Encodes a key or value as UTF-8.</summary>
    /// <exception cref="ArgumentException">The text is not valid Unicode.</exception>
    protected static ReadOnlyMemory<byte> Utf8(string text) => UnicodeText.ToUtf8(text);

    /// <summary>Formats the request for logs, with its key as text.</summary>
    protected virtual bool PrintMembers(StringBuilder builder)
    {
        builder.Append(CultureInfo.InvariantCulture, $"Key = {UnicodeText.Printable(Key.Span)}, Timeout = {Timeout}, ")
            .Append(CultureInfo.InvariantCulture, $"Context = {Context.Length} bytes, WantsReplicas = {WantsReplicas}");
        return true;
    }
}

/// <summary>The condition of a conditional write.</summary>
/// <param name="Kind">The type of comparison.</param>
/// <param name="Text">The expected <c>ETag</c> (without quotes) or version; empty for other conditions.</param>
public readonly record struct WriteCondition(WriteConditionKind Kind, string Text = "")
{
    /// <summary>A condition that no key meets.</summary>
    internal static WriteCondition Never { get; } = new(WriteConditionKind.ETagIs, "-");

    /// <summary>The expected <c>ETag</c> (without quotes) or version; empty for other conditions.</summary>
    public string Text { get => field ?? ""; init => field = UnicodeText.Checked(value); } = UnicodeText.Checked(Text);

    /// <summary>
    /// True if the writer can merge siblings, and uses the condition only to avoid them. On an ordinary key, such a write is as available
    /// as one without a condition, and two that start from the same state can both succeed.
    /// </summary>
    internal bool IsAdvisory { get; init; }

    /// <summary>True if at most one of the writes that start from the same state may succeed.</summary>
    internal bool IsExact => Kind != WriteConditionKind.None && !IsAdvisory;
}

/// <summary>The kinds of <see cref="WriteCondition"/>. The numeric values are part of the wire format.</summary>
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
    private readonly WriteId _writeId;
    private readonly bool _hasWriteId;

    /// <summary>
    /// When the request arrived from a sender that may hedge it, in the receiver's monotonic milliseconds; otherwise the maximum. Set by
    /// the lane that decoded the request; never sent.
    /// </summary>
    internal long ReceivedAt { get; set; } = long.MaxValue;

    /// <summary>How much longer than usual the request was in transit. Set with <see cref="ReceivedAt"/>.</summary>
    internal int DelayMilliseconds { get; set; }

    /// <summary>For a retry, how long before it the first attempt was sent; 0 or less if that is unknown.</summary>
    internal int AgeMilliseconds { get; set; }

    /// <summary>True if <see cref="AgeMilliseconds"/> includes the time in transit. Never sent.</summary>
    internal bool IsAgeMeasured { get; set; }

    /// <summary>W: the number of replicas that must sync the write to disk before the node responds.</summary>
    public Consistency W { get; init; }

    /// <summary>Makes retries idempotent. If null, the node assigns an ID, and a resent request counts as a new write.</summary>
    public WriteId? WriteId { get => _hasWriteId ? _writeId : null; init => (_hasWriteId, _writeId) = (value.HasValue, value ?? default); }

    /// <summary>
    /// Of the conditional writes that start from one state of the key, at most one succeeds. That needs a majority of the key's replicas
    /// in all data centers, or in the local one if <see cref="W"/> is a number or <see cref="Consistency.LocalQuorum"/>. The write
    /// supersedes the versions that were checked, or those in <see cref="ClientRequest.Context"/> if it is set. If the check fails,
    /// nothing is written, and the response is <see cref="PreconditionFailed"/> or <see cref="VersionMismatch"/>.
    /// </summary>
    public WriteCondition Condition { get; init; }

    /// <summary>True to require a strict quorum: only the key's owners count toward W, not fallback nodes.</summary>
    public bool IsStrict { get; init; }
}

/// <summary>Stores a value. The response is <see cref="Written"/> or a <see cref="RequestFailure"/>.</summary>
public sealed record Put : WriteRequest
{
    private readonly TimeSpan _ttl;
    private readonly long _expiresAt;
    private readonly bool _hasTtl;
    private readonly bool _hasExpiresAt;

    /// <summary>Creates a put with a binary key and value.</summary>
    [System.Diagnostics.CodeAnalysis.SetsRequiredMembers]
    public Put(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value)
    {
        Key = key;
        Value = value;
    }

    /// <summary>Creates a put with a key and value encoded as UTF-8.</summary>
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
    /// The TTL, from 1 ms to 36,500 days, measured from when the coordinator applies the write; null for no expiry. Every put replaces the
    /// TTL, so a put without one makes the key permanent.
    /// </summary>
    public TimeSpan? TimeToLive { get => _hasTtl ? _ttl : null; init => (_hasTtl, _ttl) = (value.HasValue, value ?? default); }

    /// <summary>
    /// The exact expiry time from an earlier response, in Unix milliseconds, which lets an update preserve it. Requires
    /// <see cref="TimeToLive"/>.
    /// </summary>
    public long? ExpiresAtUnixMilliseconds
    {
        get => _hasExpiresAt ? _expiresAt : null;
        init => (_hasExpiresAt, _expiresAt) = (value.HasValue, value ?? default);
    }
}

/// <summary>
/// Deletes the key's value. The response is <see cref="Deleted"/>, even if there was no value, or a <see cref="RequestFailure"/>.
/// </summary>
public sealed record Delete : WriteRequest
{
    /// <summary>Creates a delete for a binary key.</summary>
    [System.Diagnostics.CodeAnalysis.SetsRequiredMembers]
    public Delete(ReadOnlyMemory<byte> key) => Key = key;

    /// <summary>Creates a delete for a key encoded as UTF-8.</summary>
    [System.Diagnostics.CodeAnalysis.SetsRequiredMembers]
    public Delete(string key)
        : this(Utf8(key))
    {
    }
}

/// <summary>Reads the key. The response is <see cref="Found"/>, <see cref="NotFound"/> or a <see cref="RequestFailure"/>.</summary>
public sealed record Get : ClientRequest
{
    /// <summary>Creates a get for a binary key.</summary>
    [System.Diagnostics.CodeAnalysis.SetsRequiredMembers]
    public Get(ReadOnlyMemory<byte> key) => Key = key;

    /// <summary>Creates a get for a key encoded as UTF-8.</summary>
    [System.Diagnostics.CodeAnalysis.SetsRequiredMembers]
    public Get(string key)
        : this(Utf8(key))
    {
    }

    /// <summary>R: the number of replicas that must respond.</summary>
    public Consistency R { get; init; }

    /// <summary>True to return a Redis collection as it is stored in its key, instead of as JSON.</summary>
    internal bool ReturnsHead { get; init; }

    /// <summary>True to require a strict quorum: only the key's owners count toward R, not fallback nodes.</summary>
    public bool IsStrict { get; init; }
}

/// <summary>
/// Reads all rows in the cluster in token order, one page at a time. The response is a <see cref="ScanPage"/> or a
/// <see cref="RequestFailure"/>. To list a prefix or a range in key order, use <see cref="ListKeys"/>.
/// </summary>
public sealed record Scan : IClientRequest, IListing
{
    /// <summary>The cursor of the previous page of a scan with the same prefix; empty for the first page.</summary>
    public ReadOnlyMemory<byte> Cursor { get; init; }

    /// <summary>The maximum number of rows in the page, from 1 to 1,000.</summary>
    public int Limit { get; init; } = 1000;

    /// <summary>Limits the scan to keys with this prefix.</summary>
    public ReadOnlyMemory<byte> Prefix { get; init; }

    /// <summary>True to return rows without their values.</summary>
    public bool OmitsValues { get; init; }

    /// <summary>How long the node waits before it returns <see cref="RequestTimeout"/>; null for the node's default.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>Null unless the request belongs to a sampled trace.</summary>
    internal TraceParent? Trace { get; init; }

    /// <summary>True for the node's own scans, whose cursors are bare row keys (<see cref="ListingCursor"/>). Not serialized.</summary>
    internal bool UsesPositions { get; init; }

    IListing IListing.WithTimeout(TimeSpan timeout) => this with { Timeout = timeout };
}

/// <summary>The response to a client request.</summary>
public abstract record ClientReply : IProtocolMessage
{
    private readonly Annotation<byte[]> _key;

    /// <summary>The key of a single-key request, unless it is invalid; otherwise empty. Equality ignores it.</summary>
    public ReadOnlyMemory<byte> Key { get => _key.Value; init => _key = new(value.ToArray()); }

    /// <summary><see cref="Key"/>, decoded as UTF-8.</summary>
    [JsonIgnore]
    public string KeyText => Encoding.UTF8.GetString(Key.Span);

    /// <summary>
    /// True if another data center served a get, put or delete, because the local owners could not. A read can then miss local writes, and
    /// local reads can miss a write until it is replicated.
    /// </summary>
    public bool IsRemote { get; init; }

    /// <summary>True if the coordinator paces the key (<see cref="PacedKeys"/>).</summary>
    internal bool IsPaced { get; init; }

    /// <summary>Formats the response for logs, with its key as text.</summary>
    protected virtual bool PrintMembers(StringBuilder builder)
    {
        if (Key.IsEmpty) return false;
        builder.Append("Key = ").Append(UnicodeText.Printable(Key.Span));
        return true;
    }
}

/// <summary>W nodes have synced the write to disk, or have synced a later write that saw it and supersedes it.</summary>
/// <param name="Context">
/// A read with this context returns this write or a later one. A write with it replaces this write, but none of its siblings.
/// </param>
/// <param name="ETag">16 hex digits that match the key while this write is its only version.</param>
/// <param name="Version">The write's version vector, as text. It matches the key while this write is its only version.</param>
public abstract record WriteDone(ReadOnlyMemory<byte> Context, string ETag, string Version) : ClientReply
{
    /// <summary>The names of the nodes that had synced the write at response time; empty unless requested.</summary>
    public ImmutableArray<string> Replicas { get; init; } = [];

    /// <summary>A warning about a successful write, for example that the key has many siblings; empty for none.</summary>
    public string Warning { get; init; } = "";

    /// <summary>
    /// The number of siblings that the write replaced without having read them, because it had no context. 0 if it replaced at most one
    /// version.
    /// </summary>
    public int UnseenReplaced { get; init; }

    /// <summary>
    /// The number of concurrent versions that the coordinator holds after the write, or 0 if it holds only one. Read the key to merge them.
    /// </summary>
    public int Siblings { get; init; }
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
    /// <summary>The expiry time in Unix milliseconds; null for a delete or a value that does not expire.</summary>
    public long? ExpiresAtUnixMilliseconds { get; init; }

    /// <summary>The remaining TTL according to the coordinator's clock; null if the value does not expire.</summary>
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>The write time according to the coordinator's clock.</summary>
    public HybridTimestamp WrittenAt { get; init; }

    /// <summary>Converts a sibling to the form that a read at <paramref name="now"/> returns.</summary>
    internal static VersionedValue Of(Sibling sibling, string version, DateTimeOffset now)
    {
        var isDeleted = sibling.IsDeletedAt(now);
        var value = new VersionedValue(isDeleted ? ReadOnlyMemory<byte>.Empty : sibling.Value, sibling.ContentType, isDeleted, version)
        {
            WrittenAt = sibling.Timestamp,
        };
        return isDeleted || sibling.ExpiresAtUnixMilliseconds is not { } end ? value : value with
        {
            ExpiresAtUnixMilliseconds = end,
            TimeToLive = TimeSpan.FromMilliseconds(end - now.ToUnixTimeMilliseconds()),
        };
    }
}

/// <summary>The key has a value, or several concurrent ones (siblings).</summary>
/// <param name="Versions">The versions that have not been superseded. At least one is not a delete.</param>
/// <param name="Context">A write with this context supersedes exactly these versions.</param>
/// <param name="ETag">The hash of the versions, 16 hex digits.</param>
/// <param name="Version">The merged version vector of all versions, as text.</param>
/// <param name="IsSloppy">True if a fallback node or another data center responded because too few owners did (a sloppy quorum).</param>
public sealed record Found(
    ImmutableArray<VersionedValue> Versions, ReadOnlyMemory<byte> Context, string ETag, string Version, bool IsSloppy) : ClientReply
{
    /// <summary>The value, if there is only one version; throws <see cref="InvalidOperationException"/> if there are siblings.</summary>
    public ReadOnlyMemory<byte> Value => Versions.Length == 1
        ? Versions[0].Value
        : throw new InvalidOperationException(
            $"The key has {Versions.Length} concurrent versions. Merge them, and write the result with the context from this response.");

    /// <summary>
    /// For a strict get (<see cref="Get.IsStrict"/>), true if each of the R owners holds exactly these versions. Any later read with an
    /// overlapping quorum then returns these versions or newer ones.
    /// </summary>
    public bool IsAgreed { get; init; }

    /// <summary>The names of the nodes that contributed to this response; empty unless requested.</summary>
    public ImmutableArray<string> Replicas { get; init; } = [];

    /// <summary>Formats the response for logs, without values.</summary>
    public override string ToString()
    {
        var key = Key.IsEmpty ? "" : $"Key = {UnicodeText.Printable(Key.Span)}, ";
        return $"{nameof(Found)} {{ {key}{string.Join(" | ", Versions.Select(version => version.Version))} }}";
    }
}

/// <summary>The nodes that were read have no value for the key.</summary>
/// <param name="Context">A write with this context replaces no value, so it becomes a sibling of a concurrent write.</param>
public sealed record NotFound(ReadOnlyMemory<byte> Context) : ClientReply
{
    /// <summary>True if fewer than R owners responded (a sloppy quorum), so an unavailable owner may have a value.</summary>
    public bool IsSloppy { get; init; }

    /// <summary>The names of the nodes that responded; empty unless requested.</summary>
    public ImmutableArray<string> Replicas { get; init; } = [];
}

/// <summary>One key of a <see cref="ScanPage"/> or <see cref="KeyPage"/>.</summary>
/// <param name="Key">The key.</param>
/// <param name="Row">The result of reading the key.</param>
public sealed record ScanRow(ReadOnlyMemory<byte> Key, Found Row);

/// <summary>A page of the cluster's rows.</summary>
/// <param name="Rows">Rows in token order. Deleted keys are omitted, so an empty page is not necessarily the last.</param>
/// <param name="Cursor">The start of the next page; empty if this is the last page.</param>
public sealed record ScanPage(ImmutableArray<ScanRow> Rows, ReadOnlyMemory<byte> Cursor) : ClientReply;
