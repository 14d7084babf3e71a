using System.Runtime.InteropServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The keys that one replica is asked for, and its responses.</summary>
/// <param name="replica">The replica.</param>
/// <param name="suppliesRecords">True if the keys' records come from this replica.</param>
/// <param name="capacity">The expected number of keys.</param>
internal sealed class VectorPart(ReplicaId replica, bool suppliesRecords, int capacity)
{
    public ReplicaId Replica => replica;

    public bool SuppliesRecords => suppliesRecords;

    /// <summary>The position of each of its keys in the request.</summary>
    public List<int> Indexes { get; } = new(capacity);

    public RegisterVectorQuery? Query { get; set; }

    public RegisterVector? FirstLook { get; set; }

    /// <summary>Null if the replica is asked only once.</summary>
    public RegisterVector? SecondLook { get; set; }
}

/// <summary>Chooses a majority for each key of a <see cref="ReadKeys"/> from few replicas, and orders their queries. Pure.</summary>
internal sealed class VectorPlan
{
    private readonly List<VectorPart> _parts = new(2);
    private readonly List<Candidate> _candidates = new(4);
    private readonly List<Candidate> _majority = new(4);
    private readonly ReadKeys _request;
    private readonly ReplicaId _self;
    private readonly Func<ReplicaId, ReplicaHealth> _healthOf;

    /// <param name="request">The keys.</param>
    /// <param name="ring">The ring.</param>
    /// <param name="self">This node's replica.</param>
    /// <param name="healthOf">Rates a replica. It is called once for each.</param>
    public VectorPlan(ReadKeys request, Ring ring, ReplicaId self, Func<ReplicaId, ReplicaHealth> healthOf)
    {
        _request = request;
        _self = self;
        _healthOf = healthOf;
        for (var index = 0; index < request.Keys.Count; index++)
        {
            var key = request.Keys[index].Span;
            if (ring.Conflicts.IsStrong(key) && TryChooseMajority(ring.MajorityOf(ring.PartitionOf(Token.Of(key))))) Assign(index);
        }

        Rounds = OrderRounds();
    }

    /// <summary>An ordinary key, or one without a reachable majority, is in no part.</summary>
    public IReadOnlyList<VectorPart> Parts => _parts;

    /// <summary>The parts to ask, round by round. A round begins when all responses to the previous one have arrived.</summary>
    public IReadOnlyList<VectorPart>[] Rounds { get; }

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
            if (candidate.Health == ReplicaHealth.Unreachable || _majority.Contains(candidate)) continue;
            if (best is null || IsBetter(candidate, best)) best = candidate;
        }

        return best;
    }

    private bool IsBetter(Candidate one, Candidate other)
    {
        if (one.Health != other.Health) return one.Health < other.Health;
        if (one.Replica == _self || other.Replica == _self) return one.Replica == _self;
        if (one.IsUsed != other.IsUsed) return one.IsUsed;
        // Each node prefers its successors. Its vectors then share frames, and the nodes together use all peers evenly.
        return unchecked(one.Replica.Value - _self.Value) < unchecked(other.Replica.Value - _self.Value);
    }

    private Candidate CandidateFor(ReplicaId replica)
    {
        foreach (var known in _candidates)
        {
            if (known.Replica == replica) return known;
        }

        _candidates.Add(new Candidate(replica, _healthOf(replica)));
        return _candidates[^1];
    }

    /// <summary>The best replica of the majority supplies the record.</summary>
    private void Assign(int index)
    {
        for (var rank = 0; rank < _majority.Count; rank++)
        {
            var candidate = _majority[rank];
            var part = rank == 0
                ? candidate.WithRecords ??= AddPart(candidate.Replica, suppliesRecords: true)
                : candidate.WithoutRecords ??= AddPart(candidate.Replica, suppliesRecords: false);
            part.Indexes.Add(index);
        }
    }

    private VectorPart AddPart(ReplicaId replica, bool suppliesRecords)
    {
        // Only the first parts are likely to have every key.
        _parts.Add(new VectorPart(replica, suppliesRecords, capacity: _parts.Count < 2 ? _request.Keys.Count : 0));
        return _parts[^1];
    }

    /// <summary>Orders the queries as <see cref="VectorReadOperation"/> describes.</summary>
    private IReadOnlyList<VectorPart>[] OrderRounds()
    {
        var needsOneInstant = _request.IsSnapshot && _request.Keys.Count > 1;
        var pivot = needsOneInstant ? FindPivot() : null;
        foreach (var part in _parts) part.Query = QueryFor(part, isAtomic: part == pivot);
        if (!needsOneInstant) return [_parts];
        if (pivot is null) return [_parts, _parts];
        var local = _parts.FindAll(part => part != pivot);
        return [local, [pivot], local];
    }

    /// <summary>The only part that needs the network, if there is exactly one.</summary>
    private VectorPart? FindPivot() => _parts.FindAll(part => part.Replica != _self) is [var only] ? only : null;

    private RegisterVectorQuery QueryFor(VectorPart part, bool isAtomic)
    {
        var keys = new ReadOnlyMemory<byte>[part.Indexes.Count];
        for (var position = 0; position < keys.Length; position++) keys[position] = _request.Keys[part.Indexes[position]];
        return new RegisterVectorQuery(ImmutableCollectionsMarshal.AsImmutableArray(keys))
        {
            WantsRecords = part.SuppliesRecords,
            IsAtomic = isAtomic,
        };
    }

    private sealed class Candidate(ReplicaId replica, ReplicaHealth health)
    {
        public ReplicaId Replica => replica;

        public ReplicaHealth Health => health;

        public VectorPart? WithRecords { get; set; }

        public VectorPart? WithoutRecords { get; set; }

        public bool IsUsed => (WithRecords ?? WithoutRecords) is not null;
    }
}

/// <summary>How suitable a replica is for a read, from best to worst.</summary>
internal enum ReplicaHealth
{
    Responsive,

    /// <summary>It may have missed writes, or has recently been slow.</summary>
    Doubtful,

    /// <summary>It has rejected or delayed this read.</summary>
    Failed,
    Unreachable,
}
