using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The founding of the first ring by one founder. It tracks which nodes are present, and starts attempts until one ring is decided. It is
/// a pure state machine: the caller passes time, in monotonic milliseconds, and randomness, and messages leave through
/// <paramref name="send"/>.
/// </summary>
/// <remarks>
/// <para>Any message may be lost. So every step asks again all voters that have not answered, and a node counts as present for some time
/// after it was last heard. An attempt has no time limit. It ends when a higher ballot beats it, or when one of its voters is no longer
/// present, because all of them must accept.</para>
/// <para>Two founders could beat each other for ever. So a founder that was beaten waits for a random time between one and three
/// seconds.</para>
/// </remarks>
/// <param name="self">The replica id of this node.</param>
/// <param name="settings">The expected number of nodes, and the settings of the ring.</param>
/// <param name="round">
/// The round of the highest ballot that this node has used before. A ballot that is used twice could decide two rings.
/// </param>
/// <param name="random">The source of the random waits.</param>
/// <param name="send">Sends a message to the node with a replica id.</param>
internal sealed class FoundingProposal(ReplicaId self, ClusterSettings settings, ulong round, Random random, Action<ulong, IControlMessage> send)
{
    /// <summary>
    /// How long a node counts as present after it was last heard, in milliseconds. On a connection that loses many packets, messages may be
    /// more than ten seconds late.
    /// </summary>
    private const long PresenceLimit = 30_000;

    private readonly Dictionary<ulong, (MemberCard Card, long HeardAt)> _present = [];
    private readonly HashSet<ulong> _answered = [];
    private HashSet<ulong> _voters = [];
    private RingProposer? _attempt;
    private IControlMessage? _asked;
    private bool _isKept;
    private byte[] _found = [];
    private ulong _round = round;
    private long _notBefore;

    /// <summary>Returns why the members of a ring cannot work with it; null if they can.</summary>
    public Func<RingDocument, string?> Validate { get; init; } = _ => null;

    /// <summary>Why no ring is founded although enough nodes are present; null if there is no obstacle.</summary>
    public string? Obstacle { get; private set; }

    /// <summary>Warnings for the operator about the proposed ring.</summary>
    public IReadOnlyList<string> Warnings { get; private set; } = [];

    /// <summary>Notes that a node without a ring is present.</summary>
    public void Present(MemberCard card, long now)
    {
        // A node that lost its data has a new replica id. It replaces the old one at the same address.
        foreach (var (replica, (other, _)) in _present)
        {
            if (replica != card.Replica && (other.Host, other.Port) == (card.Host, card.Port)) _present.Remove(replica);
        }

        _present[card.Replica] = (card, now);
    }

    /// <summary>Asks again the voters that have not answered, or starts an attempt if none is running and it is time for one.</summary>
    public void Step(long now)
    {
        foreach (var gone in _present.Where(node => now - node.Value.HeardAt > PresenceLimit).Select(node => node.Key).ToList()) _present.Remove(gone);
        if (_attempt is not null && !_voters.All(_present.ContainsKey)) _attempt = null;
        if (_attempt is not null) Ask();
        else if (_present.Count >= settings.Expect && _present.ContainsKey(self.Value) && now >= _notBefore) Begin();
    }

    /// <summary>Handles a vote.</summary>
    public void Take(IControlMessage vote, long now)
    {
        if (_attempt is null) return;
        if (vote is RingPromise { AcceptedRing.Length: > 0 } promise && promise.Ballot == _attempt.Ballot && !IsOfVoters(promise.AcceptedRing))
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
        if ((_asked, vote) is (RingPrepare, RingPromise) or (RingAccept, RingAccepted)) _answered.Add(voter);
        if (!_isKept && vote is RingPromise && voter == self.Value)
        {
            _isKept = true;
            Ask();
        }

        // A ring that others have accepted earlier may not include this node. Its vote does not count then.
        if (vote is not RingReject && !_voters.Contains(voter)) return;
        if (_attempt.Take(vote) is { } next) Turn(next);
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
            Obstacle = $"the nodes at {where} are both called '{duplicates.Key}' (akkakv.node.name)";
            return;
        }

        if (_found.Length == 0 && RingFounding.Validate(cards, settings) is { } fault)
        {
            Obstacle = fault.Message;
            return;
        }

        // A ring that a voter has accepted earlier may have been decided. So it is proposed again, to exactly its own members.
        var proposed = _found.Length > 0 ? RingCodec.Decode(_found) : RingFounding.Found(cards, settings);
        var missing = proposed.Members.Where(member => !_present.ContainsKey(member.ReplicaId.Value)).Select(member => member.Name).ToList();
        if (missing.Count > 0)
        {
            Obstacle = $"{string.Join(", ", missing)} voted in an earlier attempt, and cannot be reached now";
            return;
        }

        if (Validate(proposed) is { } lacking)
        {
            Obstacle = lacking;
            return;
        }

        Warnings = [.. RingFounding.WarningsOf(proposed, settings).Select(warning => warning.Message)];
        _voters = [.. proposed.Members.Select(member => member.ReplicaId.Value)];
        _attempt = new RingProposer(new Ballot(++_round, self.Value), RingCodec.Encode(proposed), _voters.Count);
        _isKept = false;
        Turn(_attempt.Begin());
    }

    /// <summary>Sends a new question to all voters.</summary>
    private void Turn(IControlMessage next)
    {
        _asked = next;
        _answered.Clear();
        Ask();
    }

    /// <summary>
    /// Asks the voters that have not answered. This node votes first, so the ballot is on disk before any other node learns of it.
    /// </summary>
    private void Ask()
    {
        if (!_isKept) send(self.Value, _asked!);
        else foreach (var voter in _voters.Where(voter => !_answered.Contains(voter))) send(voter, _asked!);
    }

    private bool IsOfVoters(byte[] ring) => _voters.SetEquals(RingCodec.Decode(ring).Members.Select(member => member.ReplicaId.Value));
}
