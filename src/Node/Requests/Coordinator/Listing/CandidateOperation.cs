using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Coordinates a <see cref="ListCandidates"/> request, from the key indexes of a majority of each partition's owners.</summary>
internal sealed class CandidateOperation(Coordinator coordinator, ulong ticket, Ring ring, long deadline, ListCandidates request)
    : Operation(coordinator, ticket, ring, deadline)
{
    private IndexRead _index = null!;

    protected override TokenRange Tokens => TokenRange.All;

    /// <summary>Ordinary keys are agreed within a data center, and strong keys across all of them.</summary>
    public static Consistency LevelOf(Ring ring, ReadOnlyMemory<byte> prefix)
    {
        var kinds = ring.Document.ConflictRules.Where(rule => rule.Prefix.AsSpan().StartsWith(prefix.Span))
            .Select(rule => rule.Policy == ConflictPolicy.Strong).Append(ring.Conflicts.IsStrong(prefix.Span)).Distinct().ToList();
        return kinds is not [var isStrong] ? Consistency.EachQuorum : isStrong ? Consistency.Quorum : Consistency.LocalQuorum;
    }

    public override void Begin()
    {
        _index = new IndexRead(Coordinator, this, Coordinator.IndexQuorumsOf(Ring, LevelOf(Ring, request.Prefix)))
        {
            ExpiredSince = request.ExpiredSince,
            Field = request.Index,
            // A search for expired values can do without a key, because the delivery of its hint is reported as a change.
            ChecksHints = request is { Index: null, ExpiredSince: null } && HintCoverage.IsNeededFor(Ring, request.Prefix),
        };
        var range = new KeyBounds(request.From, default);
        _index.Begin(request.Index is null ? KeyBounds.OfPrefix(request.Prefix).Intersect(range) : range, request.WantedKeys);
        TryComplete();
    }

    public override void OnResponse(ulong number, ReplicaId from, ReplicaReply reply)
    {
        _index.OnResponse(from, reply);
        TryComplete();
    }

    public override void OnTick() => TryComplete();

    public override ClientReply TimedOut() => _index.TimedOut();

    protected override void OnRingChanged()
    {
        Coordinator.CancelRequests(this);
        Begin();
    }

    private ReadOnlyMemory<byte> Next()
    {
        if (request.Index is not null) return _index.Next;
        return TransactionKeys.Contains(request.Prefix.Span) ? default : TransactionKeys.Skip(_index.Next);
    }

    private void TryComplete()
    {
        if (_index.IsDone)
            RespondAndEnd(new CandidatePage(_index.Candidates().ConvertAll(found => (found.Position, found.Sources)), Next()));
        else if (_index.Failure is { } failure)
            RespondAndEnd(failure);
    }
}
