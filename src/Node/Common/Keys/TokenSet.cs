using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// An immutable set of tokens, stored as at most <see cref="RangeLimit"/> disjoint ranges. Beyond that limit, the closest ranges are
/// joined, so the set may contain more tokens than were added.
/// </summary>
internal sealed class TokenSet
{
    public const int RangeLimit = 256;

    private TokenSet(ImmutableArray<TokenRange> ranges) => Ranges = ranges;

    public static TokenSet Empty { get; } = new([]);

    /// <summary>The ranges, in ascending order.</summary>
    public ImmutableArray<TokenRange> Ranges { get; }

    public bool IsEmpty => Ranges.IsEmpty;

    public static TokenSet Of(IEnumerable<TokenRange> ranges)
    {
        var joined = new List<TokenRange>();
        foreach (var range in ranges.OrderBy(range => range.First))
        {
            if (joined is not [.., var last] || range.First > last.Last) joined.Add(range);
            else if (range.Last > last.Last) joined[^1] = last with { Last = range.Last };
        }

        if (joined.Count <= RangeLimit) return joined.Count == 0 ? Empty : new TokenSet([.. joined]);

        // Keep only the widest gaps.
        var starts = Enumerable.Range(1, joined.Count - 1)
            .OrderByDescending(index => joined[index].First.Value - joined[index - 1].Last.Value)
            .Take(RangeLimit - 1).Append(0).Append(joined.Count).Order().ToList();
        return new TokenSet([.. starts.Zip(starts.Skip(1), (start, end) => new TokenRange(joined[start].First, joined[end - 1].Last))]);
    }

    /// <summary>The inverse of <see cref="ToBounds"/>.</summary>
    public static TokenSet FromBounds(IEnumerable<ulong> bounds) =>
        Of(bounds.Chunk(2).Select(pair => new TokenRange(new Token(pair[0]), new Token(pair[^1]))));

    /// <summary>The tokens of the records in a range of rows; null if it has none. An empty bound means unbounded.</summary>
    public static TokenRange? RangeOfRows(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until)
    {
        if (from.SequenceCompareTo(RowKey.End) >= 0) return null;
        var last = until.Length < RowKey.TokenBytes ? ulong.MaxValue : RowKey.TokenOf(until).Value;
        // A bare token sorts before all records with that token.
        if (until.Length == RowKey.TokenBytes && last > 0) last--;
        return RowKey.TokenAt(from) is var first && first.Value <= last ? new TokenRange(first, new Token(last)) : null;
    }

    public TokenSet With(IReadOnlyCollection<TokenRange> ranges) => ranges.Count == 0 ? this : Of(Ranges.Concat(ranges));

    /// <summary>The stored form: the first and the last token of each range.</summary>
    public IEnumerable<ulong> ToBounds() => Ranges.SelectMany(range => new[] { range.First.Value, range.Last.Value });

    public bool Contains(Token token)
    {
        var (low, high) = (0, Ranges.Length - 1);
        while (low <= high)
        {
            var middle = (low + high) / 2;
            if (token < Ranges[middle].First) high = middle - 1;
            else if (token > Ranges[middle].Last) low = middle + 1;
            else return true;
        }

        return false;
    }
}
