using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Chooses a majority for each key of a <see cref="ReadKeys"/> from few replicas, and orders their queries. Pure.</summary>
/// <remarks>One plan serves many requests in turn, and keeps its lists. Only the queries are new, because they outlive it.</remarks>
/// <param name="self">This node's replica.</param>
/// <param name="healthOf">Rates a replica. It is called once for each, in every <see cref="Choose"/>.</param>
internal sealed class VectorPlan(ReplicaId self, Func<ReplicaId, ReplicaHealth> healthOf)
{
    /// <summary>A plan that has met more replicas forgets them, which also drops those that have left the cluster.</summary>
    private const int KeptCandidates = 16;

    private readonly List<VectorPart> _parts = [];
    private readonly List<VectorPart> _localParts = [];
    private readonly List<VectorPart> _remoteParts = [];
    private readonly List<IReadOnlyList<VectorPart>> _rounds = [];
    private readonly List<Candidate> _candidates = [];
    private readonly List<Candidate> _majority = [];

    /// <summary>An ordinary key, or one without a reachable majority, is in no part.</summary>
    public IReadOnlyList<VectorPart> Parts => _parts;

    /// <summary>The parts to ask, round by round. A round begins when all responses to the previous one have arrived.</summary>
    public IReadOnlyList<IReadOnlyList<VectorPart>> Rounds => _rounds;

    /// <summary>Replaces the previous plan.</summary>
    public void Choose(ReadKeys request, Ring ring)
    {
        Clear();
        for (var index = 0; index < request.Keys.Count; index++)
        {
            var key = request.Keys[index].Span;
            if (ring.Conflicts.IsStrong(key) && TryChooseMajority(ring.MajorityOf(ring.PartitionOf(Token.Of(key))))) Assign(index);
        }

        OrderRounds(request);
    }

    /// <summary>Releases the queries and their responses.</summary>
    public void Clear()
    {
        foreach (var part in _parts) part.Clear();
        foreach (var candidate in _candidates) candidate.Health = null;
        if (_candidates.Count > KeptCandidates) _candidates.Clear();
        _parts.Clear();
        _localParts.Clear();
        _remoteParts.Clear();
        _rounds.Clear();
    }

    private bool TryChooseMajority(QuorumRequirement majority)
    {
        _majority.Clear();
        foreach (var group in majority.Groups)
        {
            for (var count = CountChosen(group); count < group.Required; count++)
            {
                if (BestRemaining(group) is not { } next) return false;
                _majority.Add(next);
            }
        }

        return _majority.Count > 0;
    }

    private int CountChosen(QuorumGroup group)
    {
        var count = 0;
        foreach (var candidate in _majority)
        {
            if (group.Owners.Contains(candidate.Replica)) count++;
        }

        return count;
    }

    private Candidate? BestRemaining(QuorumGroup group)
    {
        Candidate? best = null;
        foreach (var owner in group.Owners)
        {
            var candidate = CandidateFor(owner);
            candidate.Health ??= healthOf(owner);
            if (candidate.Health == ReplicaHealth.Unreachable || _majority.Contains(candidate)) continue;
            if (best is null || IsBetter(candidate, best)) best = candidate;
        }

        return best;
    }

    private bool IsBetter(Candidate one, Candidate other)
    {
        if (one.Health != other.Health) return one.Health < other.Health;
        if (one.Replica == self || other.Replica == self) return one.Replica == self;
        if (one.IsUsed != other.IsUsed) return one.IsUsed;
        // Each node prefers its successors. Its vectors then share frames, and the nodes together use all peers evenly.
        return unchecked(one.Replica.Value - self.Value) < unchecked(other.Replica.Value - self.Value);
    }

    private Candidate CandidateFor(ReplicaId replica)
    {
        foreach (var known in _candidates)
        {
            if (known.Replica == replica) return known;
        }

        _candidates.Add(new Candidate(replica));
        return _candidates[^1];
    }

    /// <summary>The best replica of the majority supplies the record.</summary>
    private void Assign(int index)
    {
        for (var rank = 0; rank < _majority.Count; rank++)
        {
            var part = rank == 0 ? _majority[rank].WithRecords : _majority[rank].WithoutRecords;
            if (part.IsEmpty) AddPart(part);
            part.Indexes.Add(index);
        }
    }

    private void AddPart(VectorPart part)
    {
        _parts.Add(part);
        if (part.Replica == self) _localParts.Add(part);
        else _remoteParts.Add(part);
    }

    /// <summary>Orders the queries as <see cref="VectorReadOperation"/> describes.</summary>
    private void OrderRounds(ReadKeys request)
    {
        var needsOneInstant = request.IsSnapshot && request.Keys.Count > 1;
        var pivot = needsOneInstant && _remoteParts is [var only] ? only : null;
        CreateQueries(request, pivot);
        if (!needsOneInstant) _rounds.Add(_parts);
        else if (pivot is null) _rounds.AddRange(_parts, _parts);
        else _rounds.AddRange(_localParts, _remoteParts, _localParts);
    }

    /// <summary>The parts that have every key share one array of them.</summary>
    private void CreateQueries(ReadKeys request, VectorPart? pivot)
    {
        ImmutableArray<ReadOnlyMemory<byte>>? allKeys = null;
        foreach (var part in _parts)
        {
            var hasAllKeys = part.Indexes.Count == request.Keys.Count;
            if (hasAllKeys) allKeys ??= part.KeysIn(request);
            var keys = hasAllKeys ? allKeys!.Value : part.KeysIn(request);
            part.Query = new RegisterVectorQuery(keys) { WantsRecords = part.SuppliesRecords, IsAtomic = part == pivot };
        }
    }

    private sealed class Candidate(ReplicaId replica)
    {
        public ReplicaId Replica => replica;

        /// <summary>Null until the current plan has considered the replica.</summary>
        public ReplicaHealth? Health { get; set; }

        public VectorPart WithRecords => field ??= new(replica, suppliesRecords: true);

        public VectorPart WithoutRecords => field ??= new(replica, suppliesRecords: false);

        public bool IsUsed => !WithRecords.IsEmpty || !WithoutRecords.IsEmpty;
    }
}
