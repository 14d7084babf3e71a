using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Coordinates one page of a <see cref="QueryIndex"/> request: a listing of a field index, whose candidates must have their entry's term
/// when they are read. Its cursor is the next <see cref="IndexEntry"/>.
/// </summary>
internal sealed class QueryOperation(Coordinator coordinator, ulong ticket, Ring ring, long deadline, QueryIndex request, FieldIndex index)
    : IndexedOperation(
        coordinator, ticket, ring, deadline, LevelOf(ring, request, index), new PageDraft(request.Limit, request.OmitsValues),
        request.Cursor)
{
    private readonly TermRange _terms = new(request);
    private UnsortedMatches? _unsorted;
    private long _roundBeganAt;
    private bool _isIncomplete;

    protected override ReadOnlyMemory<byte> Prefix => index.Prefix.AsMemory();

    protected override KeyBounds Range => _terms.Entries.Intersect(new KeyBounds(Cursor, default));

    private BadRequest TooManyUnsorted => new(
        $"The index '{index.Name}' has more keys without sorted entries than a query can read. These are counters of ordinary keys, and "
        + "values with more than 1,024 terms. Make the counters strong, split the values, or index a narrower prefix.");

    public static FieldIndex? IndexOf(Ring ring, QueryIndex query) =>
        ring.Document.Indexes.FirstOrDefault(index => index.Name == query.Index);

    protected override IndexRead NewIndexRead(IndexQuorums quorums)
    {
        _roundBeganAt = Coordinator.Now;
        return new IndexRead(Coordinator, this, quorums)
        {
            Field = index,
            AllowIncomplete = request.AllowIncomplete,
            ChecksHints = ChecksHints,
        };
    }

    protected override bool Suffices(IndexRead read)
    {
        if (read.IsDone) return true;
        return request.AllowIncomplete && read.HasPages && (!read.IsWaiting || HasWaitedForQuorum());
    }

    protected override RequestFailure? FailureOf(IndexRead read)
    {
        if (read.HasTooManyUnsorted) return TooManyUnsorted;
        return request.AllowIncomplete && (read.HasPages || read.IsWaiting) ? null : read.Failure;
    }

    /// <summary>Reads the keys whose terms the replicas do not know, to find their places in the order.</summary>
    protected override CandidateReads? Prepare(IndexRead read)
    {
        _isIncomplete |= !read.IsComplete;
        var keys = read.Unsorted();
        var matches = _unsorted = keys.Count == 0 ? null : new UnsortedMatches(Range, WantedKeys);
        if (matches is null) return null;
        var discarded = new PageDraft(ListKeys.MaximumLimit, omitsValues: true)
        {
            ReadLimitBytes = long.MaxValue,
            ReadLimitKeys = int.MaxValue,
        };
        return Filtered(keys, discarded, (candidate, row) =>
        {
            matches.Add(candidate, TermsOf(row));
            return null;
        });
    }

    protected override CandidateRound RoundOf(IndexRead read)
    {
        var sorted = new CandidateRound(read.Candidates(), read.Next);
        return _unsorted?.MergeInto(sorted) ?? sorted;
    }

    protected override CandidateReads ReadsOf(IReadOnlyList<Candidate> candidates) => Filtered(candidates, Page, Select);

    protected override ClientReply Response(ImmutableArray<ScanRow> rows, ReadOnlyMemory<byte> cursor) =>
        new KeyPage(rows, cursor) { IsIncomplete = _isIncomplete };

    /// <summary>Strong keys are agreed across all data centers, whatever the default level is.</summary>
    private static Consistency LevelOf(Ring ring, QueryIndex request, FieldIndex index)
    {
        if (request.R != Consistency.Default) return request.R;
        var agreed = CandidateOperation.LevelOf(ring, index.Prefix.AsMemory());
        return agreed == Consistency.LocalQuorum ? Consistency.Default : agreed;
    }

    private bool HasWaitedForQuorum() => Coordinator.Now - _roundBeganAt >= (Deadline - _roundBeganAt) / 4;

    private CandidateReads Filtered(IReadOnlyList<Candidate> candidates, PageDraft page, Func<Candidate, Found, Found?> select) =>
        new(Coordinator, this, Ring, Level, candidates, page)
        {
            Filter = new CandidateFilter(select, Advance)
            {
                OnIncomplete = request.AllowIncomplete ? () => _isIncomplete = true : null,
            },
        };

    /// <summary>The head of a Redis collection is not the key's value.</summary>
    private List<byte[]> TermsOf(Found row) => CollectionAccess.IsHead(row) ? [] : _terms.MatchesIn(index.Path, row);

    private Found? Select(Candidate candidate, Found row)
    {
        if (!TermsOf(row).Exists(term => IndexEntry.HasTerm(candidate.Position.Span, term))) return null;
        return request.OmitsValues ? row with { Versions = [.. row.Versions.Select(version => version with { Value = default })] } : row;
    }
}
