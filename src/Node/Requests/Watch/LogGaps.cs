using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides whether a watcher may have missed a change, because members' logs lacked what it needed. Immutable.</summary>
/// <remarks>
/// Each replica of a key eventually commits its latest state, and logs it. A partition move logs nothing, but copies from a replica that
/// has logged the state. A change is therefore missed only if as many logs have a gap as the data center has replicas.
/// </remarks>
internal sealed class LogGaps
{
    /// <summary>A member with a gap can pass a change on to other owners, who must then log it. This allows for the delay.</summary>
    private const long RememberedSeconds = 600;

    private readonly Ring _ring;
    private readonly string _dataCenter;
    private readonly int _racks;

    public LogGaps(Ring ring, ReplicaId self)
    {
        _ring = ring;
        _dataCenter = ring.DataCenterOf(self);
        _racks = ring.In([.. ring.Members], _dataCenter).Select(member => member.Rack).Distinct().Count();
        Replicas = Math.Max(1, ring.OwnerLists.Min(list => ring.In(list.Owners, _dataCenter).Length));
    }

    /// <summary>The number of replicas in this node's data center.</summary>
    public int Replicas { get; }

    public static PrefixToken Add(PrefixToken token, IReadOnlyCollection<int> members, long nowSeconds) =>
        members.Count == 0 ? token : token with { Gaps = [.. token.Gaps.Union(members).Order()], GapTime = nowSeconds };

    /// <summary>True if all logs of some partition in this node's data center may have a gap.</summary>
    public bool AreTooMany(PrefixToken token)
    {
        var local = LocalOwners(token.Gaps);
        if (local.Count == 0) return false;
        var unknown = token.Positions.Where(entry => entry.Position == MemberPosition.Unknown).Select(entry => entry.Member);
        local = [.. local.Union(LocalOwners(unknown))];
        var replicas = Math.Min(token.Replicas, Replicas);
        // A partition's owners are in different racks, if there are enough. A former member may have been in one that is gone.
        var independent = _racks < replicas
            ? local.Count
            : local.Count(member => !member.IsPresent) + local.Where(member => member.IsPresent).DistinctBy(member => member.Rack).Count();
        return independent >= replicas;
    }

    /// <summary>Forgets the gaps that no longer matter to a watcher that has the changes of all local members.</summary>
    /// <remarks>While a member is down, its log may still turn out to be another gap, so none can be forgotten.</remarks>
    public PrefixToken Forget(PrefixToken token, long nowSeconds)
    {
        var members = _ring.Document.Members;
        var gaps = nowSeconds - token.GapTime >= RememberedSeconds
            ? []
            : token.Gaps.RemoveAll(member => member < members.Length && !members[member].IsPresent);
        return token with { Gaps = gaps, GapTime = gaps.IsEmpty ? 0 : token.GapTime };
    }

    /// <summary>The members in this data center that are, may become or have been owners.</summary>
    private List<RingMember> LocalOwners(IEnumerable<int> indexes) =>
    [
        .. indexes.Where(index => index < _ring.Document.Members.Length).Select(index => _ring.Document.Members[index])
            .Where(member => !member.IsJoinCanceled && _ring.DataCenterOf(member) == _dataCenter),
    ];
}
