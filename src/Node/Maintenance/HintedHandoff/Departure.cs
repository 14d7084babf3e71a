using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides how a leaving member gets rid of the records that it holds for members that are down. Pure.</summary>
/// <remarks>
/// It gives the records to <em>delegates</em>: the partition's reachable owners in its data center. One of them then stores a range hint
/// (<see cref="DelegatingExchange"/>). The delegates must form a write quorum, because the leaving member may hold one of a write's W
/// copies.
/// </remarks>
internal static class Departure
{
    /// <summary>True if this node is about to leave, and a member that is down keeps it from replaying a target's hints.</summary>
    public static bool MustDelegate(Ring ring, ReplicaId self, ReplicaId target, HintIndex hints, Func<ReplicaId, bool> isReachable)
    {
        if (ring.LeaveStageOf(self) != LeaveStage.OwnsNothing) return false;
        return hints.PartitionsOf(target, ring.Document.Partitions.Length)
            .SelectMany(partition => HintRecipients.Of(ring, partition, target, self))
            .Append(target)
            .Any(node => ring.MemberOf(node) is not null && !isReachable(node));
    }

    /// <summary>The owners that get a partition's records in place of one that is down; empty if too few are reachable.</summary>
    public static ImmutableArray<ReplicaId> DelegatesOf(Ring ring, int partition, ReplicaId self, Func<ReplicaId, bool> isReachable)
    {
        var dataCenter = ring.DataCenterOf(self);
        var requirements = new[] { Consistency.Default, Consistency.LocalQuorum }
            .Select(level => ring.RequirementOf(partition, level, ring.Document.WriteQuorum, dataCenter, isWrite: true))
            .ToList();
        if (requirements.Exists(requirement => requirement.Unreachable(IsUsable) is not null)) return [];
        return [.. requirements[0].Groups.SelectMany(group => group.Owners).Distinct().Where(IsUsable)];

        bool IsUsable(ReplicaId owner) => ring.MemberOf(owner) is not null && isReachable(owner);
    }
}
