using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Computes key availability from the members that this node can currently reach.</summary>
internal static class RingHealth
{
    /// <summary>
    /// The worst-case number of additional node failures that leaves every key readable and writable at the default quorums in this node's
    /// data center; 0 without a ring.
    /// </summary>
    public static int FailuresSurvivable(NodeContext node, PeerTable peers)
    {
        if (node.Ring is not { } ring) return 0;
        var reachable = Reachable(peers, ring);
        return Math.Max(0, ring.OwnerLists.Min(list =>
        {
            var owners = Near(node, ring, list);
            return Count(reachable, owners) - ring.Quorums.MostOf(owners.Length);
        }));
    }

    /// <summary>How many partitions have too few reachable owners for a write with the default quorum; 0 without a ring.</summary>
    public static int PartitionsWithoutWriteQuorum(NodeContext node, PeerTable peers)
    {
        if (node.Ring is not { } ring) return 0;
        var reachable = Reachable(peers, ring);
        return ring.OwnerLists.Where(list =>
        {
            var owners = Near(node, ring, list);
            return Count(reachable, owners) < ring.Quorums.Of(ring.Document.WriteQuorum, owners.Length);
        }).Sum(list => list.Partitions);
    }

    /// <summary>How many partitions lack a reachable majority, which makes their strong keys unavailable; 0 if no key is strong.</summary>
    public static int PartitionsWithoutMajority(NodeContext node, PeerTable peers)
    {
        if (node.Ring is not { Conflicts.HasStrong: true } ring) return 0;
        var reachable = Reachable(peers, ring);
        return Enumerable.Range(0, ring.Document.Partitions.Length)
            .Count(partition => ring.MajorityOf(partition).Unreachable(reachable.Contains) is not null);
    }

    /// <summary>False if this node cannot read or write any key at the default quorums. Clients should then use another node.</summary>
    public static bool CanServe(NodeContext node, PeerTable peers)
    {
        if (node.Ring is not { } ring) return false;
        var reachable = Reachable(peers, ring);
        return ring.OwnerLists.Any(list =>
        {
            var owners = Near(node, ring, list);
            var writeQuorum = ring.Quorums.Of(ring.Document.WriteQuorum, owners.Length);
            var readQuorum = ring.Quorums.Of(ring.Document.ReadQuorum, owners.Length);
            return Count(reachable, owners) >= Math.Min(writeQuorum, readQuorum);
        });
    }

    /// <summary>The owners in this node's data center, or all owners if it has none.</summary>
    private static ImmutableArray<RingMember> Near(NodeContext node, Ring ring, OwnerList list) =>
        ring.In(list.Owners, ring.DataCenterOf(node.Self)) is { IsEmpty: false } here ? here : list.Owners;

    /// <summary>Checks each member only once, because a large ring has tens of thousands of owner lists.</summary>
    private static HashSet<ReplicaId> Reachable(PeerTable peers, Ring ring) =>
        [.. ring.Members.Select(member => member.ReplicaId).Where(peers.IsReachable)];

    private static int Count(HashSet<ReplicaId> reachable, ImmutableArray<RingMember> owners)
    {
        var count = 0;
        foreach (var owner in owners) count += reachable.Contains(owner.ReplicaId) ? 1 : 0;
        return count;
    }
}
