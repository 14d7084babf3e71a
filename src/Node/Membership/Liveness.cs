using System.Collections.Frozen;
using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Decides which members can receive requests and which are down, from this node's own evidence and from the reports of other members.
/// </summary>
/// <remarks>
/// <para>A single observer is often wrong, because its link may be cut or its process may have paused. So a member is <b>down</b> only if
/// two independent witnesses cannot reach it. This node is a witness by its own evidence (<see cref="PeerEvidence"/>). Any other member
/// that this node hears is one by its latest sign of life, which reports only that member's own evidence. If this node hears no other
/// member, or the cluster has two members, this node decides alone. Akka's list of unreachable members combines the views of all observers,
/// perhaps including this node. So it is shown, but does not count as a witness.</para>
/// <para>A suspicion refers to an incarnation. A member that learns that it is suspected raises its incarnation. Nodes that hear it then
/// ignore suspicions of the older one, even if a node behind a cut link keeps repeating them.</para>
/// <para>While messages between this node and a member arrive on time in both directions, this node sends it requests, whatever others
/// report. If only this node suspects a member, the link between them is cut. The member is then not down, but gets no requests from here.
/// So no request waits for a verdict, or fails because of one.</para>
/// <para>Thread-safe. A pure state machine: monotonic milliseconds come as arguments. It stores one entry for each member, and one
/// suspicion for each pair of members.</para>
/// </remarks>
internal sealed class Liveness
{
    private readonly ReplicaId _self;
    private readonly LivenessSettings _settings;
    private readonly Lock _gate = new();
    private readonly Dictionary<ReplicaId, PeerEvidence> _peers = [];

    // By observer: the members that it suspects, and when it reported that.
    private readonly Dictionary<ReplicaId, Dictionary<ReplicaId, (Incarnation Incarnation, long SaidAt)>> _said = [];

    // The members whose latest sign says that they cannot reach this node.
    private readonly HashSet<ReplicaId> _doubters = [];

    private FrozenSet<ReplicaId> _hinted = [];
    private Incarnation _own;
    private Guid _cluster;
    private long? _lastTick;
    private int _turn;
    private volatile Verdicts _verdicts = new([], []);

    /// <summary>Starts without any evidence.</summary>
    /// <param name="self">The replica id of this node.</param>
    /// <param name="starts">How often a node was started with its data directory.</param>
    /// <param name="settings">The time limits.</param>
    public Liveness(ReplicaId self, ulong starts, LivenessSettings settings)
    {
        _self = self;
        _settings = settings;
        _own = new Incarnation(starts, 0);
    }

    // The results that all threads read without a lock. Always replaced as a whole.
    private sealed record Verdicts(ImmutableArray<PeerStanding> Standings, FrozenSet<ReplicaId> Avoided);

    /// <summary>The state of the other members at the latest <see cref="Tick"/>.</summary>
    public ImmutableArray<PeerStanding> Standings => _verdicts.Standings;

    public Incarnation Own
    {
        get
        {
            lock (_gate) return _own;
        }
    }

    /// <summary>False if a member should get no requests now; true for unknown replicas. Takes no lock.</summary>
    public bool IsRoutable(ReplicaId replica) => !_verdicts.Avoided.Contains(replica);

    /// <summary>The state of a member at the latest <see cref="Tick"/>; null if the replica is not a member.</summary>
    public PeerStanding? StandingOf(ReplicaId replica)
    {
        foreach (var standing in Standings)
        {
            if (standing.Replica == replica) return standing;
        }

        return null;
    }

    /// <summary>Sets the members of the ring. This node may be among them.</summary>
    public void Use(Guid cluster, IEnumerable<ReplicaId> members, long now)
    {
        lock (_gate)
        {
            _cluster = cluster;
            var all = members.Where(member => member != _self).ToHashSet();
            foreach (var gone in _peers.Keys.Where(peer => !all.Contains(peer)).ToList())
            {
                _peers.Remove(gone);
                _said.Remove(gone);
                _doubters.Remove(gone);
            }

            foreach (var member in all) _peers.TryAdd(member, new PeerEvidence(_settings, now));
        }
    }

    /// <summary>Notes that this node has a new actor system. Suspicions of the old one are void.</summary>
    public void Restart()
    {
        lock (_gate) _own = _own with { Count = _own.Count + 1 };
    }

    /// <summary>Notes that a message of a member came over its lane.</summary>
    public void Heard(ReplicaId peer, long now)
    {
        lock (_gate)
        {
            if (_peers.TryGetValue(peer, out var evidence)) evidence.Heard(now);
        }
    }

    /// <summary>Notes that a member has acknowledged messages of its lane.</summary>
    public void Answered(ReplicaId peer, long now)
    {
        lock (_gate)
        {
            if (!_peers.TryGetValue(peer, out var evidence)) return;
            evidence.Heard(now);
            evidence.Answered(now);
        }
    }

    /// <summary>When the latest message of a member came; null if the replica is not a member.</summary>
    public long? HeardAt(ReplicaId peer)
    {
        lock (_gate) return _peers.TryGetValue(peer, out var evidence) ? evidence.HeardAt : null;
    }

    /// <summary>Notes whether the lane to a member is open.</summary>
    public void Lane(ReplicaId peer, bool isOpen, long now)
    {
        lock (_gate)
        {
            if (_peers.TryGetValue(peer, out var evidence)) evidence.Lane(isOpen, now);
        }
    }

    /// <summary>Sets the members that Akka reports as unreachable. This does not influence the verdicts.</summary>
    public void Hint(IEnumerable<ReplicaId> unreachable)
    {
        var hinted = unreachable.ToFrozenSet();
        lock (_gate) _hinted = hinted;
    }

    /// <summary>When the latest sign of life of a member came; null if there was none.</summary>
    public long? HeartbeatAt(ReplicaId peer)
    {
        lock (_gate) return _peers.TryGetValue(peer, out var evidence) ? evidence.HeartbeatAt : null;
    }

    /// <summary>
    /// True if heartbeats, and therefore Akka messages, pass to and from a member. A member can be up without this, because lanes have
    /// their own connections.
    /// </summary>
    public bool ExchangesHeartbeats(ReplicaId peer, long now)
    {
        lock (_gate) return _peers.TryGetValue(peer, out var evidence) && evidence.ExchangesHeartbeats(now);
    }

    /// <summary>The latest sign of life of a member; null if there was none.</summary>
    public SignOfLife? LatestOf(ReplicaId peer)
    {
        lock (_gate) return _peers.TryGetValue(peer, out var evidence) ? evidence.Sign : null;
    }

    /// <summary>True if a member's latest sign says that it can reach this node.</summary>
    public bool IsTrustedBy(ReplicaId peer)
    {
        lock (_gate) return _peers.TryGetValue(peer, out var evidence) && evidence.HeartbeatAt is not null && !_doubters.Contains(peer);
    }

    /// <summary>
    /// True if an actor system of a member is proven dead, because a newer one of the same replica has connected. Akka identifies actor
    /// systems by a number.
    /// </summary>
    public bool IsSucceeded(ReplicaId peer, int akkaUid)
    {
        lock (_gate) return _peers.TryGetValue(peer, out var evidence) && evidence.IsSucceeded(akkaUid);
    }

    /// <summary>Creates this node's sign of life for a member. The caller adds the state of the Akka cluster.</summary>
    public SignOfLife HeartbeatFor(ReplicaId peer, long now)
    {
        lock (_gate)
        {
            var echo = _peers.TryGetValue(peer, out var evidence) ? evidence.Echo : 0;
            return new SignOfLife(_cluster, _self, _own, now, echo) { Suspicions = OwnSuspicions(out var isPartial), IsPartial = isPartial };
        }
    }

    /// <summary>Handles a member's sign of life.</summary>
    /// <param name="sign">The sign.</param>
    /// <param name="now">The time at which it came.</param>
    /// <returns>
    /// How many milliseconds later than the interval it came after the one before. Null if it was the member's first, or was ignored.
    /// </returns>
    public long? Take(SignOfLife sign, long now)
    {
        lock (_gate)
        {
            if (sign.ClusterId != _cluster || !_peers.TryGetValue(sign.Replica, out var evidence)) return null;
            var (before, known) = (evidence.HeartbeatAt, evidence.Known);
            if (!evidence.Take(sign, now)) return null;
            Hear(sign, now);
            return before is { } last && sign.Incarnation.Starts == known.Starts ? Math.Max(0, now - last - _settings.Interval) : null;
        }
    }

    /// <summary>Judges all members. The caller must do this once in each interval.</summary>
    /// <returns>The members with a new verdict.</returns>
    public IReadOnlyList<PeerStanding> Tick(long now)
    {
        lock (_gate)
        {
            // If this process was paused, or was still opening its stores, it could hear nobody. That proves nothing about the other
            // members.
            var paused = _lastTick is { } last ? now - last - _settings.Interval : now;
            if (paused > _settings.Interval)
            {
                foreach (var evidence in _peers.Values) evidence.Forgive(paused, now);
            }

            _lastTick = now;
            foreach (var evidence in _peers.Values) evidence.Conclude(now);
            var before = Standings.ToDictionary(standing => standing.Replica);
            var standings = ImmutableArray.CreateBuilder<PeerStanding>(_peers.Count);
            var changed = new List<PeerStanding>();
            var doubts = Doubts(now);
            var heard = _peers.Values.Count(evidence => evidence.IsHeard(now));
            foreach (var (peer, evidence) in _peers)
            {
                var isAlone = heard == (evidence.IsHeard(now) ? 1 : 0);
                var standing = Judge(peer, evidence, doubts.GetValueOrDefault(peer) ?? [], isAlone, now);
                if (before.TryGetValue(peer, out var was) && was.Kind == standing.Kind) standing = standing with { Since = was.Since };
                standings.Add(standing);
                if (was is null ? standing.Kind != StandingKind.Up : was.Kind != standing.Kind) changed.Add(standing);
            }

            _verdicts = new Verdicts(
                standings.ToImmutable(), standings.Where(standing => standing.Kind != StandingKind.Up).Select(standing => standing.Replica).ToFrozenSet());
            return changed;
        }
    }

    private PeerStanding Judge(ReplicaId peer, PeerEvidence evidence, List<ReplicaId> witnesses, bool isAlone, long now)
    {
        // If two other members cannot reach it and it is late here as well, this node suspects it without waiting longer.
        if (witnesses.Count >= 2 && evidence.IsLate(now)) evidence.Suspect(now);
        if (evidence.IsSuspected) witnesses.Add(_self);
        var kind = !evidence.IsSuspected ? StandingKind.Up
            : isAlone || witnesses.Count >= 2 ? StandingKind.Down
            : StandingKind.Suspected;
        return new PeerStanding(peer, kind, [.. witnesses.Order()], _hinted.Contains(peer), now, evidence.Describe(now));
    }

    /// <summary>
    /// For each member, the heard members that cannot reach it. Only recent reports count. If this node hears the member itself, only
    /// reports about its present incarnation count.
    /// </summary>
    private Dictionary<ReplicaId, List<ReplicaId>> Doubts(long now)
    {
        var doubts = new Dictionary<ReplicaId, List<ReplicaId>>();
        foreach (var (observer, said) in _said)
        {
            if (!_peers[observer].IsHeard(now)) continue;
            foreach (var (subject, word) in said)
            {
                if (now - word.SaidAt > _settings.SuspectAfter || !_peers.TryGetValue(subject, out var evidence)) continue;
                if (word.Incarnation < evidence.Known && evidence.IsHeard(now)) continue;
                if (!doubts.TryGetValue(subject, out var observers)) doubts.Add(subject, observers = []);
                observers.Add(observer);
            }
        }

        return doubts;
    }

    private void Hear(SignOfLife sign, long now)
    {
        if (!_said.TryGetValue(sign.Replica, out var said)) _said.Add(sign.Replica, said = []);
        if (!sign.IsPartial)
        {
            said.Clear();
            _doubters.Remove(sign.Replica);
        }

        foreach (var suspicion in sign.Suspicions)
        {
            if (suspicion.Subject == _self)
            {
                _doubters.Add(sign.Replica);
                Contradict(suspicion.Incarnation);
            }
            else if (_peers.ContainsKey(suspicion.Subject)) said[suspicion.Subject] = (suspicion.Incarnation, now);
        }
    }

    /// <summary>Raises this node's incarnation, so that nodes which hear it ignore this suspicion.</summary>
    private void Contradict(Incarnation suspected)
    {
        if (suspected.Starts == _own.Starts && suspected.Count >= _own.Count) _own = _own with { Count = suspected.Count + 1 };
    }

    private ImmutableArray<Suspicion> OwnSuspicions(out bool isPartial)
    {
        isPartial = false;
        var all = _peers.Where(peer => peer.Value.IsSuspected).Select(peer => peer.Value.SuspicionOf(peer.Key)).ToList();
        if (all.Count == 0) return [];
        isPartial = all.Count > SignOfLife.SuspicionLimit;
        if (!isPartial) return [.. all];
        var from = _turn = (_turn + SignOfLife.SuspicionLimit) % all.Count;
        return [.. all.Skip(from).Concat(all.Take(from)).Take(SignOfLife.SuspicionLimit)];
    }
}
