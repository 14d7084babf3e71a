namespace AkkaKv.Protocol;

/// <summary>
/// Atomically adds to the counter stored in a strong key. The response is <see cref="Added"/> or a <see cref="RequestFailure"/>. Retries
/// with the same write ID are applied only once.
/// </summary>
/// <remarks>
/// The counter is stored as decimal text, so an ordinary read returns it. A missing key counts as 0, and an existing expiry is preserved.
/// Ordinary keys are rejected, because no node knows their exact sum. They accept <see cref="UpdateCounter"/>.
/// </remarks>
public sealed record Add : WriteRequest
{
    /// <summary>Creates a request for a binary key.</summary>
    [System.Diagnostics.CodeAnalysis.SetsRequiredMembers]
    public Add(ReadOnlyMemory<byte> key, long by)
    {
        Key = key;
        By = by;
    }

    /// <summary>Creates a request for a key encoded as UTF-8.</summary>
    [System.Diagnostics.CodeAnalysis.SetsRequiredMembers]
    public Add(string key, long by)
        : this(Utf8(key), by)
    {
    }

    /// <summary>The amount to add; may be negative.</summary>
    public long By { get; init; }

    /// <summary>The counter's time to live, if this request creates it; null for no expiry. An existing counter keeps its expiry.</summary>
    public TimeSpan? TimeToLive { get; init; }
}

/// <summary>The counter was updated.</summary>
/// <param name="Number">The counter's new value.</param>
/// <param name="Context">The context of the key after the change.</param>
/// <param name="ETag">The key's <c>ETag</c> after the change.</param>
/// <param name="Version">The key's version after the change.</param>
public sealed record Added(long Number, ReadOnlyMemory<byte> Context, string ETag, string Version) : WriteDone(Context, ETag, Version);

/// <summary>The operation cannot be applied to the key's current value. Nothing was written.</summary>
/// <param name="Reason">The problem with the value.</param>
public sealed record UnfitValue(UnfitValueReason Reason) : RequestFailure
{
    /// <summary>Names the key, if the request had several; otherwise empty.</summary>
    internal string Subject { get; init; } = "";

    /// <summary>For <see cref="UnfitValueReason.WrongType"/>, a message that names both types; otherwise empty.</summary>
    internal string Detail { get; init; } = "";

    /// <summary>True if one replica of an ordinary key rejected the attempt. Another replica may have applied an earlier one.</summary>
    internal bool IsFromOneReplica { get; init; }

    /// <inheritdoc/>
    public override string Message => (Subject.Length > 0 ? $"Cannot add to {Subject}. " : "") + Reason switch
    {
        UnfitValueReason.NoNumber => "The value is not a 64-bit integer. Read the key, then store a number or delete it.",
        UnfitValueReason.Overflow => "The sum would overflow a 64-bit integer. Read the key, then store a number closer to zero.",
        UnfitValueReason.NoLease =>
            "The key holds a value, not a lease. Read the key, then choose another key or delete the value: `akkakv delete KEY`.",
        UnfitValueReason.WrongType when Detail.Length > 0 => Detail,
        UnfitValueReason.WrongType => "The key holds a value of another type than the update. Read the key to see its content type.",
        _ => "The operation cannot be applied to the key's value. Read the key, then choose another key or delete the value.",
    };
}

/// <summary>Why an operation cannot be applied to a value. The numeric values are part of the wire and disk formats.</summary>
public enum UnfitValueReason
{
    /// <summary>A reason that this release does not recognize.</summary>
    Unknown = 0,

    /// <summary>The value is not an integer from -2^63 to 2^63 - 1, as decimal text.</summary>
    NoNumber = 1,

    /// <summary>The sum would overflow a 64-bit integer.</summary>
    Overflow = 2,

    /// <summary>The value is not a lease.</summary>
    NoLease = 3,

    /// <summary>The value is not the counter, set or map that a <see cref="MergeableUpdate"/> expects.</summary>
    WrongType = 4,
}
