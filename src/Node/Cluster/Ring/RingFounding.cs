using System.Collections.Immutable;
using System.Security.Cryptography;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Creates the first ring from the nodes that are present.</summary>
internal static class RingFounding
{
    /// <summary>Creates a ring of epoch 1 with a new cluster ID.</summary>
    /// <param name="cards">The nodes, in any order, with distinct names and replica IDs.</param>
    /// <param name="settings">Q, N, W and R. Throws <see cref="ArgumentException"/> if <see cref="Validate"/> returns an error.</param>
    public static RingDocument Found(IEnumerable<MemberCard> cards, ClusterSettings settings)
    {
        var members = MembersOf(cards);
        var replicas = ReplicasOf(members, settings);
        var allReplicas = replicas.Sum(dataCenter => dataCenter.Replicas);
        var partitions = settings.GrowsPartitions
            ? PartitionGrowth.CountFor(settings.Partitions, members.Length, allReplicas)
            : settings.Partitions;
        var ring = new RingDocument
        {
            ClusterId = Guid.NewGuid(),
            Epoch = 1,
            Members = members,
            Partitions = [.. ClaimPlanner.Claim(members, partitions, replicas).Select(owners => new Partition(owners, 1))],
            PartitionSizing = settings.GrowsPartitions ? PartitionSizing.Automatic : PartitionSizing.Pinned,
            Replicas = allReplicas,
            // A single-data-center ring has no data center list.
            DataCenters = replicas.Length > 1 ? replicas : [],
            WriteQuorum = settings.WriteQuorum,
            ReadQuorum = settings.ReadQuorum,
            ContextKey = [.. RandomNumberGenerator.GetBytes(32)],
            ConflictRules = settings.ConflictRules,
        };
        if (settings.StartsEnforced) ring = ring with { Access = AccessPolicy.Empty with { Mode = AccessMode.Enforced } };
        return RuleChange.Marked(ring);
    }

    /// <summary>Why these nodes cannot hold the configured replicas; null if they can.</summary>
    public static PlacementError? Validate(IEnumerable<MemberCard> cards, ClusterSettings settings)
    {
        var members = MembersOf(cards);
        var replicas = ReplicasOf(members, settings);
        return PlacementError.Of(members, replicas)
            ?? RingTooLarge.Of(settings.Partitions, replicas.Sum(dataCenter => dataCenter.Replicas));
    }

    /// <summary>Warnings for the operator about the placement of these nodes.</summary>
    public static IEnumerable<PlacementError> WarningsOf(RingDocument ring, ClusterSettings settings) =>
        PlacementError.WarningsOf(ring.Members, ReplicasOf(ring.Members, settings));

    private static ImmutableArray<DataCenterReplicas> ReplicasOf(ImmutableArray<RingMember> members, ClusterSettings settings) =>
        ClaimPlanner.ReplicasOf(members, settings.Replicas, settings.ReplicasByDataCenter);

    private static ImmutableArray<RingMember> MembersOf(IEnumerable<MemberCard> cards) =>
    [
        .. cards.OrderBy(card => card.Name, StringComparer.Ordinal).Select(card => new RingMember(
            card.Name, new ReplicaId(card.Replica), card.Host, card.Port, card.DataCenter, card.Rack, card.Weight,
            RingMemberState.Member)),
    ];
}
