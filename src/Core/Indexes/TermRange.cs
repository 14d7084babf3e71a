namespace AkkaKv.Protocol;

/// <summary>The terms that a valid <see cref="QueryIndex"/> selects.</summary>
internal sealed class TermRange
{
    /// <summary>Whole terms, unlike those in <see cref="Entries"/>.</summary>
    private readonly KeyBounds _terms;

    public TermRange(QueryIndex query)
    {
        if (query.EqualTo is { } value)
        {
            _terms = new KeyBounds(value.Term, KeyBounds.After(value.Term));
            Entries = new KeyBounds(IndexEntry.Of(value.Term, []), IndexEntry.After(value.Term));
            return;
        }

        var all = (query.From ?? query.Until) is { } bound
            ? IndexEntry.OfKind(bound.Kind)
            : new KeyBounds(IndexEntry.Unknown.Until, default);
        _terms = all.Intersect(new KeyBounds(query.From?.Term, query.Until?.Term));
        Entries = all.Intersect(new KeyBounds(query.From is null ? null : IndexEntry.Of(query.From.Term, []), EndOf(query.Until)));
    }

    /// <summary>The range that has the entries of all selected terms. It may have others that are truncated alike.</summary>
    public KeyBounds Entries { get; }

    /// <summary>The selected terms among those of a key's values, with duplicates.</summary>
    public List<byte[]> MatchesIn(FieldPath path, Found row)
    {
        List<byte[]> terms = [];
        foreach (var version in row.Versions.Where(version => !version.IsDeleted)) FieldReader.AddTerms(path, version.Value.Span, terms);
        terms.RemoveAll(term => !_terms.Contains(term));
        return terms;
    }

    private static byte[]? EndOf(IndexValue? until)
    {
        if (until is null) return null;
        return until.Term.Length > IndexEntry.MaximumTermBytes ? IndexEntry.After(until.Term) : IndexEntry.Of(until.Term, []);
    }
}
