using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The part of a <see cref="ReadTally"/> that concerns fallback nodes. It exists only once the owners are not enough.</summary>
/// <param name="nodes">The fallback nodes in order of preference, with the data center in which each counts.</param>
internal sealed class FallbackReads(IEnumerable<(ReplicaId Node, string DataCenter)> nodes)
{
    private readonly List<(ReplicaId Node, string DataCenter)> _untried = [.. nodes];
    private readonly List<(ReplicaId Node, string DataCenter)> _pending = [];
    private readonly List<(ReplicaId Node, string DataCenter)> _counted = [];

    public IReadOnlyList<(ReplicaId Node, string DataCenter)> Untried => _untried;

    public bool HasPending => _pending.Count > 0;

    public int PendingCount => _pending.Count;

    /// <summary>The nodes that have responded, with or without a record.</summary>
    public List<ReplicaId> Responded { get; } = [];

    /// <summary>The nodes whose record is part of the response.</summary>
    public IEnumerable<ReplicaId> Counted => _counted.Select(fallback => fallback.Node);

    /// <summary>True if a node that is not counted may hold a record.</summary>
    public bool MayHoldMore { get; private set; }

    public int CountedIn(QuorumGroup group) => _counted.Count(fallback => group.TakesFallbackOf(fallback.DataCenter));

    public int PendingIn(QuorumGroup group) => _pending.Count(fallback => group.TakesFallbackOf(fallback.DataCenter));

    public void Sent(ReplicaId node) => _pending.Add(Remove(_untried, node)!.Value);

    /// <summary>Ends the request to a node. Returns false if there is none.</summary>
    /// <param name="node">The node.</param>
    /// <param name="mayHaveRecord">False if the node responded that it has no record.</param>
    /// <param name="isCounted">True if its record is part of the response.</param>
    public bool End(ReplicaId node, bool mayHaveRecord, bool isCounted)
    {
        if (Remove(_pending, node) is not { } fallback) return false;
        if (isCounted) _counted.Add(fallback);
        else MayHoldMore |= mayHaveRecord;
        return true;
    }

    private static (ReplicaId, string)? Remove(List<(ReplicaId Node, string DataCenter)> fallbacks, ReplicaId node)
    {
        if (fallbacks.FindIndex(fallback => fallback.Node == node) is not (var index and >= 0)) return null;
        var removed = fallbacks[index];
        fallbacks.RemoveAt(index);
        return removed;
    }
}
