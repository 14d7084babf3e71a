namespace AkkaKv.Protocol;

/// <summary>
/// Adds to the number that a strong key holds. Answered by <see cref="Added"/> or a <see cref="RequestFailure"/>. However often it is sent, it counts
/// once.
/// </summary>
/// <remarks>
/// The value is the number as decimal text, so every read shows it. A key without a value counts as 0. An expiry stays as it is. Ordinary keys are
/// refused, because two nodes could count there at the same time without knowing of each other.
/// </remarks>
public sealed record Add : WriteRequest
{
    /// <summary>Adds to the number of a key.</summary>
    [System.Diagnostics.CodeAnalysis.SetsRequiredMembers]
    public Add(ReadOnlyMemory<byte> key, long by)
    {
        Key = key;
        By = by;
    }

    /// <summary>Adds to the number of a key given as text.</summary>
    [System.Diagnostics.CodeAnalysis.SetsRequiredMembers]
    public Add(string key, long by)
        : this(Utf8(key), by)
    {
    }

    /// <summary>What is added; may be negative.</summary>
    public long By { get; init; }

    /// <summary>The counter's time to live, if this request creates it; null for no expiry. An existing counter keeps its expiry.</summary>
    public TimeSpan? TimeToLive { get; init; }
}

/// <summary>The number was changed.</summary>
/// <param name="Number">The number after the change.</param>
/// <param name="Context">The context of the key after the change.</param>
/// <param name="ETag">The key's <c>ETag</c> after the change.</param>
/// <param name="Version">The key's version after the change.</param>
public sealed record Added(long Number, ReadOnlyMemory<byte> Context, string ETag, string Version) : WriteDone(Context, ETag, Version);

/// <summary>The key holds a value with which the request can do nothing. Nothing was written.</summary>
/// <param name="Reason">Why the value does not fit.</param>
public sealed record UnfitValue(UnfitValueReason Reason) : RequestFailure
{
    /// <inheritdoc/>
    public override string Message => Reason switch
    {
        UnfitValueReason.NoNumber => "The value is not a 64-bit integer. Read the key, then store a number or delete it.",
        UnfitValueReason.Overflow => "The sum would need more than 64 bits. Read the key, and put a smaller number.",
        UnfitValueReason.NoLease =>
            "The key holds a value, not a lease. Read the key, then choose another key or delete the value: `akkakv delete KEY`.",
        _ => "The value does not fit the request. Read the key, and choose another one or delete the value.",
    };
}

/// <summary>Why a value does not fit a request. The numbers are on the wire and on disk.</summary>
public enum UnfitValueReason
{
    /// <summary>A reason that this release does not know.</summary>
    Unknown = 0,

    /// <summary>The value is not an integer from -2^63 to 2^63 - 1, as decimal text.</summary>
    NoNumber = 1,

    /// <summary>The sum would be outside that range.</summary>
    Overflow = 2,

    /// <summary>The value is not a lease.</summary>
    NoLease = 3,
}
