using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Computes key availability from the members that this node can currently reach.</summary>
internal static class RingHealth
{
    /// <summary>
    /// The worst-case number of additional node failures that leaves every key readable and writable at the default quorums in this node's
    /// data center, and every available strong key with a majority; 0 without a ring. A tiebreaker reports on the other data centers.
    /// </summary>
    public static int FailuresSurvivable(NodeParts node) => node.Context.Ring is { } ring
        ? FailuresSurvivable(ring, ring.DataCenterOf(node.Context.Self), Readable(node, ring), Writable(node, ring))
        : 0;

    /// <inheritdoc cref="FailuresSurvivable(NodeParts)"/>
    public static int FailuresSurvivable(Ring ring, string dataCenter, HashSet<ReplicaId> readable, HashSet<ReplicaId> writable)
    {
        var served = ServedBy(ring, dataCenter);
        return Math.Max(0, ring.OwnerLists.Min(
            list => Math.Min(served.Min(name => BeyondQuorums(Near(ring, list.Owners, name))), BeyondMajority(list.Owners))));

        int BeyondQuorums(ImmutableArray<RingMember> owners) => Math.Min(
            Count(readable, owners) - ring.Quorums.Of(ring.Document.ReadQuorum, owners.Length),
            Count(writable, owners) - ring.Quorums.Of(ring.Document.WriteQuorum, owners.Length));

        int BeyondMajority(ImmutableArray<RingMember> owners)
        {
            var spare = Count(writable, owners) - (owners.Length / 2 + 1);
            return ring.Conflicts.HasStrong && spare >= 0 ? spare : int.MaxValue;
        }
    }

    /// <summary>How many partitions have too few writable owners for the default quorum; 0 without a ring.</summary>
    public static int PartitionsWithoutWriteQuorum(NodeParts node)
    {
        if (node.Context.Ring is not { } ring) return 0;
        var writable = Writable(node, ring);
        return ring.OwnerLists.Where(list =>
        {
            var owners = Near(node.Context, ring, list);
            return Count(writable, owners) < ring.Quorums.Of(ring.Document.WriteQuorum, owners.Length);
        }).Sum(list => list.Partitions);
    }

    /// <summary>How many partitions lack a writable majority, which makes their strong keys unavailable; 0 if no key is strong.</summary>
    public static int PartitionsWithoutMajority(NodeParts node)
    {
        if (node.Context.Ring is not { Conflicts.HasStrong: true } ring) return 0;
        var writable = Writable(node, ring);
        return Enumerable.Range(0, ring.Document.Partitions.Length)
            .Count(partition => ring.MajorityOf(partition).Unreachable(writable.Contains) is not null);
    }

    /// <summary>False if this node cannot read or write any key at the default quorums. Clients should then use another node.</summary>
    public static bool CanServe(NodeContext node, PeerTable peers)
    {
        if (node.Ring is not { } ring) return false;
        var reachable = Members(ring, peers.IsReachable);
        return ring.OwnerLists.Any(list =>
        {
            var owners = Near(node, ring, list);
            var writeQuorum = ring.Quorums.Of(ring.Document.WriteQuorum, owners.Length);
            var readQuorum = ring.Quorums.Of(ring.Document.ReadQuorum, owners.Length);
            return Count(reachable, owners) >= Math.Min(writeQuorum, readQuorum);
        });
    }

    /// <summary>The data centers on which a node reports: its own, or the larger ones if it is in a tiebreaker.</summary>
    public static ImmutableArray<string> ServedBy(Ring ring, string dataCenter) =>
        ring.Tiebreakers.Contains(dataCenter) ? ring.DataCenters.RemoveRange(ring.Tiebreakers) : [dataCenter];

    /// <summary>The owners in a data center, or all owners if it has none.</summary>
    public static ImmutableArray<RingMember> Near(Ring ring, ImmutableArray<RingMember> owners, string dataCenter) =>
        ring.In(owners, dataCenter) is { IsEmpty: false } here ? here : owners;

    public static HashSet<ReplicaId> Readable(NodeParts node, Ring ring) => Members(ring, node.Peers.IsReadable);

    public static HashSet<ReplicaId> Writable(NodeParts node, Ring ring) => Members(ring, node.Reports.IsWritable);

    public static int Count(HashSet<ReplicaId> reachable, ImmutableArray<RingMember> owners)
    {
        var count = 0;
        foreach (var owner in owners) count += reachable.Contains(owner.ReplicaId) ? 1 : 0;
        return count;
    }

    private static ImmutableArray<RingMember> Near(NodeContext node, Ring ring, OwnerList list) =>
        Near(ring, list.Owners, ring.DataCenterOf(node.Self));

    /// <summary>Checks each member only once, because a large ring has tens of thousands of owner lists.</summary>
    private static HashSet<ReplicaId> Members(Ring ring, Func<ReplicaId, bool> predicate) =>
        [.. ring.Members.Select(member => member.ReplicaId).Where(predicate)];
}
