using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides whether the owners that have responded to a listing, scan or query have every acknowledged write.</summary>
/// <remarks>
/// <para>A read quorum need not overlap a sloppy write, which can be on one owner or on none until its hints are delivered. Such a write is
/// possible if a responding owner awaits hints from a fallback node. It is also possible if the nodes that they have not heard from
/// would cost some partition its quorum, as on one side of a network partition.</para>
/// <para>In both cases, the responses must include a current owner: one that has heard from its whole data center and awaits no hints.
/// Otherwise the quorum suffices, so a node that is down does not by itself fail a listing.</para>
/// </remarks>
/// <param name="ring">The ring of the listing.</param>
/// <param name="quorums">Returns the quorums of the listing's level. Called only if some partition has no current owner.</param>
internal sealed class HintCoverage(Ring ring, Func<IndexQuorums> quorums)
{
    /// <summary>The responding nodes that may lack writes.</summary>
    private readonly Dictionary<ReplicaId, HintStatus> _statuses = [];

    /// <summary>The last set of silent nodes that left every quorum intact. It is usually the same for all partitions.</summary>
    private HashSet<ReplicaId> _tolerated = [];

    public static NotEnoughReplicas Failure { get; } = new(1, 0)
    {
        Cause = "The reachable replicas of a partition may lack writes that other nodes have accepted in their place.",
    };

    /// <summary>True if every responding node is current in all partitions.</summary>
    public bool AreAllCurrent => _statuses.Count == 0;

    /// <summary>False if the prefix has only strong keys, whose writes always reach a majority of the owners.</summary>
    public static bool IsNeededFor(Ring ring, ReadOnlyMemory<byte> prefix) =>
        CandidateOperation.LevelOf(ring, prefix) != Consistency.Quorum;

    public void Add(ReplicaId node, HintStatus? status)
    {
        if (status is not null) _statuses[node] = status;
    }

    public bool IsCurrent(ReplicaId owner, int partition) => !_statuses.TryGetValue(owner, out var status)
        || (status.Unheard.IsEmpty && !CatchUp.Holds(status.Awaited, ring.RangeOf(partition)));

    /// <param name="partition">The partition.</param>
    /// <param name="responding">Its owners that have responded, which form a read quorum.</param>
    public bool IsCovered(int partition, IEnumerable<ReplicaId> responding) =>
        AreAllCurrent || responding.GroupBy(owner => ring.DataCenterOf(owner)).All(local => IsCoveredIn(local.Key, partition, [.. local]));

    private bool IsCoveredIn(string dataCenter, int partition, List<ReplicaId> responding)
    {
        if (responding.Exists(owner => IsCurrent(owner, partition))) return true;
        var statuses = responding.ConvertAll(owner => _statuses[owner]);
        if (statuses.Exists(status => CatchUp.Holds(status.AwaitedFromFallbacks, ring.RangeOf(partition)))) return false;

        var silent = statuses.SelectMany(status => status.Unheard).ToHashSet();
        silent.UnionWith(ring.OwnersIn(partition, dataCenter).Select(owner => owner.ReplicaId));
        silent.ExceptWith(responding);
        if (silent.IsSubsetOf(_tolerated)) return true;
        if (!quorums().CanBeMetWithout(silent)) return false;
        _tolerated = silent;
        return true;
    }
}
