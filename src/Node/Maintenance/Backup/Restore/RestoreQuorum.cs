using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides whether a restore can do without the members that are down. Pure.</summary>
/// <remarks>
/// The remaining owners must have seen every write that the owners have acknowledged, so that the restore can supersede or spare it. They
/// must also form a write quorum in each data center, so that a restored key is as durable and as visible as any other write.
/// </remarks>
internal static class RestoreQuorum
{
    /// <summary>Explains why a restore cannot begin without the members that are down; null if it can.</summary>
    /// <param name="ring">The current ring.</param>
    /// <param name="next">The ring with which the restore would begin.</param>
    /// <param name="isReachable">Whether a member is up.</param>
    /// <param name="hasSecondCopies">Whether a member last reported <see cref="NodeFeature.SecondCopies"/>.</param>
    public static string? WhyCannotBegin(
        Ring ring, RingDocument next, Func<ReplicaId, bool> isReachable, Func<ReplicaId, bool> hasSecondCopies)
    {
        var down = ring.Members.Where(member => !isReachable(member.ReplicaId)).ToList();
        if (down.Count == 0) return null;
        if (RuleChange.PendingPrefixes(next).Any())
            return $"Keys must become strong for this restore, which needs every node, but these are down: {NamesOf(down)}.";
        return Enumerable.Range(0, ring.Document.Partitions.Length)
            .Select(partition => WhyCannotWrite(ring, partition, isReachable, hasSecondCopies))
            .FirstOrDefault(reason => reason is not null);
    }

    /// <summary>Explains why a partition cannot be restored without its owners that are down; null if it can.</summary>
    public static string? WhyCannotWrite(Ring ring, int partition, Func<ReplicaId, bool> isReachable, Func<ReplicaId, bool> hasSecondCopies)
    {
        var owners = ring.MembersAt([.. ring.PartitionAt(partition).Holders]);
        var down = owners.Where(owner => owner.IsPresent && !isReachable(owner.ReplicaId)).ToList();
        if (down.Count == 0) return null;

        var absent = down.Concat(owners.Where(owner => !owner.IsPresent)).ToDictionary(owner => owner.ReplicaId, _ => "down");
        var hasAllWrites = ExportQuorum.WhyIncomplete(ring, partition, absent, hasSecondCopies) is null;
        var hasWriteQuorums = owners.Select(ring.DataCenterOf).Distinct().Except(ring.Tiebreakers).All(HasWriteQuorum);
        return hasAllWrites && hasWriteQuorums
            ? null
            : $"Too many owners of partition {partition} are down to restore its keys safely: {NamesOf(down)}.";

        bool HasWriteQuorum(string dataCenter) => ring
            .RequirementOf(partition, Consistency.Default, ring.Document.WriteQuorum, dataCenter, isWrite: true)
            .Unreachable(owner => !absent.ContainsKey(owner)) is null;
    }

    private static string NamesOf(List<RingMember> members) => string.Join(", ", members.Select(member => member.Name));
}
