using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Serves one <see cref="ReplicaKeyScan"/> from the key indexes of all of a node's stores.</summary>
/// <remarks>
/// Create it when the request passes the ring fence. It records which rows the node has at that moment, because the page may be read later.
/// </remarks>
/// <param name="indexes">The index of each store.</param>
/// <param name="lost">The node's lost ranges.</param>
/// <param name="scan">The request.</param>
internal sealed class KeyScan(ImmutableArray<KeyIndex> indexes, IEnumerable<LostRange> lost, ReplicaKeyScan scan)
{
    private readonly int _drops = indexes.Sum(index => index.Drops);

    private readonly TokenSet _lost = TokenSet.Of(lost.Where(range => !range.IsFetched)
        .Select(range => TokenSet.RangeOfRows(range.From.Span, range.Until.Span)).OfType<TokenRange>());

    /// <inheritdoc cref="ReplicaKeys.Hints"/>
    public HintStatus? Hints { get; init; }

    /// <summary>Reads the page, or explains why it cannot. Reads from disk on the calling thread.</summary>
    public ReplicaReply Read()
    {
        if (indexes.IsEmpty) return new ReplicaRefusal(RefusalReason.IndexNotReady, "it has no key index");

        // A write can move a key between the two ranges, so the unknown terms are read both before and after the others.
        var unknown = scan.Index == KeyChange.KeyOrder || ExpiryIndex.HasId(scan.Index) ? null : UnknownTerms();
        ReplicaKeyScan[] scans = unknown is null ? [scan] : [unknown, scan, unknown];
        var pages = new List<KeyIndexPage[]>(indexes.Length);
        foreach (var index in indexes)
        {
            if (index.ReadAll(scans) is not { } read) return new ReplicaRefusal(RefusalReason.IndexNotReady, WhyNotReady());
            pages.Add(read);
        }

        if (indexes.Sum(index => index.Drops) != _drops)
            return new ReplicaRefusal(RefusalReason.Overloaded, "a range was dropped while its keys were being read");
        var merged = KeyIndexPage.Merge(pages.ConvertAll(read => read[unknown is null ? 0 : 1]), scan);
        var unsorted = unknown is null ? null : KeyIndexPage.Merge([.. pages.SelectMany(read => new[] { read[0], read[2] })], unknown);
        return new ReplicaKeys([.. merged.Keys], merged.IsEnd)
        {
            Lost = [.. _lost.Ranges.Select(range => new LostTokens(range.First, range.Last))],
            Unsorted = unsorted is { IsEnd: true } ? [.. unsorted.Keys.Select(IndexEntry.KeyOf)] : [],
            HasTooManyUnsorted = unsorted is { IsEnd: false },
            Hints = Hints,
        };
    }

    private ReplicaKeyScan UnknownTerms() =>
        new(IndexEntry.Unknown.From, IndexEntry.Unknown.Until, ReplicaKeyScan.MaximumKeys, ReplicaKeyScan.MaximumBytes)
        {
            Index = scan.Index,
        };

    private string WhyNotReady()
    {
        var keys = KeyIndexStatus.Of(indexes);
        return scan.Index == KeyChange.KeyOrder || keys is { IsComplete: false } or { Failure: not null }
            ? $"its key index {keys.Describe()}"
            : $"its part {(keys with { Progress = FieldIndexStatus.Of(indexes, scan.Index).Progress }).Describe()}";
    }
}
