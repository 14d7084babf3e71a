using System.Collections.Frozen;
using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The failure detector. It decides which members can receive requests and which are down, from local evidence and other members' reports.
/// </summary>
/// <remarks>
/// <para>A single observer is often wrong, because its link may be cut or its process may have paused. So a member is <b>down</b> only if
/// two independent witnesses cannot reach it. This node is a witness based on its local evidence (<see cref="PeerEvidence"/>). Any other
/// member that it hears from is a witness through its latest heartbeat, which carries only that member's own evidence. If this node hears
/// from no other member, or the cluster has two members, it decides alone. Akka's unreachable list combines all observers' views, possibly
/// including this node's, so it is displayed but does not count as a witness.</para>
/// <para>The links to another data center are not independent: packet loss stalls several connections at once. So while members there
/// respond, one of them must confirm that their neighbor is down.</para>
/// <para>A suspicion refers to an incarnation. A member refutes a suspicion by raising its incarnation. Nodes that hear from it then ignore
/// suspicions of the older incarnation, even if a node behind a cut link keeps repeating them.</para>
/// <para>While messages between this node and a member arrive on time in both directions, this node sends it requests, whatever others
/// report. If only this node suspects a member, the link between them is cut: the member is not down, but receives no requests from this
/// node. So no request waits for a verdict or fails because of one.</para>
/// <para>In a large cluster, a node exchanges regular heartbeats with only a few members (<see cref="HeartbeatSchedule"/>). When it
/// receives a suspicion of any other member, it probes that member itself. Suspicions therefore spread from node to node, but each node
/// passes on only what it has verified.</para>
/// <para>Thread-safe. A pure state machine: callers pass the time in monotonic milliseconds. It stores one entry per member, and at most
/// one suspicion per pair of members.</para>
/// </remarks>
internal sealed class Liveness
{
    /// <summary>Requests wait out a shorter downtime, such as a pause. In units of the time that a suspicion needs.</summary>
    private const double OutageAfterSuspicions = 1.5;

    private readonly ReplicaId _self;
    private readonly LivenessSettings _settings;
    private readonly Lock _gate = new();
    private readonly Dictionary<ReplicaId, PeerEvidence> _peers = [];

    // By observer: the members that it suspects, and when it reported that.
    private readonly Dictionary<ReplicaId, Dictionary<ReplicaId, (Incarnation Incarnation, long ReportedAt)>> _reports = [];

    private readonly Dictionary<ReplicaId, PeerHealth> _health = [];
    private readonly HeartbeatSchedule _schedule;

    // This node's suspicions and the heartbeat recipients, as of the latest tick.
    private ImmutableArray<Suspicion> _suspicions = [];
    private IReadOnlyList<ReplicaId> _recipients = [];

    private FrozenSet<ReplicaId> _akkaUnreachable = [];
    private Incarnation _own;
    private Guid _cluster;
    private long? _lastTick;
    private int _suspicionOffset;
    private volatile Verdicts _verdicts = new([], [], DownMembers.None, []);

    /// <summary>Starts without any evidence.</summary>
    /// <param name="self">This node's replica ID.</param>
    /// <param name="starts">How many times a node has been started on this data directory.</param>
    /// <param name="settings">The timeouts.</param>
    public Liveness(ReplicaId self, ulong starts, LivenessSettings settings)
    {
        _self = self;
        _settings = settings;
        _own = new Incarnation(starts, 0);
        _schedule = new HeartbeatSchedule(self, settings);
        Pauses = new PauseMonitor(settings.Interval);
    }

    // The results that all threads read without a lock. Always replaced as a whole.
    private sealed record Verdicts(
        ImmutableArray<PeerHealth> AllHealth, FrozenSet<ReplicaId> Avoided, DownMembers Down,
        ImmutableDictionary<ReplicaId, TimeSpan> Downtimes);

    /// <summary>The pauses of this process, as the gaps between ticks show them.</summary>
    public PauseMonitor Pauses { get; }

    /// <summary>The state of the other members at the latest <see cref="Tick"/>.</summary>
    public ImmutableArray<PeerHealth> AllHealth => _verdicts.AllHealth;

    /// <summary>The members that are down, with their <see cref="PeerEvidence.DowntimeAt"/>.</summary>
    public IReadOnlyDictionary<ReplicaId, TimeSpan> Downtimes => _verdicts.Downtimes;

    public DownMembers Down => _verdicts.Down;

    /// <summary>The members that must be sent a heartbeat after the latest <see cref="Tick"/>.</summary>
    public IReadOnlyList<ReplicaId> Recipients
    {
        get
        {
            lock (_gate) return _recipients;
        }
    }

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
    public PeerHealth? HealthOf(ReplicaId replica)
    {
        foreach (var health in AllHealth)
        {
            if (health.Replica == replica) return health;
        }

        return null;
    }

    /// <summary>Sets the ring members, which may include this node.</summary>
    /// <param name="cluster">The cluster's ID.</param>
    /// <param name="members">The members.</param>
    /// <param name="now">In monotonic milliseconds.</param>
    /// <param name="dataCenterOf">Returns a member's data center; null if there is only one.</param>
    public void Use(Guid cluster, IEnumerable<ReplicaId> members, long now, Func<ReplicaId, string>? dataCenterOf = null)
    {
        lock (_gate)
        {
            _cluster = cluster;
            var all = members.Where(member => member != _self).ToHashSet();
            foreach (var gone in _peers.Keys.Where(peer => !all.Contains(peer)).ToList())
            {
                _peers.Remove(gone);
                _reports.Remove(gone);
                _health.Remove(gone);
            }

            foreach (var member in all) _peers.TryAdd(member, new PeerEvidence(_settings, now));
            foreach (var (member, evidence) in _peers)
            {
                evidence.DataCenter = dataCenterOf?.Invoke(member);
                evidence.Delay.IsRemote = evidence.DataCenter != dataCenterOf?.Invoke(_self);
            }

            _schedule.Use(_peers);
        }
    }

    /// <summary>Records that this node has a new actor system, which invalidates suspicions of the old one.</summary>
    public void Restart()
    {
        lock (_gate)
        {
            _own = _own with { Count = _own.Count + 1 };
            _schedule.ProbeAll();
        }
    }

    /// <summary>Asks every member for a heartbeat at the next tick.</summary>
    public void ProbeAll()
    {
        lock (_gate) _schedule.ProbeAll();
    }

    /// <summary>True if a member's lane must send heartbeats even while it has nothing in flight; true for unknown replicas.</summary>
    public bool IsMonitored(ReplicaId peer, long now)
    {
        lock (_gate) return !_peers.TryGetValue(peer, out var evidence) || evidence.Monitor.IsMonitored(now);
    }

    /// <summary>True if a member has been silent for so long that this node contacts it only occasionally.</summary>
    public bool IsDormant(ReplicaId peer)
    {
        lock (_gate) return _peers.TryGetValue(peer, out var evidence) && evidence.IsDormant;
    }

    /// <summary>What a member's lanes must add to their timeouts.</summary>
    public DelayAllowance AllowanceOf(ReplicaId peer, long now)
    {
        lock (_gate) return _peers.TryGetValue(peer, out var evidence) ? evidence.Delay.AllowanceAt(now) : default;
    }

    /// <summary>Records that a frame on a member's lane asked for an acknowledgment.</summary>
    public void AckRequested(ReplicaId peer, long now)
    {
        lock (_gate)
        {
            if (_peers.TryGetValue(peer, out var evidence)) evidence.Monitor.AckRequested(now);
        }
    }

    /// <summary>Records that a message, or part of one, arrived on a member's lane.</summary>
    public void Heard(ReplicaId peer, long now)
    {
        lock (_gate)
        {
            if (_peers.TryGetValue(peer, out var evidence)) evidence.Heard(now);
        }
    }

    /// <summary>Records that a member acknowledged messages on its lane.</summary>
    public void Responded(ReplicaId peer, long now)
    {
        lock (_gate)
        {
            if (!_peers.TryGetValue(peer, out var evidence)) return;
            evidence.Heard(now);
            evidence.Responded(now);
            evidence.Monitor.Acknowledged(now);
        }
    }

    /// <summary>Records whether the lane to a member is open.</summary>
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
        lock (_gate) _akkaUnreachable = hinted;
    }

    /// <summary>When a member's latest heartbeat arrived; null if there was none.</summary>
    public long? HeartbeatAt(ReplicaId peer)
    {
        lock (_gate) return _peers.TryGetValue(peer, out var evidence) ? evidence.HeartbeatAt : null;
    }

    /// <summary>
    /// True if heartbeats, and therefore Akka messages, have recently passed to and from a member. A member can be up without this, because
    /// it gets no regular heartbeats or because lanes have their own connections.
    /// </summary>
    public bool ExchangesHeartbeats(ReplicaId peer, long now)
    {
        lock (_gate) return _peers.TryGetValue(peer, out var evidence) && evidence.ExchangesHeartbeats(now);
    }

    /// <summary>The members that this node sends heartbeats to, and whether each echoes them, for <see cref="SilentNodes{T}"/>.</summary>
    /// <remarks>
    /// Lane traffic does not count, because lanes have their own connections. A suspicion does not count either: the echoes of an
    /// overloaded member are late, but they prove that its Akka connection works.
    /// </remarks>
    public List<(ReplicaId Member, bool IsEchoing)> Echoes(long now)
    {
        lock (_gate)
        {
            var dormant = _peers.Keys.Where(peer => _peers[peer].IsDormant);
            return [.. _recipients.Union(dormant).Select(peer => (peer, _peers.GetValueOrDefault(peer)?.ExchangesHeartbeats(now) == true))];
        }
    }

    /// <summary>A member's latest heartbeat; null if there was none.</summary>
    public SignOfLife? LatestOf(ReplicaId peer)
    {
        lock (_gate) return _peers.TryGetValue(peer, out var evidence) ? evidence.LatestHeartbeat : null;
    }

    /// <summary>True if a member's latest heartbeat reports that it can reach this node.</summary>
    public bool IsTrustedBy(ReplicaId peer)
    {
        lock (_gate) return _peers.TryGetValue(peer, out var evidence) && evidence.HeartbeatAt is not null && !evidence.SuspectsThisNode;
    }

    /// <summary>True if an observer sends this node heartbeats, and the latest one does not suspect a member.</summary>
    public bool IsReachableFrom(ReplicaId observer, ReplicaId member, long now) => ExchangesHeartbeats(observer, now)
        && LatestOf(observer) is { IsPartial: false } heartbeat && !heartbeat.Suspicions.Any(suspicion => suspicion.Subject == member);

    /// <summary>True if a member's actor system is proven dead, because a newer system of the same replica has connected.</summary>
    public bool IsSuperseded(ReplicaId peer, int akkaUid)
    {
        lock (_gate) return _peers.TryGetValue(peer, out var evidence) && evidence.IsSuperseded(akkaUid);
    }

    /// <summary>Creates this node's heartbeat for a member. The caller adds the Akka cluster state.</summary>
    public SignOfLife HeartbeatFor(ReplicaId peer, long now)
    {
        lock (_gate)
        {
            var echo = _peers.TryGetValue(peer, out var evidence) ? evidence.Echo : 0;
            var suspicions = OwnSuspicions(out var isPartial);
            return new SignOfLife(_cluster, _self, _own, now, echo) { Suspicions = suspicions, IsPartial = isPartial };
        }
    }

    /// <summary>Handles a member's heartbeat.</summary>
    /// <returns>The time since the previous heartbeat in excess of the interval, in milliseconds; for a reply from a member that is watched
    /// through its lane, the round-trip time. Null for a process's first heartbeat, and for ignored or unexpected ones.</returns>
    public long? OnHeartbeat(SignOfLife heartbeat, long now)
    {
        lock (_gate)
        {
            if (heartbeat.ClusterId != _cluster || !_peers.TryGetValue(heartbeat.Replica, out var evidence)) return null;
            var (before, known) = (evidence.HeartbeatAt, evidence.Known);
            if (!evidence.OnHeartbeat(heartbeat, now)) return null;
            RecordSuspicions(heartbeat, evidence, now);
            if (heartbeat.IsReply && evidence.Monitor.IsWatchedByLane) return Math.Max(0, now - heartbeat.Echo);
            var isRegular = before >= evidence.Monitor.RegularSince && heartbeat.Incarnation.Starts == known.Starts;
            return isRegular ? Math.Max(0, now - before!.Value - _settings.Interval) : null;
        }
    }

    /// <summary>
    /// Creates the reply to a heartbeat that <see cref="OnHeartbeat"/> has just handled; null if it needs none. The caller adds the Akka
    /// cluster state.
    /// </summary>
    public SignOfLife? ReplyTo(SignOfLife heartbeat, long now)
    {
        lock (_gate)
        {
            var isDue = !heartbeat.IsReply && _peers.TryGetValue(heartbeat.Replica, out var evidence)
                && ReferenceEquals(evidence.LatestHeartbeat, heartbeat) && evidence.Monitor.TryReply(now);
            return isDue ? HeartbeatFor(heartbeat.Replica, now) with { IsReply = true } : null;
        }
    }

    /// <summary>Evaluates all members and chooses the <see cref="Recipients"/>. Call it once per interval.</summary>
    /// <param name="now">In monotonic milliseconds.</param>
    /// <param name="utcNow">The <see cref="PeerHealth.Since"/> of new verdicts.</param>
    /// <returns>The members with a new verdict.</returns>
    public IReadOnlyList<PeerHealth> Tick(long now, DateTimeOffset utcNow = default)
    {
        Pauses.Tick(now);
        lock (_gate)
        {
            // This process receives nothing while it is paused or still opening its stores, so that silence does not count.
            var paused = _lastTick is { } last ? now - last - _settings.Interval : now;
            _lastTick = now;
            var responsive = 0;
            foreach (var evidence in _peers.Values)
            {
                if (paused > _settings.Interval) evidence.ExtendDeadlines(paused, now);
                evidence.UpdateSuspicion(now);
                if (!evidence.IsSilent(now)) responsive++;
            }

            var changed = new List<PeerHealth>();
            var witnesses = Witnesses(now);
            var isStale = AllHealth.Length != _peers.Count;
            foreach (var (peer, evidence) in _peers)
            {
                var was = _health.GetValueOrDefault(peer);
                var reporters = witnesses.GetValueOrDefault(peer);
                // Most members are healthy and were so before. They cost no allocation.
                var wasHealthy = was is { Kind: HealthState.Up, Witnesses.IsEmpty: true, IsHint: false, Reason: "" };
                if (wasHealthy && reporters is null && !_akkaUnreachable.Contains(peer) && evidence.Describe(now).Length == 0) continue;
                var isAlone = responsive == (evidence.IsSilent(now) ? 0 : 1);
                var health = Evaluate(peer, evidence, reporters ?? [], isAlone, now, utcNow);
                _health[peer] = was?.Kind == health.Kind ? health with { Since = was.Since } : health;
                isStale = true;
                if (health.Kind != (was?.Kind ?? HealthState.Up)) changed.Add(health);
            }

            if (isStale) Publish(now);
            _recipients = _schedule.Tick(now);
            return changed;
        }
    }

    private void Publish(long now)
    {
        _suspicions = [.. _peers.Where(peer => peer.Value.IsSuspected).Select(peer => peer.Value.SuspicionOf(peer.Key))];
        var avoided = _suspicions.Select(suspicion => suspicion.Subject).ToFrozenSet();
        var downtimes = avoided.Where(peer => _health[peer].Kind == HealthState.Down)
            .ToImmutableDictionary(peer => peer, peer => TimeSpan.FromMilliseconds(_peers[peer].DowntimeAt(now)));
        var down = downtimes.Keys.Where(peer => downtimes[peer].TotalMilliseconds > OutageAfterSuspicions * _settings.SuspectAfter);
        _verdicts = new Verdicts([.. _health.Values], avoided, new DownMembers(down), downtimes);
    }

    private PeerHealth Evaluate(
        ReplicaId peer, PeerEvidence evidence, List<ReplicaId> witnesses, bool isAlone, long now, DateTimeOffset utcNow)
    {
        // If two other members cannot reach it and it is late here as well, this node suspects it without waiting longer.
        if (witnesses.Count >= 2 && evidence.IsLate(now)) evidence.Suspect(now);
        if (evidence.IsSuspected) witnesses.Add(_self);
        var kind = VerdictOn(peer, evidence, isConfirmed: isAlone || witnesses.Count >= 2, now);
        witnesses.Sort();
        return new PeerHealth(peer, kind, [.. witnesses], _akkaUnreachable.Contains(peer), utcNow, evidence.Describe(now));
    }

    private HealthState VerdictOn(ReplicaId peer, PeerEvidence evidence, bool isConfirmed, long now)
    {
        if (!evidence.IsSuspected) return HealthState.Up;
        if (!isConfirmed) return HealthState.Suspected;
        var wasDown = _health.GetValueOrDefault(peer)?.Kind == HealthState.Down;
        return !wasDown && evidence.Delay.IsRemote && IsUpInItsDataCenter(peer, evidence, now) ? HealthState.Suspected : HealthState.Down;
    }

    /// <summary>True if a member of a peer's data center responds, and none of those that do suspects the peer.</summary>
    /// <remarks>A report of any age counts, because these members may not send this node regular heartbeats.</remarks>
    private bool IsUpInItsDataCenter(ReplicaId peer, PeerEvidence evidence, long now)
    {
        var isAnyResponding = false;
        foreach (var (member, other) in _peers)
        {
            if (other.DataCenter != evidence.DataCenter || !other.IsResponding(now)) continue;
            if (_reports.TryGetValue(member, out var reports) && reports.ContainsKey(peer)) return false;
            isAnyResponding = true;
        }

        return isAnyResponding;
    }

    /// <summary>
    /// For each member, the live observers that cannot reach it. Only recent reports count. If this node hears from the member itself, only
    /// reports about its current incarnation count.
    /// </summary>
    private Dictionary<ReplicaId, List<ReplicaId>> Witnesses(long now)
    {
        var witnesses = new Dictionary<ReplicaId, List<ReplicaId>>();
        foreach (var (observer, reports) in _reports)
        {
            if (!_peers[observer].IsHeard(now)) continue;
            foreach (var (subject, report) in reports)
            {
                if (now - report.ReportedAt > _settings.SuspectAfter || !_peers.TryGetValue(subject, out var evidence)) continue;
                if (evidence.HasRefuted(report.Incarnation, now)) continue;
                if (!witnesses.TryGetValue(subject, out var observers)) witnesses.Add(subject, observers = []);
                observers.Add(observer);
            }
        }

        return witnesses;
    }

    private void RecordSuspicions(SignOfLife heartbeat, PeerEvidence sender, long now)
    {
        if (!heartbeat.IsPartial) sender.SuspectsThisNode = false;
        if (heartbeat is { IsPartial: false, Suspicions.IsEmpty: true })
        {
            _reports.Remove(heartbeat.Replica);
            return;
        }

        if (!_reports.TryGetValue(heartbeat.Replica, out var reports)) _reports.Add(heartbeat.Replica, reports = []);
        if (!heartbeat.IsPartial) reports.Clear();
        foreach (var (subject, incarnation) in heartbeat.Suspicions)
        {
            if (subject == _self)
            {
                sender.SuspectsThisNode = true;
                Refute(incarnation);
            }
            else if (_peers.TryGetValue(subject, out var evidence))
            {
                reports[subject] = (incarnation, now);
                // A node that receives nothing suspects every member. Verifying its reports would make all nodes probe each other.
                var isCredible = !sender.IsSuspected && !evidence.HasRefuted(incarnation, now);
                if (isCredible && now - evidence.RespondedAt > _settings.LateAfter) evidence.Monitor.RequestProbe();
            }
        }
    }

    /// <summary>Raises this node's incarnation, so that nodes that hear from it ignore this suspicion.</summary>
    private void Refute(Incarnation suspected)
    {
        if (suspected.Starts == _own.Starts && suspected.Count >= _own.Count) _own = _own with { Count = suspected.Count + 1 };
    }

    private ImmutableArray<Suspicion> OwnSuspicions(out bool isPartial)
    {
        var all = _suspicions;
        isPartial = all.Length > SignOfLife.SuspicionLimit;
        if (!isPartial) return all;
        var from = _suspicionOffset = (_suspicionOffset + SignOfLife.SuspicionLimit) % all.Length;
        return [.. all.Skip(from).Concat(all.Take(from)).Take(SignOfLife.SuspicionLimit)];
    }
}
