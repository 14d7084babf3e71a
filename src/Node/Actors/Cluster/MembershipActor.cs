using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using Akka.Remote;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// <c>/user/akkakv/membership</c>: detects that the other nodes have downed this node, and triggers a rejoin after a backoff
/// (<see cref="NodeLifecycle.ReportDowned"/>). If joining through the seed nodes fails, it tries the other ring members.
/// </summary>
/// <remarks>
/// <code>
/// ThisActorSystemQuarantinedEvent   a peer rejects all messages from this actor system
/// MemberDowned, MemberRemoved       if about this node: the other nodes have downed it
/// Tick                              checks DowningDetector; joins a cluster if this node is not in one
/// </code>
/// </remarks>
internal sealed class MembershipActor : ReceiveActor, IWithTimers
{
    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>After this long outside any Akka cluster, the node tries to join through all ring members.</summary>
    private const long JoinTimeoutMilliseconds = 30_000;

    private readonly NodeContext _node;
    private readonly PeerTable _peers;
    private readonly NodeLifecycle _life;
    private readonly DowningDetector _watch;
    private readonly AkkaViewCache _akka;
    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>When this node will rejoin; null unless it has been downed.</summary>
    private long? _rejoinsAt;

    /// <summary>When this node was last in an Akka cluster, or last tried to join one.</summary>
    private long _lastJoined;

    public MembershipActor(NodeContext node, PeerTable peers, NodeLifecycle life)
    {
        _node = node;
        _peers = peers;
        _life = life;
        _watch = new DowningDetector(node.Self);
        _akka = new AkkaViewCache(_cluster, node.Self, peers.Addresses);
        _lastJoined = Now;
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
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        Context.System.EventStream.Unsubscribe(Self);
        _cluster.Unsubscribe(Self);
    }

    private void OnQuarantined(ThisActorSystemQuarantinedEvent quarantined)
    {
        var by = new NodeAddress(quarantined.RemoteAddress.Host ?? "", quarantined.RemoteAddress.Port ?? 0);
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
            Join(akka, ring, now);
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

    /// <summary>Keeps trying to join an Akka cluster. It tries all ring members, because the seed nodes may be permanently gone.</summary>
    private void Join(AkkaView akka, Ring ring, long now)
    {
        if (akka.IsMember || _cluster.SelfMember.Status == MemberStatus.Joining) _lastJoined = now;
        if (now - _lastJoined < JoinTimeoutMilliseconds) return;
        _lastJoined = now;
        var others = ring.Members.Where(member => member.ReplicaId != _node.Self).ToList();
        var isAnyMemberJoined = others.Any(member => RecentHeartbeat(member.ReplicaId, now) is { AkkaMembers: > 0 });
        var alive = others.Where(member => RecentHeartbeat(member.ReplicaId, now) is not null).ToList();
        if (!isAnyMemberJoined && 2 * (alive.Count + 1) > others.Count + 1 && alive.All(member => member.ReplicaId > _node.Self))
        {
            // After a full shutdown, Akka lets only the first seed node form a new cluster, and that node is missing. The member with the
            // lowest replica ID forms it instead, once a majority of the ring is running.
            _log.Warning("No member is in an Akka cluster and no seed node has formed one. Forming a new Akka cluster on this node");
            _cluster.Join(_cluster.SelfAddress);
        }
        else
        {
            _cluster.JoinSeedNodes(others.Select(_peers.Addresses.Of)
                .Select(at => new Address(_cluster.SelfAddress.Protocol, Context.System.Name, at.Host, at.Port)));
        }
    }
}
