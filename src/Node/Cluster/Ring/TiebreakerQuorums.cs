using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Adjusts write quorums for a ring with a tiebreaker (<see cref="RingCopies.IsTiebreaker"/>). Pure.</summary>
/// <remarks>
/// A tiebreaker has one replica, so its local quorum is one disk. A write that it coordinates therefore also needs a <em>second copy</em>
/// in a larger data center. Backups rely on that while the tiebreaker is down (<see cref="ExportQuorum"/>). A client can opt out with
/// w=1, and so can a cluster whose default W is 1.
/// </remarks>
internal static class TiebreakerQuorums
{
    public const string NoSecondCopy =
        "A write at a tiebreaker needs a second copy in another data center, and none is reachable. With w=1, one copy is enough.";

    /// <summary>True if a data center's default writes to a partition need a second copy.</summary>
    public static bool NeedsSecondCopy(RingDocument ring, Partition partition, string dataCenter) =>
        ring.WriteQuorum > 1 && RingCopies.IsTiebreaker(ring, dataCenter)
        && partition.Holders.Any(holder => CanHoldSecondCopy(ring, ring.Members[holder]));

    public static bool CanHoldSecondCopy(RingDocument ring, RingMember member) =>
        member.IsPresent && !RingCopies.IsTiebreaker(ring, member.DataCenter);

    /// <summary>Adds the second copy to a write's requirement. Returns the same object if the write needs none.</summary>
    /// <param name="requirement">What the write's consistency level requires.</param>
    /// <param name="ring">The ring.</param>
    /// <param name="partition">The partition.</param>
    /// <param name="dataCenter">The coordinator's data center.</param>
    public static QuorumRequirement WithSecondCopy(QuorumRequirement requirement, Ring ring, int partition, string dataCenter)
    {
        var isLocalQuorum = requirement.Level == Consistency.Default || requirement.Level == Consistency.LocalQuorum;
        if (!isLocalQuorum || !ring.Tiebreakers.Contains(dataCenter)) return requirement;
        var entry = ring.PartitionAt(partition);
        if (!NeedsSecondCopy(ring.Document, entry, dataCenter)) return requirement;
        return new QuorumRequirement(
            requirement.Level, [.. requirement.Groups, .. OneCopyAmong(ring, entry.Owners), .. OneCopyAmong(ring, entry.Next)]);
    }

    /// <summary>Removes the groups of the tiebreakers that cannot be reached.</summary>
    public static QuorumRequirement WithoutUnreachable(QuorumRequirement requirement, Ring ring, Func<ReplicaId, bool> isReachable)
    {
        var groups = requirement.Groups.RemoveAll(group => ring.Tiebreakers.Contains(group.DataCenter) && group.Count(isReachable) == 0);
        return groups.IsEmpty ? requirement : new QuorumRequirement(requirement.Level, groups);
    }

    private static ImmutableArray<QuorumGroup> OneCopyAmong(Ring ring, ImmutableArray<int> owners)
    {
        var outside = ring.MembersAt(owners).RemoveAll(owner => !CanHoldSecondCopy(ring.Document, owner));
        return outside.IsEmpty ? [] : [new QuorumGroup("", [.. outside.Select(owner => owner.ReplicaId)], Required: 1)];
    }
}
