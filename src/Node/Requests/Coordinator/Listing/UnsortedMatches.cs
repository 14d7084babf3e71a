using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The first entries in a range that the values of <see cref="ReplicaKeys.Unsorted"/> keys would have.</summary>
/// <param name="range">The entries of interest.</param>
/// <param name="limit">The number of entries to keep.</param>
internal sealed class UnsortedMatches(KeyBounds range, int limit)
{
    private readonly SortedSet<Candidate> _first = new(Comparer<Candidate>.Create((x, y) => KeyBounds.Compare(x.Position, y.Position)));

    /// <summary>The part of the range in which no entry was discarded.</summary>
    private KeyBounds _kept = range;
    private bool _isCut;

    public void Add(Candidate unsorted, IEnumerable<byte[]> terms)
    {
        foreach (var term in terms)
        {
            var entry = IndexEntry.Of(term, unsorted.Key.Span);
            if (!_kept.Contains(entry) || !_first.Add(unsorted with { Position = entry }) || _first.Count <= limit) continue;
            (_kept, _isCut) = (_kept with { Until = _first.Max.Position }, true);
            _first.Remove(_first.Max);
        }
    }

    /// <summary>Merges the entries into a round, which then ends before the first discarded one.</summary>
    public CandidateRound MergeInto(CandidateRound sorted)
    {
        if (_first.Count == 0) return sorted;
        var covered = new KeyBounds(default, sorted.End).Intersect(new KeyBounds(default, _isCut ? _kept.Until : default));
        _first.UnionWith(sorted.Candidates);
        return new CandidateRound([.. _first.Where(candidate => covered.Contains(candidate.Position))], covered.Until);
    }
}
