using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// <c>/user/akkakv/liveness</c>: exchanges heartbeats with other members and reports the failure detector's verdicts
/// (<see cref="Liveness"/>). It runs on a dedicated thread, so heartbeats stay on time under full load.
/// </summary>
/// <remarks>
/// <code>
/// Tick          feeds lane and Akka state to Liveness, reports changed verdicts, and sends the heartbeats that are due
/// SignOfLife    a member's heartbeat -> Liveness; a reply, unless the member gets regular heartbeats;
///               without a ring: MemberCalled -> the ring keeper
/// </code>
/// </remarks>
internal sealed class LivenessActor : ReceiveActor, IWithTimers
{
    private const string Name = "liveness";
    private const long SpaceExchangeMilliseconds = 10_000;

    private readonly NodeContext _node;
    private readonly PeerTable _peers;
    private readonly NodeLifecycle _life;
    private readonly RequestPath _path;
    private readonly Liveness _liveness;
    private readonly AkkaViewCache _akka;
    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>
    /// The other members' liveness actors, cached for ring <see cref="_ringEpoch"/> and address version <see cref="_addressVersion"/>.
    /// </summary>
    private readonly Dictionary<ReplicaId, IActorRef> _others = [];
    private readonly SilentNodes<ReplicaId> _silent = new();
    private AkkaView? _view;
    private long _ringEpoch;
    private int _addressVersion;
    private (SpaceLevel Own, long At) _spaceExchange;

    public LivenessActor(NodeContext node, PeerTable peers, NodeLifecycle life, RequestPath path)
    {
        _node = node;
        _peers = peers;
        _life = life;
        _path = path;
        _liveness = peers.Liveness;
        _akka = new AkkaViewCache(_cluster, node.Self, peers.Addresses);
        Receive<Tick>(_ => OnTick());
        Receive<SignOfLife>(OnHeartbeat);
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    private long Now => Monotonic.Milliseconds(_node.Time);

    /// <summary>Creates the actor under the name that the configuration and the other members expect.</summary>
    public static IActorRef Start(IActorContext context, NodeContext node, PeerTable peers, NodeLifecycle life, RequestPath path) =>
        context.ActorOf(Props.Create(() => new LivenessActor(node, peers, life, path)), Name);

    /// <inheritdoc/>
    protected override void PreStart() => Timers.StartPeriodicTimer(
        nameof(Tick), Tick.Instance, TimeSpan.Zero, TimeSpan.FromMilliseconds(_node.Settings.Liveness.Interval));

    private void OnTick()
    {
        if (_node.Ring is not { } ring) return;
        UpdateAddresses(ring);
        var (now, akka) = (Now, _akka.Get(ring));
        foreach (var peer in _others.Keys)
            _liveness.Lane(peer, _peers.States.GetValueOrDefault(peer) is { IsOpen: true }, now);
        if (akka != _view)
            _liveness.Hint(akka.Members.Where(member => member.IsUnreachable).Select(member => member.Replica).OfType<ReplicaId>());
        _view = akka;
        ExchangeSpaceLevels(now);
        foreach (var changed in _liveness.Tick(now, _node.Time.GetUtcNow()))
        {
            ReportVerdict(ring, changed);
            // The lane can stay open when only one direction is cut. Requests or responses are then lost, so notify their senders.
            if (changed.Kind == HealthState.Up) continue;
            _path.Senders.TellAll(new PeerLost(changed.Replica), Self);
        }

        // Lane traffic keeps a member up even if its Akka association is broken, but ring changes need the association.
        foreach (var replica in _silent.Due(_liveness.Echoes(now), now)) Reconnect(ring, replica);
        foreach (var peer in _liveness.Recipients)
        {
            Send(peer, _liveness.HeartbeatFor(peer, now), akka);
            // An idle lane would take seconds to notice that it must send heartbeats too.
            if (_peers.States.GetValueOrDefault(peer) is { IsAsleep: true } && _liveness.IsMonitored(peer, now))
                _path.LaneOf(peer)?.Tell(LaneTick.Instance);
        }

        _ = _life.NotReadyReason();
    }

    /// <summary>In a large cluster, most members exchange no regular heartbeats, but they must learn of full and freed disks.</summary>
    private void ExchangeSpaceLevels(long now)
    {
        var own = _peers.Space.Own;
        var isRepeatDue = _peers.Space.IsAnyShort && now - _spaceExchange.At >= SpaceExchangeMilliseconds;
        if (own == _spaceExchange.Own && !isRepeatDue) return;
        _spaceExchange = (own, now);
        _liveness.ProbeAll();
    }

    /// <summary>Closes Akka's connection to a member that has long been silent, because it may be open but dead.</summary>
    private void Reconnect(Ring ring, ReplicaId replica)
    {
        if (ring.MemberOf(replica) is not { } member) return;
        var at = _peers.Addresses.Of(member);
        if (OutgoingConnections.Of(Context.System).CloseUnlessNew(at.Host, at.Port))
            _log.Info("{0} is not responding to heartbeats; reopening the Akka connection to it", member.Name);
    }

    private void Send(ReplicaId peer, SignOfLife heartbeat, AkkaView akka)
    {
        if (!_others.TryGetValue(peer, out var other)) return;
        _node.Meters.HeartbeatsSent.Add(1, new KeyValuePair<string, object?>("channel", "akka"));
        other.Tell(heartbeat with
        {
            Space = _peers.Space.Own,
            IsLoading = _life.IsLoading,
            AkkaUid = akka.SelfUid,
            AkkaMembers = akka.Connected.Length,
            AkkaLowest = akka.Lowest,
            SharesAkka = _liveness.LatestOf(peer) is { } latest && akka.Holds(peer, latest.AkkaUid),
        });
    }

    private void OnHeartbeat(SignOfLife heartbeat)
    {
        if (_node.Ring is null) Context.ActorSelection(RingKeeperActor.Path).Tell(new MemberCalled(Sender.Path.Address));
        var now = Now;
        var lateness = _liveness.OnHeartbeat(heartbeat, now);
        if (_liveness.LatestOf(heartbeat.Replica) is { } latest) _peers.Space.Set(latest.Replica, latest.Space);
        if (_view is not null && _liveness.ReplyTo(heartbeat, now) is { } reply) Send(heartbeat.Replica, reply, _view);
        if (lateness is not { } late) return;
        _peers.Lateness.Add(late);
        _node.Meters.HeartbeatLateness.Record(late);
    }

    /// <summary>Looks up the other members again after the ring or an address has changed.</summary>
    private void UpdateAddresses(Ring ring)
    {
        var addresses = _peers.Addresses.Version;
        if (_ringEpoch == ring.Document.Epoch && _addressVersion == addresses) return;
        (_ringEpoch, _addressVersion) = (ring.Document.Epoch, addresses);
        _others.Clear();
        var provider = ((ExtendedActorSystem)Context.System).Provider;
        foreach (var member in ring.Members.Where(member => member.ReplicaId != _node.Self))
        {
            var at = _peers.Addresses.Of(member);
            _others[member.ReplicaId] = provider.ResolveActorRef(
                $"{_cluster.SelfAddress.Protocol}://{Context.System.Name}@{at.Host}:{at.Port}/user/akkakv/{Name}");
        }
    }

    private void ReportVerdict(Ring ring, PeerHealth health)
    {
        var name = ring.MemberOf(health.Replica)?.Name ?? health.Replica.ToString();
        var witnesses = Phrases.List(health.Witnesses.Select(witness => ring.MemberOf(witness)?.Name ?? witness.ToString()));
        _node.Meters.LivenessChanges.Add(1, new KeyValuePair<string, object?>("verdict", health.Kind.ToString().ToLowerInvariant()));
        switch (health.Kind)
        {
            case HealthState.Up:
                _log.Info("{0} is up", name);
                _node.Events.Add("member-up", $"{name} is up");
                break;
            case HealthState.Suspected:
                _log.Warning("{0} is suspected, but not confirmed to be down: {1}", name, health.Reason);
                _node.Events.Add("member-suspected", $"{_node.Settings.Name} cannot reach {name}");
                break;
            case HealthState.Down:
                _log.Warning("{0} is down (reported by {1}): {2}", name, witnesses, health.Reason);
                _node.Events.Add("member-down", witnesses.Length > 0 ? $"{name} is down (reported by {witnesses})" : $"{name} is down");
                break;
        }
    }
}
