using System.Text;

namespace AkkaKv.Protocol;

/// <summary>
/// Finds values by an indexed field, one page at a time, in the order of the field's value and then of the key. The response is a
/// <see cref="KeyPage"/> or a <see cref="RequestFailure"/>.
/// </summary>
/// <remarks>
/// Set <see cref="EqualTo"/>, or <see cref="From"/> and <see cref="Until"/>. A range has only values of the type of its bounds. Without a
/// condition, the query returns the whole index. A key matches if any sibling or array element does, and appears once for each distinct
/// value of the field that matches. Like a listing, a query is not a snapshot.
/// </remarks>
/// <param name="Index">The name of the index.</param>
public sealed record QueryIndex(string Index) : IClientRequest, IOrderedListing
{
    /// <summary>The value that the field must have; null for a range.</summary>
    public IndexValue? EqualTo { get; init; }

    /// <summary>The inclusive lower bound of the field; null for none.</summary>
    public IndexValue? From { get; init; }

    /// <summary>The exclusive upper bound of the field; null for none.</summary>
    public IndexValue? Until { get; init; }

    /// <summary>The <see cref="KeyPage.Next"/> of the previous page of the same query; empty for the first page.</summary>
    public ReadOnlyMemory<byte> Cursor { get; init; }

    /// <summary>The maximum number of rows in the page, from 1 to 1,000.</summary>
    public int Limit { get; init; } = ListKeys.MaximumLimit;

    /// <summary>True to return rows without their values.</summary>
    public bool OmitsValues { get; init; }

    /// <summary>
    /// True to return what the reachable replicas have if some partition lacks its quorum. See <see cref="KeyPage.IsIncomplete"/>.
    /// </summary>
    public bool AllowIncomplete { get; init; }

    /// <summary>R: the number of owners of each key that must respond. Fallback nodes do not count.</summary>
    public Consistency R { get; init; }

    /// <summary>How long the node waits before it returns <see cref="RequestTimeout"/>; null for the node's default.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>Null unless the request belongs to a sampled trace.</summary>
    internal TraceParent? Trace { get; init; }

    /// <summary>
    /// The ID of the index whose prefix access control has checked; null if the caller may read all keys. Not serialized.
    /// </summary>
    internal long? AuthorizedIndexId { get; set; }

    /// <summary>The failure for an index that the cluster does not have.</summary>
    internal BadRequest UnknownIndex => new(
        $"There is no index named '{Index}'. 'akkakv status' lists the indexes, and 'akkakv cluster index NAME PREFIX PATH' adds one.");

    IListing IListing.WithTimeout(TimeSpan timeout) => this with { Timeout = timeout };

    IOrderedListing IOrderedListing.PageAt(ReadOnlyMemory<byte> next, int limit) =>
        this with { Cursor = next.IsEmpty ? Cursor : next, Limit = limit };

    /// <summary>
    /// Returns null if the query may run on the index that now has its name. An index that was redeclared after the access check may cover
    /// other keys, so the client must retry.
    /// </summary>
    internal RequestFailure? ValidateTarget(FieldIndex? index)
    {
        if (index is null) return UnknownIndex;
        return AuthorizedIndexId is { } id && id != index.Id ? new NotReady($"the index '{Index}' has just been changed") : null;
    }

    /// <summary>Returns null if the request is valid.</summary>
    internal BadRequest? Validate() => this switch
    {
        _ when !FieldIndex.IsValidName(Index ?? "") => new("An index name has 1 to 64 letters, digits, dots, hyphens and underscores."),
        { Limit: < 1 or > ListKeys.MaximumLimit } => new("The page limit must be from 1 to 1,000."),
        { Cursor.Length: > IndexEntry.MaximumBytes + 1 + ListingCursor.ChecksumBytes } => ListingCursor.Invalid,
        { EqualTo: not null } and ({ From: not null } or { Until: not null }) => new("A query takes a value or a range, but not both."),
        { From: { } from, Until: { } until } when from.Kind != until.Kind =>
            new("The bounds of a range must have the same type. Quotes make a value a string."),
        _ => Validate(EqualTo) ?? Validate(From) ?? Validate(Until),
    };

    private static BadRequest? Validate(IndexValue? value) => value switch
    {
        null => null,
        _ when Encoding.UTF8.GetByteCount(value.Json) > IndexValue.MaximumBytes => new("A value in a query is limited to 64 KiB."),
        _ when !IndexTerm.IsExact(value.Term) => new("The exponent of the number is too large. To find a string, put it in quotes."),
        _ => null,
    };
}
