using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using Akka.Remote;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// <c>/user/akkakv/membership</c>: detects that the other nodes have downed this node, and triggers a rejoin after a backoff
/// (<see cref="NodeLifecycle.ReportDowned"/>). Its child, <see cref="JoinActor"/>, joins the Akka cluster.
/// </summary>
/// <remarks>
/// <code>
/// ThisActorSystemQuarantinedEvent   a peer rejects all messages from this actor system
/// MemberDowned, MemberRemoved       if about this node: the other nodes have downed it
/// Tick                              checks DowningDetector
/// </code>
/// </remarks>
internal sealed class MembershipActor : ReceiveActor, IWithTimers
{
    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(500);

    private readonly NodeContext _node;
    private readonly PeerTable _peers;
    private readonly NodeLifecycle _life;
    private readonly DowningDetector _watch;
    private readonly AkkaViewCache _akka;
    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>When this node will rejoin; null unless it has been downed.</summary>
    private long? _rejoinsAt;

    public MembershipActor(NodeContext node, PeerTable peers, NodeLifecycle life)
    {
        _node = node;
        _peers = peers;
        _life = life;
        _watch = new DowningDetector(node.Self);
        _akka = new AkkaViewCache(_cluster, node.Self, peers.Addresses);
        Receive<ThisActorSystemQuarantinedEvent>(OnQuarantined);
        Receive<ClusterEvent.MemberDowned>(downed => OnRemoved(downed.Member));
        Receive<ClusterEvent.MemberRemoved>(removed => OnRemoved(removed.Member));
        Receive<Tick>(_ => OnTick());
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    private long Now => Monotonic.Milliseconds(_node.Time);

    public static Props Props(NodeContext node, PeerTable peers, NodeLifecycle life) =>
        Akka.Actor.Props.Create(() => new MembershipActor(node, peers, life));

    /// <inheritdoc/>
    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(ThisActorSystemQuarantinedEvent));
        _cluster.Subscribe(
            Self, ClusterEvent.SubscriptionInitialStateMode.InitialStateAsEvents,
            typeof(ClusterEvent.MemberDowned), typeof(ClusterEvent.MemberRemoved));
        Timers.StartPeriodicTimer(nameof(Tick), Tick.Instance, TickInterval);
        Context.ActorOf(JoinActor.Props(_node, _peers, _life), "join");
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        Context.System.EventStream.Unsubscribe(Self);
        _cluster.Unsubscribe(Self);
    }

    private void OnQuarantined(ThisActorSystemQuarantinedEvent quarantined)
    {
        var by = NodeAddress.Of(quarantined.RemoteAddress);
        if (_life.ForeignNodes.Current.Any(foreign => foreign.Address == by)) return;
        if (_node.Ring is { } ring && _peers.Addresses.Owners(ring).TryGetValue(by, out var replica))
            _watch.Quarantined(replica, Now);
    }

    private void OnRemoved(Member member)
    {
        // Akka also reports this when the node leaves voluntarily, as it does on every shutdown.
        var isLeaving = _life.Phase == NodePhase.Stopping || CoordinatedShutdown.Get(Context.System).ShutdownReason is not null;
        if (member.UniqueAddress.Equals(_cluster.SelfUniqueAddress) && !isLeaving)
            _watch.Removed("the other nodes removed it from the Akka cluster");
    }

    private void OnTick()
    {
        if (_node.Ring is not { } ring || _life.Phase == NodePhase.Stopping) return;
        var (now, akka) = (Now, _akka.Get(ring));
        _life.UseAkkaView(akka);
        // Joining and rejoining depend on the Akka state in every member's heartbeat, but a large cluster exchanges few heartbeats.
        if (!akka.IsMember || _watch.IsInDoubt) _peers.Liveness.ProbeAll();
        if (_watch.Check(akka, ring, replica => RecentHeartbeat(replica, now), now) is not { } downed)
        {
            _rejoinsAt = null;
            return;
        }

        if (_rejoinsAt is null)
        {
            var wait = _life.RejoinBackoff.Next(_watch.RejoinPosition, now);
            _rejoinsAt = now + (long)wait.TotalMilliseconds;
            _log.Warning("This node was downed: {0}. Rejoining the Akka cluster in {1:0.0} s", downed.Reason, wait.TotalSeconds);
        }

        if (now >= _rejoinsAt) _life.ReportDowned(downed);
    }

    /// <summary>A member's latest heartbeat; null if it is not recent.</summary>
    private SignOfLife? RecentHeartbeat(ReplicaId replica, long now) =>
        now - _peers.Liveness.HeartbeatAt(replica) <= _node.Settings.Liveness.SuspectAfter ? _peers.Liveness.LatestOf(replica) : null;
}
