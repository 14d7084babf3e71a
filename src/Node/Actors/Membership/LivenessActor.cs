using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// <c>/user/akkakv/liveness</c>: exchanges heartbeats with all other members and reports the failure detector's verdicts
/// (<see cref="Liveness"/>). It runs on a dedicated thread, so heartbeats stay on time under full load.
/// </summary>
/// <remarks>
/// <code>
/// Tick          feeds lane and Akka state to Liveness, reports changed verdicts, and sends a heartbeat to each member
/// SignOfLife    a member's heartbeat -> Liveness
/// </code>
/// </remarks>
internal sealed class LivenessActor : ReceiveActor, IWithTimers
{
    private const string Name = "liveness";

    private readonly NodeContext _node;
    private readonly PeerTable _peers;
    private readonly NodeLife _life;
    private readonly RequestPath _path;
    private readonly Liveness _liveness;
    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>
    /// The other members' liveness actors, cached for ring <see cref="_ringEpoch"/> and address version <see cref="_addressVersion"/>.
    /// </summary>
    private readonly Dictionary<ReplicaId, IActorRef> _others = [];
    private readonly SilentNodes<ReplicaId> _silent = new();
    private long _ringEpoch;
    private int _addressVersion;

    public LivenessActor(NodeContext node, PeerTable peers, NodeLife life, RequestPath path)
    {
        _node = node;
        _peers = peers;
        _life = life;
        _path = path;
        _liveness = peers.Liveness;
        Receive<Tick>(_ => OnTick());
        Receive<SignOfLife>(OnHeartbeat);
    }

    private sealed class Tick
    {
        public static Tick Instance { get; } = new();
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    private long Now => Monotonic.Milliseconds(_node.Time);

    /// <summary>Creates the actor under the name that the configuration and the other members expect.</summary>
    public static IActorRef Start(IActorContext context, NodeContext node, PeerTable peers, NodeLife life, RequestPath path) =>
        context.ActorOf(Props.Create(() => new LivenessActor(node, peers, life, path)), Name);

    /// <inheritdoc/>
    protected override void PreStart() => Timers.StartPeriodicTimer(
        nameof(Tick), Tick.Instance, TimeSpan.Zero, TimeSpan.FromMilliseconds(_node.Settings.Liveness.Interval));

    private void OnTick()
    {
        if (_node.Ring is not { } ring) return;
        UpdateAddresses(ring);
        var (now, akka) = (Now, AkkaView.Of(_cluster, _node.Self, ring, _peers.Addresses));
        foreach (var peer in _others.Keys) _liveness.Lane(peer, _peers.States.TryGetValue(peer, out var state) && state.IsOpen, now);
        _liveness.Hint(akka.Members.Where(member => member.IsUnreachable).Select(member => member.Replica).OfType<ReplicaId>());
        foreach (var changed in _liveness.Tick(now))
        {
            ReportVerdict(ring, changed);
            // The lane can stay open when only one direction is cut. Requests or responses are then lost, so notify their senders.
            if (changed.Kind == StandingKind.Up) continue;
            foreach (var sender in _path.Senders) sender.Tell(new PeerLost(changed.Replica));
        }

        // Lane traffic keeps a member up even if its Akka association is broken, but ring changes need the association.
        var responding = _liveness.Standings.Select(standing =>
            (standing.Replica, standing.Kind == StandingKind.Up && _liveness.ExchangesHeartbeats(standing.Replica, now)));
        foreach (var replica in _silent.Due(responding, now)) Reconnect(ring, replica);
        foreach (var (peer, other) in _others) other.Tell(CreateHeartbeat(peer, akka, now));
        _ = _life.NotReadyReason();
    }

    /// <summary>Closes Akka's connection to a member that has long been silent, because it may be open but dead.</summary>
    private void Reconnect(Ring ring, ReplicaId replica)
    {
        if (ring.MemberOf(replica) is not { } member) return;
        var at = _peers.Addresses.Of(member);
        if (OutgoingConnections.Of(Context.System).CloseUnlessNew(at.Host, at.Port))
            _log.Info("{0} is not responding to heartbeats; reopening the Akka connection to it", member.Name);
    }

    private SignOfLife CreateHeartbeat(ReplicaId peer, AkkaView akka, long now) => _liveness.HeartbeatFor(peer, now) with
    {
        AkkaUid = akka.SelfUid,
        AkkaMembers = akka.Connected.Length,
        AkkaLowest = akka.Lowest,
        SharesAkka = _liveness.LatestOf(peer) is { } latest && akka.Holds(peer, latest.AkkaUid),
    };

    private void OnHeartbeat(SignOfLife heartbeat)
    {
        if (_liveness.OnHeartbeat(heartbeat, Now) is not { } late) return;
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

    private void ReportVerdict(Ring ring, PeerStanding standing)
    {
        var name = ring.MemberOf(standing.Replica)?.Name ?? standing.Replica.ToString();
        var witnesses = string.Join(" and ", standing.Witnesses.Select(witness => ring.MemberOf(witness)?.Name ?? witness.ToString()));
        _node.Meters.LivenessChanges.Add(1, new KeyValuePair<string, object?>("verdict", standing.Kind.ToString().ToLowerInvariant()));
        switch (standing.Kind)
        {
            case StandingKind.Up:
                _log.Info("{0} is up", name);
                _node.Events.Add("member-up", $"{name} is up");
                break;
            case StandingKind.Suspected:
                _log.Warning("{0} is suspected by this node only: {1}", name, standing.Reason);
                _node.Events.Add("member-suspected", $"{_node.Settings.Name} cannot reach {name}");
                break;
            case StandingKind.Down:
                _log.Warning("{0} is down (reported by {1}): {2}", name, witnesses, standing.Reason);
                _node.Events.Add("member-down", witnesses.Length > 0 ? $"{name} is down (reported by {witnesses})" : $"{name} is down");
                break;
        }
    }
}
