using AkkaKv.Protocol;

namespace AkkaKv.Testing;

/// <summary>Answers a query by reading every value that the index covers. The order and the cursors are those of a real cluster.</summary>
internal static class MemoryQuery
{
    /// <param name="query">A valid query.</param>
    /// <param name="path">The indexed field.</param>
    /// <param name="rows">The live rows with the index's prefix.</param>
    public static KeyPage PageOf(QueryIndex query, FieldPath path, IEnumerable<ScanRow> rows)
    {
        var terms = new TermRange(query);
        var remaining = new KeyBounds(query.Cursor, default);
        var matches = new SortedDictionary<ReadOnlyMemory<byte>, ScanRow>(KeyComparer.Instance);
        foreach (var row in rows)
        {
            foreach (var term in terms.MatchesIn(path, row.Row))
            {
                var entry = IndexEntry.Of(term, row.Key.Span);
                if (remaining.Contains(entry)) matches[entry] = row;
            }
        }

        return new KeyPage([.. matches.Values.Take(query.Limit)], matches.Keys.ElementAtOrDefault(query.Limit));
    }
}
