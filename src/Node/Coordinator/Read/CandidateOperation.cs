using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Coordinates a <see cref="ListCandidates"/> request, from the key indexes of a majority of each partition's owners.</summary>
internal sealed class CandidateOperation(Coordinator coordinator, ulong ticket, Ring ring, long deadline, ListCandidates request)
    : Operation(coordinator, ticket, ring, deadline)
{
    private IndexRead _index = null!;

    protected override TokenRange Tokens => TokenRange.All;

    public override void Begin()
    {
        _index = new IndexRead(Coordinator, this, Coordinator.IndexQuorumsOf(Ring, Level()));
        _index.Begin(KeyBounds.OfPrefix(request.Prefix).Intersect(new KeyBounds(request.From, default)), request.WantedKeys);
        TryComplete();
    }

    public override void OnResponse(ulong number, ReplicaId from, ReplicaReply reply)
    {
        _index.OnResponse(from, reply);
        TryComplete();
    }

    public override ClientReply TimedOut() => _index.TimedOut();

    protected override void OnRingChanged()
    {
        Coordinator.CancelRequests(this);
        Begin();
    }

    /// <summary>Ordinary keys are agreed within a data center, and strong keys across all of them.</summary>
    private Consistency Level()
    {
        var kinds = Ring.Document.ConflictRules.Where(rule => rule.Prefix.AsSpan().StartsWith(request.Prefix.Span))
            .Select(rule => rule.Policy == ConflictPolicy.Strong).Append(Ring.Conflicts.IsStrong(request.Prefix.Span)).Distinct().ToList();
        return kinds is not [var isStrong] ? Consistency.EachQuorum : isStrong ? Consistency.Quorum : Consistency.LocalQuorum;
    }

    private void TryComplete()
    {
        if (_index.IsComplete) RespondAndEnd(new CandidatePage(_index.Candidates(), _index.Next));
        else if (_index.Failure is { } failure) RespondAndEnd(failure);
    }
}
