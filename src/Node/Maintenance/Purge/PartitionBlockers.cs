using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// What a node knows to block the purge of a partition, without attempting it. Each result is a clause, or null if nothing does.
/// </summary>
internal static class PartitionBlockers
{
    private const int NamesLimit = 3;

    public static string? Of(Ring ring, int partition, PurgeTable table, IPeerView peers) =>
        OfOwners(ring, partition, peers) ?? OfHolders(ring, partition, table, peers);

    /// <summary>The conditions after which hints or moved rows have yet to be handed off.</summary>
    public static string? OfOwners(Ring ring, int partition, IPeerView peers)
    {
        if (!peers.IsReachable(peers.Self)) return $"{ring.NameOf(peers.Self)} is not accepting writes";
        if (ring.MarkTerm == 0) return OfAllMembers(ring, peers);

        // A new purge number would invalidate the rows in transit, and the previous owners still hold copies.
        return Unreachable(ring, ring.WriteOwnerIdsOf(partition), peers)
            ?? (ring.PartitionAt(partition).Phase == MovePhase.None ? null : "partitions are moving");
    }

    /// <summary>Covers only the members that this node has marked. A purge also learns of those that the other owners have.</summary>
    public static string? OfHolders(Ring ring, int partition, PurgeTable table, IPeerView peers)
    {
        var holders = table.MarksOf(ring.RangeOf(partition)).Holders.Select(mark => mark.Holder);
        return Unreachable(ring, holders.Where(holder => ring.MemberOf(holder) is not null), peers);
    }

    /// <summary>Until the upgrade is finalized, nodes keep no stray marks, so any member may hold copies of any partition.</summary>
    private static string? OfAllMembers(Ring ring, IPeerView peers)
    {
        var members = ring.Members.Select(member => member.ReplicaId).ToList();
        if (Unreachable(ring, members, peers) is { } unreachable) return unreachable;
        // Older releases remove records one by one, and their operators may not expect purges.
        if (Describe(ring, members.Where(member => !peers.Supports(member, NodeFeature.Reclaim)), "runs", "run") is { } older)
            return $"{older} an older release";
        return ring.IsMoving ? "partitions are moving" : null;
    }

    private static string? Unreachable(Ring ring, IEnumerable<ReplicaId> members, IPeerView peers) =>
        Describe(ring, members.Where(member => !peers.IsReachable(member)), "is unreachable", "are unreachable");

    private static string? Describe(Ring ring, IEnumerable<ReplicaId> members, string singular, string plural)
    {
        var names = members.Select(member => ring.MemberOf(member)?.Name ?? ring.NameOf(member)).Order(StringComparer.Ordinal).ToList();
        return names.Count switch
        {
            0 => null,
            1 => $"{names[0]} {singular}",
            <= NamesLimit => $"{Phrases.List(names)} {plural}",
            _ => $"{names[0]} and {names.Count - 1} other members {plural}",
        };
    }
}
