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

    private static string? Unreachable(Ring ring, IEnumerable<ReplicaId> members, IPeerView peers)
    {
        var names = members.Where(member => !peers.IsReachable(member))
            .Select(member => ring.MemberOf(member)?.Name ?? ring.NameOf(member)).Order(StringComparer.Ordinal).ToList();
        return names.Count switch
        {
            0 => null,
            1 => $"{names[0]} is unreachable",
            <= NamesLimit => $"{Phrases.List(names)} are unreachable",
            _ => $"{names[0]} and {names.Count - 1} other members are unreachable",
        };
    }
}
