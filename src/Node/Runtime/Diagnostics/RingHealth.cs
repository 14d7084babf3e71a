using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Which keys can be read and written while some members are away, judged by the members that one node reaches now.</summary>
internal static class RingHealth
{
    /// <summary>
    /// How many more nodes may fail, whichever they are, before some key cannot be read or written with the default quorums in this node's
    /// data centre; 0 without a ring.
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

    /// <summary>How many partitions lack a majority of reachable owners, so that their strong keys are refused; 0 while no key is strong.</summary>
    public static int PartitionsWithoutMajority(NodeContext node, PeerTable peers)
    {
        if (node.Ring is not { Conflicts.HasStrong: true } ring) return 0;
        var reachable = Reachable(peers, ring);
        return Enumerable.Range(0, ring.Document.Partitions.Length)
            .Count(partition => ring.MajorityOf(partition).Unreachable(reachable.Contains) is not null);
    }

    /// <summary>False if this node can neither read nor write any key with the default quorums. Clients should then use another node.</summary>
    public static bool CanAnswer(NodeContext node, PeerTable peers)
    {
        if (node.Ring is not { } ring) return false;
        var reachable = Reachable(peers, ring);
        return ring.OwnerLists.Any(list =>
        {
            var owners = Near(node, ring, list);
            var least = Math.Min(ring.Quorums.Of(ring.Document.WriteQuorum, owners.Length), ring.Quorums.Of(ring.Document.ReadQuorum, owners.Length));
            return Count(reachable, owners) >= least;
        });
    }

    /// <summary>The owners in this node's data centre; all owners while none is there.</summary>
    private static ImmutableArray<RingMember> Near(NodeContext node, Ring ring, OwnerList list) =>
        ring.In(list.Owners, ring.DataCenterOf(node.Self)) is { IsEmpty: false } here ? here : list.Owners;

    /// <summary>Each member is looked up once: a large ring has tens of thousands of lists of owners.</summary>
    private static HashSet<ReplicaId> Reachable(PeerTable peers, Ring ring) =>
        [.. ring.Members.Select(member => member.ReplicaId).Where(peers.IsReachable)];

    private static int Count(HashSet<ReplicaId> reachable, ImmutableArray<RingMember> owners)
    {
        var count = 0;
        foreach (var owner in owners) count += reachable.Contains(owner.ReplicaId) ? 1 : 0;
        return count;
    }
}
