using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides whether a watcher may have missed a change, because members' logs lacked what it needed. Pure.</summary>
/// <remarks>
/// Each replica of a key eventually commits its latest state, and logs it. A partition move logs nothing, but copies from a replica that
/// has logged the state. A change is therefore missed only if as many logs have a gap as the data center has replicas.
/// </remarks>
internal static class LogGaps
{
    /// <summary>A member with a gap can pass a change on to other owners, who must then log it. This allows for the delay.</summary>
    private const long RememberedSeconds = 600;

    public static int ReplicasOf(Ring ring, ReplicaId self) =>
        Math.Max(1, ring.OwnerLists.Min(list => ring.In(list.Owners, ring.DataCenterOf(self)).Length));

    public static PrefixToken Add(PrefixToken token, IReadOnlyCollection<int> members, long nowSeconds) =>
        members.Count == 0 ? token : token with { Gaps = [.. token.Gaps.Union(members).Order()], GapTime = nowSeconds };

    /// <summary>True if all logs of some partition in this node's data center may have a gap.</summary>
    public static bool AreTooMany(PrefixToken token, Ring ring, ReplicaId self)
    {
        var local = LocalMembers(token.Gaps, ring, self);
        if (local.Count == 0) return false;
        var unknown = token.Positions.Where(entry => entry.Position == MemberPosition.Unknown).Select(entry => entry.Member);
        local = [.. local.Union(LocalMembers(unknown, ring, self))];
        var replicas = Math.Min(token.Replicas, ReplicasOf(ring, self));
        // A partition's owners are in different racks, if there are enough. A former member may have been in one that is gone.
        var racks = ring.In([.. ring.Members], ring.DataCenterOf(self)).Select(member => member.Rack).Distinct().Count();
        var independent = racks < replicas
            ? local.Count
            : local.Count(member => !member.IsPresent) + local.Where(member => member.IsPresent).DistinctBy(member => member.Rack).Count();
        return independent >= replicas;
    }

    /// <summary>Forgets the gaps that no longer matter to a watcher that has all reported changes.</summary>
    /// <param name="token">The watcher's token.</param>
    /// <param name="ring">The ring.</param>
    /// <param name="nowSeconds">The Unix time.</param>
    /// <param name="isComplete">Returns false if a local member's changes are outstanding, which may turn out to be another gap.</param>
    public static PrefixToken Forget(PrefixToken token, Ring ring, long nowSeconds, Func<bool> isComplete)
    {
        if (token.Gaps.IsEmpty) return token;
        var members = ring.Document.Members;
        var gaps = nowSeconds - token.GapTime >= RememberedSeconds && isComplete()
            ? []
            : token.Gaps.RemoveAll(member => member < members.Length && !members[member].IsPresent);
        return token with { Gaps = gaps, GapTime = gaps.IsEmpty ? 0 : token.GapTime };
    }

    private static List<RingMember> LocalMembers(IEnumerable<int> indexes, Ring ring, ReplicaId self) =>
    [
        .. indexes.Where(index => index < ring.Document.Members.Length).Select(index => ring.Document.Members[index])
            .Where(member => ring.DataCenterOf(member) == ring.DataCenterOf(self)),
    ];
}
