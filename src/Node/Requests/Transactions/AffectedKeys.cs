using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides which keys the recoveries of a ring may have left inconsistent. Pure: the caller sends the listings.</summary>
/// <remarks>
/// A committed transaction leaves no record of its keys, and its decision key and the pages of a collection can be in any partition. Once
/// some partition may have lost writes, every strong key may therefore be part of a torn transaction.
/// </remarks>
internal sealed class AffectedKeys(Ring ring)
{
    private readonly TokenSet _lost = LostWrites.TokensOf(ring.Document);
    private readonly bool _hasTransactions = ring.Document.Features.Contains(NodeFeature.Transactions);

    /// <summary>True while a listing could miss a key that only one survivor has.</summary>
    public bool IsPending =>
        ring.Document.Partitions.Any(partition => !partition.Survivors.IsEmpty || StrongOwners.NeedsRecovery(ring.Document, partition));

    /// <summary>The share of all tokens whose writes may have been lost.</summary>
    public double LostShare => _lost.Ranges.Sum(range => (range.Last.Value - range.First.Value + 1.0) / ulong.MaxValue);

    /// <summary>The next listing from a key on, which skips the prefixes that are not strong; null if no key can be affected.</summary>
    public ListKeys? ListingFrom(ReadOnlyMemory<byte> from)
    {
        if (_lost.IsEmpty) return null;
        var rest = new KeyBounds(from, default);
        return ring.Document.ConflictRules.Where(rule => rule.Policy == ConflictPolicy.Strong)
            .Select(rule => KeyBounds.OfPrefix(rule.Prefix.AsMemory()).Intersect(rest))
            .Where(range => !range.IsEmpty)
            .OrderBy(range => range.From, KeyComparer.Instance)
            .Select(range => new ListKeys { From = range.From, Until = range.Until, OmitsValues = true, R = Consistency.Quorum })
            .FirstOrDefault();
    }

    /// <summary>The key at which the report continues after a page; empty if it is complete.</summary>
    public ReadOnlyMemory<byte> NextAfter(ListKeys listing, KeyPage page)
    {
        if (!page.Next.IsEmpty) return page.Next;
        return listing.Until.IsEmpty || ListingFrom(listing.Until) is null ? default : listing.Until;
    }

    public IEnumerable<AffectedKey> In(KeyPage page)
    {
        foreach (var row in page.Rows)
        {
            if (RiskOf(row) is { } risk)
                yield return new AffectedKey { Key = ApiJson.TextOf(row.Key.Span), Key64 = ApiJson.Base64Of(row.Key.Span), Risk = risk };
        }
    }

    private static bool IsCollection(VersionedValue value) =>
        CollectionTypes.IsReserved(value.ContentType) || value.ContentType == HashValue.ContentType;

    private string? RiskOf(ScanRow row)
    {
        if (!ring.Conflicts.IsStrong(row.Key.Span)) return null;
        if (_lost.Contains(Token.Of(row.Key.Span))) return AffectedKey.LostWritesRisk;
        if (!_hasTransactions) return null;
        return row.Row.Versions.Any(IsCollection) ? AffectedKey.LostWritesRisk : AffectedKey.TransactionRisk;
    }
}
