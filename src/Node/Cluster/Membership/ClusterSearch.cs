using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What an empty node has concluded from the nodes around it.</summary>
internal sealed record SearchOutcome
{
    /// <summary>The cluster to join; null if there is none, or none yet.</summary>
    public Guid? ClusterId { get; init; }

    /// <summary>What the node waits for before it can choose between joining and founding a cluster; null for nothing.</summary>
    public string? WaitingFor { get; init; }

    /// <summary>The nodes through which to join the Akka cluster: those of the chosen cluster, or else the empty seeds.</summary>
    public ImmutableArray<NodeAddress> Contacts { get; init; } = [];

    public bool HaveAllSeedsResponded { get; init; }

    /// <summary>True once the members of an existing cluster have had time to call.</summary>
    public bool IsDelayOver { get; init; }

    /// <summary>True if the node may vote for a first ring.</summary>
    public bool MayVote => ClusterId is null && WaitingFor is null;

    /// <summary>True if the node may propose a first ring.</summary>
    public bool MayFound => MayVote && IsDelayOver;
}

/// <summary>
/// Decides which cluster a node with an empty data directory belongs to, or that it may found one. A pure state machine: callers pass the
/// time in monotonic milliseconds.
/// </summary>
/// <remarks>
/// <para>The node hears of clusters from its seeds, and from members that call it. Neither is proof, because addresses are reused: a seed
/// may now belong to another cluster, and the callers may be looking for a dead member whose address this node has inherited.</para>
/// <para>A seed's cluster is a candidate. So is a caller's, if its ring lists this node's name and the addresses of all its seeds. Of
/// several candidates, the one whose ring describes this node best wins.</para>
/// <para>If a caller's ring lists the name but not all seeds, either the seeds are outdated, or they are about to found a new cluster whose
/// nodes have the same names. The node ignores the caller if a seed turns out to be such a founder, and otherwise joins the caller's
/// cluster after <see cref="PatienceMilliseconds"/>.</para>
/// </remarks>
/// <param name="self">This node.</param>
/// <param name="seeds">The other seed nodes.</param>
/// <param name="delayEndsAt">When the members of an existing cluster have had time to call.</param>
internal sealed class ClusterSearch(MemberCard self, IReadOnlyList<NodeAddress> seeds, long delayEndsAt)
{
    /// <summary>How long the seeds get to start, and a caller gets to send its ring.</summary>
    public const long PatienceMilliseconds = 20_000;

    /// <summary>A node that has neither called nor responded for this long is forgotten.</summary>
    private const long SilenceMilliseconds = 15_000;

    private const int CallerLimit = 256;

    private readonly Dictionary<NodeAddress, (long FirstAt, long LastAt)> _callers = [];
    private readonly Dictionary<NodeAddress, Response> _responses = [];
    private Guid? _chosen;

    /// <summary>How well a ring describes this node, in ascending order.</summary>
    private enum Match
    {
        None,
        Name,
        NameAndAddress,
    }

    private sealed record Response(MemberCard Card, Guid? ClusterId, ImmutableArray<RingMember> Members, bool IsFromSeed, long At);

    /// <summary>The nodes that have called recently, which must be asked for their ring.</summary>
    public IEnumerable<NodeAddress> Callers => _callers.Keys;

    /// <summary>True if a ring has or had a member with a node's name at its address.</summary>
    public static bool Lists(IEnumerable<RingMember> members, MemberCard card) =>
        members.Any(member => member.Name == card.Name && NodeAddress.InRing(member).IsSameAs(new NodeAddress(card.Host, card.Port)));

    /// <summary>Records a heartbeat or a query. Returns true if the caller is new.</summary>
    public bool Called(NodeAddress caller, long now)
    {
        var isKnown = _callers.TryGetValue(caller, out var known);
        if (!isKnown && _callers.Count >= CallerLimit) return false;
        _callers[caller] = (isKnown ? known.FirstAt : now, now);
        return !isKnown;
    }

    /// <summary>Records a response.</summary>
    /// <param name="address">The sender's address.</param>
    /// <param name="card">The sender.</param>
    /// <param name="ring">Its ring; null if it has none.</param>
    /// <param name="isTrusted">
    /// True if only the seeds or an operator can have led to it: it is in this node's Akka cluster, or in the ring that it waits to join.
    /// </param>
    /// <param name="now">In monotonic milliseconds.</param>
    public void Responded(NodeAddress address, MemberCard card, RingDocument? ring, bool isTrusted, long now) =>
        _responses[address] = new Response(card, ring?.ClusterId, ring?.Members ?? [], isTrusted || seeds.Contains(address), now);

    public SearchOutcome Evaluate(long now)
    {
        RemoveSilent(now);
        var isDelayOver = now >= delayEndsAt;
        var waitingFor = _chosen is not null && _responses.Values.Any(response => response.ClusterId == _chosen)
            ? null
            : Choose(isDelayOver, now);
        var contacts = _responses.Where(entry => entry.Value.ClusterId == _chosen && (_chosen is not null || entry.Value.IsFromSeed));
        return new SearchOutcome
        {
            ClusterId = _chosen,
            WaitingFor = waitingFor,
            Contacts = [.. contacts.Select(entry => entry.Key)],
            HaveAllSeedsResponded = seeds.All(_responses.ContainsKey),
            IsDelayOver = isDelayOver,
        };
    }

    /// <summary>Chooses a cluster, or none. Returns what the choice waits for; null if it is made.</summary>
    private string? Choose(bool isDelayOver, long now)
    {
        _chosen = null;
        var members = _responses.Where(entry => entry.Value.ClusterId is not null).ToList();
        var candidates = members.Select(entry => entry.Value).Where(IsCandidate).GroupBy(response => response.ClusterId)
            .Select(cluster => (Id: cluster.Key, Match: cluster.Max(MatchOf), Seeds: cluster.Count(response => response.IsFromSeed)))
            .OrderByDescending(cluster => cluster.Match).ThenByDescending(cluster => cluster.Seeds).ToList();
        if (candidates is [var best, ..])
        {
            if (candidates is [_, var next, ..] && (next.Match, next.Seeds) == (best.Match, best.Seeds))
                return $"correct seed nodes: akkakv.cluster.seed-nodes leads to the clusters {best.Id} and {next.Id}";
            if (best.Match != Match.NameAndAddress && !isDelayOver) return "its other seed nodes to respond";
            _chosen = best.Id;
            return null;
        }

        foreach (var (address, response) in members)
        {
            if (MatchOf(response) == Match.None || HasFounderAmongSeeds(response) || !_callers.TryGetValue(address, out var call)) continue;
            if (now - call.FirstAt < PatienceMilliseconds)
                return $"its seed nodes to respond, before it joins the cluster {response.ClusterId}, which has a member with its name";
            _chosen = response.ClusterId;
            return null;
        }

        var isRingDue = _callers.Any(caller => !_responses.ContainsKey(caller.Key) && now - caller.Value.FirstAt < PatienceMilliseconds);
        return isRingDue ? "the ring of a node that has contacted it" : null;
    }

    private bool IsCandidate(Response response) => response.IsFromSeed
        || (MatchOf(response) != Match.None && !HasFounderAmongSeeds(response)
            && seeds.All(seed => response.Members.Any(member => NodeAddress.InRing(member).IsSameAs(seed))));

    private Match MatchOf(Response response)
    {
        if (Lists(response.Members, self)) return Match.NameAndAddress;
        var address = new NodeAddress(self.Host, self.Port);
        var isAnotherMembersAddress = response.Members.Any(member => member.IsPresent && NodeAddress.InRing(member).IsSameAs(address));
        return !isAnotherMembersAddress && response.Members.Any(member => member.Name == self.Name) ? Match.Name : Match.None;
    }

    /// <summary>True if an empty seed cannot be a member of a cluster, because its name is unknown there, or is in use.</summary>
    private bool HasFounderAmongSeeds(Response member) => _responses.Values
        .Where(response => response is { IsFromSeed: true, ClusterId: null })
        .Any(seed => !member.Members.Any(listed => listed.Name == seed.Card.Name)
            || _responses.Values.Any(other => other.ClusterId == member.ClusterId && other.Card.Name == seed.Card.Name));

    private void RemoveSilent(long now)
    {
        foreach (var (address, call) in _callers)
        {
            if (now - call.LastAt > SilenceMilliseconds) _callers.Remove(address);
        }

        foreach (var (address, response) in _responses)
        {
            if (now - response.At > SilenceMilliseconds) _responses.Remove(address);
        }
    }
}
