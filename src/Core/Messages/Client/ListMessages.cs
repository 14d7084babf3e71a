using System.Collections.Immutable;

namespace AkkaKv.Protocol;

/// <summary>
/// Lists keys in ascending byte order, one page at a time. The response is a <see cref="KeyPage"/> or a <see cref="RequestFailure"/>.
/// </summary>
/// <remarks>
/// The cost depends on the number of keys returned, not on the size of the cluster's data. A listing is not a snapshot: a key that exists
/// throughout appears exactly once, and a key that is written or deleted meanwhile may or may not appear.
/// </remarks>
public sealed record ListKeys : IClientRequest, IOrderedListing
{
    /// <summary>The maximum and default of <see cref="Limit"/>.</summary>
    public const int MaximumLimit = 1000;

    /// <summary>Creates a request for all keys.</summary>
    public ListKeys()
    {
    }

    /// <summary>Creates a request for the keys with a prefix, which is encoded as UTF-8.</summary>
    public ListKeys(string prefix) => Prefix = UnicodeText.ToUtf8(prefix, nameof(prefix));

    /// <summary>Lists only keys with this prefix; empty for all keys.</summary>
    public ReadOnlyMemory<byte> Prefix { get; init; }

    /// <summary>
    /// The inclusive lower bound, including the prefix; empty for none. For the next page, set it to <see cref="KeyPage.Next"/>.
    /// </summary>
    public ReadOnlyMemory<byte> From { get; init; }

    /// <summary>The exclusive upper bound, including the prefix; empty for none.</summary>
    public ReadOnlyMemory<byte> Until { get; init; }

    /// <summary>The maximum number of keys in the page, from 1 to 1,000.</summary>
    public int Limit { get; init; } = MaximumLimit;

    /// <summary>True to return rows without their values.</summary>
    public bool OmitsValues { get; init; }

    /// <summary>R: the number of owners of each key that must respond. Fallback nodes do not count.</summary>
    public Consistency R { get; init; }

    /// <summary>How long the node waits before it returns <see cref="RequestTimeout"/>; null for the node's default.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>True for the node's own listings, which include hidden keys. Not serialized.</summary>
    internal bool IsFromNode { get; init; }

    /// <summary>Null unless the request belongs to a sampled trace.</summary>
    internal TraceParent? Trace { get; init; }

    /// <summary>True to list collections as their stored heads. Not serialized.</summary>
    internal bool ReturnsHeads { get; init; }

    IListing IListing.WithTimeout(TimeSpan timeout) => this with { Timeout = timeout };

    IOrderedListing IOrderedListing.PageAt(ReadOnlyMemory<byte> next, int limit) =>
        this with { From = next.IsEmpty ? From : next, Limit = limit };

    /// <summary>Returns null if both bounds lie within the prefix. The upper bound may also be the end of the prefix's range.</summary>
    internal BadRequest? ValidateBounds()
    {
        if (!IsInPrefix(From)) return OutsidePrefix("lower");
        return IsInPrefix(Until) || Until.Span.SequenceEqual(KeyBounds.OfPrefix(Prefix).Until.Span) ? null : OutsidePrefix("upper");
    }

    private static BadRequest OutsidePrefix(string side) =>
        new($"The {side} bound of the listing does not begin with its prefix. A bound is a whole key, including the prefix.");

    private bool IsInPrefix(ReadOnlyMemory<byte> bound) => bound.IsEmpty || bound.Span.StartsWith(Prefix.Span);
}

/// <summary>A page of a <see cref="ListKeys"/> or <see cref="QueryIndex"/> request.</summary>
/// <param name="Rows">The keys. Pages are also limited by size and time, so a short or empty page is not necessarily the last.</param>
/// <param name="Next">
/// The <see cref="ListKeys.From"/> or <see cref="QueryIndex.Cursor"/> of the next page; empty if this is the last page.
/// </param>
public sealed record KeyPage(ImmutableArray<ScanRow> Rows, ReadOnlyMemory<byte> Next) : ClientReply
{
    /// <summary>
    /// True if some partition lacked its quorum, so that rows may be missing or outdated. Only a query with
    /// <see cref="QueryIndex.AllowIncomplete"/> returns such a page.
    /// </summary>
    public bool IsIncomplete { get; init; }
}

/// <summary>
/// Too few nodes have the complete index that a listing in key order or a query needs, because they are still building it. A
/// <see cref="Scan"/> works regardless. Clients do not retry this failure, because it can last for hours.
/// </summary>
/// <param name="Reason">The cause, as a clause.</param>
public sealed record IndexNotReady(string Reason) : RequestFailure
{
    /// <summary>The index of a <see cref="QueryIndex"/> request; null for the key index.</summary>
    public string? Index { get; init; }

    /// <inheritdoc/>
    public override string Message => Index is not null
        ? $"The index '{Index}' is not ready: {Reason}. Try again later; 'akkakv status' shows the progress."
        : $"Keys cannot be listed in order yet: {Reason}. "
            + "Try again when all nodes are upgraded and have built their key indexes, or use an unordered listing.";
}
