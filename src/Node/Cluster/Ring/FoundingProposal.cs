using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// One node's proposal for the first ring. Tracks which nodes are present and starts attempts until a ring is decided. A pure state
/// machine: the caller supplies time (monotonic milliseconds) and randomness, and messages go out through <paramref name="send"/>.
/// </summary>
/// <remarks>
/// <para>Any message may be lost, so every step resends the request to voters that have not responded, and a node counts as present for
/// some time after its last message. An attempt has no timeout. It ends when a higher ballot preempts it, or when a voter is no longer
/// present, because all voters must accept.</para>
/// <para>Two proposers could preempt each other forever, so a preempted proposer backs off for a random one to three seconds.</para>
/// </remarks>
/// <param name="self">The replica ID of this node.</param>
/// <param name="settings">The expected number of nodes, and the settings of the ring.</param>
/// <param name="round">
/// The highest ballot round that this node has used. Reusing a ballot could decide two different rings.
/// </param>
/// <param name="random">The source of backoff jitter.</param>
/// <param name="send">Sends a message to the node with a replica ID.</param>
internal sealed class FoundingProposal(
    ReplicaId self, ClusterSettings settings, ulong round, Random random, Action<ulong, IControlMessage> send)
{
    /// <summary>
    /// How long a node counts as present after its last message, in milliseconds. On a lossy connection, messages can be delayed by more
    /// than ten seconds.
    /// </summary>
    private const long PresenceLimit = 30_000;

    private readonly Dictionary<ulong, (MemberCard Card, long LastSeenAt)> _present = [];
    private readonly HashSet<ulong> _responded = [];
    private HashSet<ulong> _voters = [];
    private RingProposer? _attempt;
    private IControlMessage? _request;
    private bool _isPersisted;
    private byte[] _found = [];
    private ulong _round = round;
    private long _notBefore;

    /// <summary>Returns the reason that a ring's members cannot use it, or null if they can.</summary>
    public Func<RingDocument, string?> Validate { get; init; } = _ => null;

    /// <summary>Whether a present node has reported a feature.</summary>
    public Func<ReplicaId, NodeFeature, bool> Has { get; init; } = (_, _) => false;

    /// <summary>The version that a present node has reported.</summary>
    public Func<ReplicaId, ClusterVersion> VersionOf { get; init; } = _ => ClusterVersions.Current;

    /// <summary>The wall clock, from which the cluster's revisions start.</summary>
    public Func<DateTimeOffset> UtcNow { get; init; } = () => DateTimeOffset.UnixEpoch;

    /// <summary>
    /// What the first ring lacks even though the expected nodes are present, or null. The text can follow the words "waiting for".
    /// </summary>
    public string? Obstacle { get; private set; }

    /// <summary>Warnings for the operator about the proposed ring.</summary>
    public IReadOnlyList<string> Warnings { get; private set; } = [];

    /// <summary>Records that a node without a ring is present.</summary>
    public void Present(MemberCard card, long now)
    {
        // A node that lost its data has a new replica ID. It replaces the old one at the same address.
        foreach (var (replica, (other, _)) in _present)
        {
            if (replica != card.Replica && (other.Host, other.Port) == (card.Host, card.Port)) _present.Remove(replica);
        }

        _present[card.Replica] = (card, now);
    }

    /// <summary>Resends the request to voters that have not responded, or starts an attempt if one is due.</summary>
    public void Step(long now)
    {
        foreach (var gone in _present.Where(node => now - node.Value.LastSeenAt > PresenceLimit).Select(node => node.Key).ToList())
            _present.Remove(gone);
        if (_attempt is not null && !_voters.All(_present.ContainsKey)) _attempt = null;
        if (_attempt is not null) SendRequest();
        else if (_present.Count >= settings.Expect && _present.ContainsKey(self.Value) && now >= _notBefore) Begin();
    }

    /// <summary>Handles a vote.</summary>
    public void OnVote(IControlMessage vote, long now)
    {
        if (_attempt is null) return;
        if (vote is RingPromise { AcceptedRing.Length: > 0 } promise && promise.Ballot == _attempt.Ballot
            && !IsOfVoters(promise.AcceptedRing))
        {
            _found = promise.AcceptedRing;
            _attempt = null;
            return;
        }

        var (voter, ballot) = vote switch
        {
            RingPromise promised => (promised.Replica, promised.Ballot),
            RingAccepted accepted => (accepted.Replica, accepted.Ballot),
            RingReject reject => (reject.Replica, reject.Ballot),
            _ => default,
        };
        if (ballot != _attempt.Ballot) return;
        if ((_request, vote) is (RingPrepare, RingPromise) or (RingAccept, RingAccepted)) _responded.Add(voter);
        if (!_isPersisted && vote is RingPromise && voter == self.Value)
        {
            _isPersisted = true;
            SendRequest();
        }

        // A previously accepted ring may not include this node, in which case its vote does not count.
        if (vote is not RingReject && !_voters.Contains(voter)) return;
        if (_attempt.Handle(vote) is { } next) StartPhase(next);
        if (_attempt.Beaten is not { } beaten) return;
        _round = Math.Max(_round, beaten.Round);
        _notBefore = now + random.Next(1000, 3000);
        _attempt = null;
    }

    private void Begin()
    {
        (Obstacle, Warnings) = (null, []);
        var cards = _present.Values.Select(present => present.Card).ToList();
        if (cards.GroupBy(card => card.Name).FirstOrDefault(group => group.Count() > 1) is { } duplicates)
        {
            var where = string.Join(" and ", duplicates.Select(card => $"{card.Host}:{card.Port}"));
            Obstacle = $"unique node names: the nodes at {where} are both named '{duplicates.Key}' (akkakv.node.name)";
            return;
        }

        if (_found.Length == 0 && RingFounding.Validate(cards, settings) is { } error)
        {
            Obstacle = Awaited(error is TooFewNodes ? "more nodes" : "corrected settings", error.Message);
            return;
        }

        // A previously accepted ring may have been decided, so propose it again, to exactly its own members.
        var proposed = _found.Length > 0 ? RingCodec.Decode(_found) : NewRing(cards);
        var missing = proposed.Members.Where(member => !_present.ContainsKey(member.ReplicaId.Value)).Select(member => member.Name)
            .ToList();
        if (missing.Count > 0)
        {
            Obstacle = $"{string.Join(", ", missing)}, which voted in an earlier attempt to form the ring";
            return;
        }

        if (Validate(proposed) is { } lacking)
        {
            Obstacle = Awaited("upgraded or reconfigured nodes", lacking);
            return;
        }

        Warnings = [.. RingFounding.WarningsOf(proposed, settings).Select(warning => warning.Message)];
        _voters = [.. proposed.Members.Select(member => member.ReplicaId.Value)];
        _attempt = new RingProposer(new Ballot(++_round, self.Value), RingCodec.Encode(proposed), _voters.Count);
        _isPersisted = false;
        StartPhase(_attempt.Begin());
    }

    /// <summary>Appends a message of full sentences to what is awaited, so that the result fits into another sentence.</summary>
    private static string Awaited(string what, string message) => $"{what}: {char.ToLowerInvariant(message[0])}{message[1..].TrimEnd('.')}";

    private RingDocument NewRing(List<MemberCard> cards)
    {
        var isEnforced = settings.StartsEnforced || cards.Any(card => Has(new ReplicaId(card.Replica), NodeFeature.RequiresLogin));
        var ring = RingFounding.Found(cards, settings with { StartsEnforced = isEnforced });
        ring = RingRecovery.WithFirstRevisionFloor(ring, UtcNow());
        ring = Finalization.OfFirstRing(ring, VersionOf);
        return DeclarationEdits.AddToFirst(ring, settings.Declarations);
    }

    /// <summary>Starts the next Paxos phase by sending its request to all voters.</summary>
    private void StartPhase(IControlMessage next)
    {
        _request = next;
        _responded.Clear();
        SendRequest();
    }

    /// <summary>
    /// Sends the request to voters that have not responded. This node votes first, so the ballot is on disk before any other node sees it.
    /// </summary>
    private void SendRequest()
    {
        if (!_isPersisted) send(self.Value, _request!);
        else foreach (var voter in _voters.Where(voter => !_responded.Contains(voter))) send(voter, _request!);
    }

    private bool IsOfVoters(byte[] ring) => _voters.SetEquals(RingCodec.Decode(ring).Members.Select(member => member.ReplicaId.Value));
}
