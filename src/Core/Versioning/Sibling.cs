using System.IO.Hashing;

namespace AkkaKv.Protocol;

/// <summary>One version of a key: a value or a tombstone, with the write that created it.</summary>
internal sealed record Sibling
{
    /// <summary>Identifies the write. The vector of the record covers it.</summary>
    public required Dot Dot { get; init; }

    /// <summary>
    /// The writes that the writer had seen, which are exactly those that this version supersedes. Never changes; <see cref="Record.Write"/>
    /// sets it.
    /// </summary>
    public VersionVector Past { get; init; } = VersionVector.Empty;

    /// <summary>The write ID assigned by the sender, which stays the same across retries.</summary>
    public required WriteId WriteId { get; init; }

    /// <summary>The write time according to the coordinator's hybrid clock.</summary>
    public required HybridTimestamp Timestamp { get; init; }

    /// <summary>Unix time in milliseconds at which this version expires; null if never. An expired version counts as deleted.</summary>
    public long? ExpiresAtUnixMilliseconds { get; init; }

    /// <summary>The media type that the writer set; empty for none.</summary>
    public string ContentType { get; init; } = "";

    /// <summary>True for a delete. Its <see cref="Value"/> is empty, or holds the history of a counter, set or map.</summary>
    public bool IsTombstone { get; init; }

    /// <summary>The value, 0 to 1 MiB.</summary>
    public ReadOnlyMemory<byte> Value { get; init; }

    /// <summary>
    /// XxHash3 of the value, if the value was dropped after it had expired; otherwise null. The hash still distinguishes this write from a
    /// different one with the same write ID.
    /// </summary>
    public ulong? DroppedValueHash { get; init; }

    /// <summary>True if the version can expire: whether a reader sees it depends on the time.</summary>
    public bool DependsOnClock => ExpiresAtUnixMilliseconds is not null && !IsTombstone && DroppedValueHash is null;

    /// <summary>True if a read at that time finds no value: the version is a delete, or has expired.</summary>
    public bool IsDeletedAt(DateTimeOffset now) =>
        IsTombstone || DroppedValueHash is not null || (ExpiresAtUnixMilliseconds is { } end && now.ToUnixTimeMilliseconds() >= end);

    /// <summary>This version without its value. It keeps dot, past and expiry, so it still supersedes the same versions.</summary>
    public Sibling WithoutValue() => DroppedValueHash is not null
        ? this
        : this with { Value = ReadOnlyMemory<byte>.Empty, DroppedValueHash = XxHash3.HashToUInt64(Value.Span) };

    /// <summary>True if both are copies of the same write with the same content; their dots may differ.</summary>
    public bool IsSameWriteAs(Sibling other) =>
        WriteId.IsSameWriteAs(other.WriteId) && IsTombstone == other.IsTombstone && (IsTombstone || HasSameContentAs(other));

    /// <summary>Compares all fields, and values by content.</summary>
    public bool Equals(Sibling? other) =>
        other is not null
        && Dot == other.Dot
        && Past.Equals(other.Past)
        && WriteId == other.WriteId
        && Timestamp == other.Timestamp
        && ExpiresAtUnixMilliseconds == other.ExpiresAtUnixMilliseconds
        && ContentType == other.ContentType
        && IsTombstone == other.IsTombstone
        && DroppedValueHash == other.DroppedValueHash
        && Value.Span.SequenceEqual(other.Value.Span);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Dot, WriteId, Timestamp);

    private bool HasSameContentAs(Sibling other) =>
        ContentType == other.ContentType
        && (DroppedValueHash is null && other.DroppedValueHash is null
            ? Value.Span.SequenceEqual(other.Value.Span)
            : WithoutValue().DroppedValueHash == other.WithoutValue().DroppedValueHash);
}
