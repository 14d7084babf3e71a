using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides whether the readable nodes hold every acknowledged write of a partition. Pure.</summary>
/// <remarks>
/// A write is acknowledged by W distinct nodes, for the owners in its coordinator's data center. With a sloppy quorum these can be any
/// members there, even of one rack, and as a last resort fallback nodes elsewhere. Each fallback node later passes its copy to a different
/// owner. A copy is therefore readable if fewer than W of those nodes are not. Strong keys are never held by fallback nodes, and need a
/// majority of the owners instead.
/// <para>A tiebreaker's writes have a second copy on any one member of a larger data center (<see cref="TiebreakerQuorums"/>). The
/// tiebreaker may therefore be unreadable while all of those members are readable.</para>
/// </remarks>
internal static class ExportQuorum
{
    public static bool HasStrongKeys(Ring ring) => ring.Conflicts.HasStrong || ring.Document.Features.Contains(NodeFeature.StrongKeys);

    /// <summary>Explains why acknowledged writes could be missing; null if none can be.</summary>
    /// <param name="ring">The ring.</param>
    /// <param name="partition">The partition.</param>
    /// <param name="unreadable">The members that may have rows of the partition but were not read, each with the reason.</param>
    /// <param name="hasSecondCopies">Whether a member last reported <see cref="NodeFeature.SecondCopies"/>.</param>
    /// <param name="local">Limits the check to the writes that one data center has acknowledged; null for all.</param>
    public static string? WhyIncomplete(
        Ring ring, int partition, IReadOnlyDictionary<ReplicaId, string> unreadable, Func<ReplicaId, bool> hasSecondCopies,
        LocalExport? local = null) =>
        WhyLacksWrites(ring, partition, unreadable, hasSecondCopies, local)
        ?? (local is { ReadsLocalOwnersOnly: true } ? null : WhyLacksMajority(ring, partition, unreadable));

    /// <summary>The part of <see cref="WhyIncomplete"/> that concerns ordinary keys.</summary>
    public static string? WhyLacksWrites(
        Ring ring, int partition, IReadOnlyDictionary<ReplicaId, string> unreadable, Func<ReplicaId, bool> hasSecondCopies,
        LocalExport? local = null)
    {
        var entry = ring.PartitionAt(partition);
        var missing = MembersIn(ring, unreadable);
        var fallbacks = local is null ? missing.Except(ring.MembersAt([.. entry.Holders])).ToList() : [];
        foreach (var dataCenter in missing.GroupBy(ring.DataCenterOf).Where(group => local is null || group.Key == local.DataCenter))
        {
            var owners = Math.Min(OwnersIn(entry.Owners, dataCenter.Key), OwnersIn(entry.Target, dataCenter.Key));
            // A data center that is being added or removed has no quorum of its own.
            if (owners == 0) continue;
            if (HaveCopiesElsewhere(ring, entry, missing) && dataCenter.All(member => hasSecondCopies(member.ReplicaId))) continue;
            var copies = ring.Quorums.Of(ring.Document.WriteQuorum, owners);
            var holders = dataCenter.Union(fallbacks).ToList();
            if (holders.Count >= copies)
            {
                return $"Writes are acknowledged by {copies} {(copies == 1 ? "node" : "nodes")}, so some may exist only on nodes that "
                    + $"cannot be read: {Describe(holders, unreadable)}.";
            }
        }

        return LacksOwners(ring, partition, unreadable)
            ? $"No owner of partition {partition} can be read: {Describe(ring.MembersAt(entry.Readers), unreadable)}."
            : null;

        int OwnersIn(IEnumerable<int> members, string dataCenter) =>
            members.Count(index => ring.DataCenterOf(ring.Document.Members[index]) == dataCenter);
    }

    /// <summary>The part of <see cref="WhyIncomplete"/> that concerns strong keys.</summary>
    public static string? WhyLacksMajority(Ring ring, int partition, IReadOnlyDictionary<ReplicaId, string> unreadable) =>
        HasStrongKeys(ring) && ring.MajorityOf(partition).Unreachable(owner => !unreadable.ContainsKey(owner)) is not null
            ? $"The strong keys of partition {partition} need a majority of its owners, but these nodes cannot be read: "
                + $"{Describe(MembersIn(ring, unreadable), unreadable)}."
            : null;

    public static bool LacksOwners(Ring ring, int partition, IReadOnlyDictionary<ReplicaId, string> unreadable) =>
        ring.MembersAt(ring.PartitionAt(partition).Readers).All(owner => unreadable.ContainsKey(owner.ReplicaId));

    public static List<RingMember> MembersIn(Ring ring, IReadOnlyDictionary<ReplicaId, string> unreadable) =>
        [.. ring.Document.Members.Where(member => unreadable.ContainsKey(member.ReplicaId))];

    private static string Describe(IEnumerable<RingMember> members, IReadOnlyDictionary<ReplicaId, string> unreadable) =>
        string.Join(", ", members.Select(member => $"{member.Name} ({unreadable[member.ReplicaId]})"));

    /// <summary>True if only tiebreakers are missing, and the ring lets no write be acknowledged by their missing members alone.</summary>
    private static bool HaveCopiesElsewhere(Ring ring, Partition entry, List<RingMember> missing)
    {
        if (!missing.TrueForAll(member => TiebreakerQuorums.NeedsSecondCopy(ring.Document, entry, member.DataCenter))) return false;

        // Members of a tiebreaker that do not own the partition can be the fallback nodes of another data center's write.
        var fallbacks = missing.Except(ring.MembersAt(entry.Owners)).Count();
        return fallbacks < ring.Document.WriteQuorum;
    }
}
