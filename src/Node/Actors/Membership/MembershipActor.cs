using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using Akka.Remote;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// <c>/user/akkakv/membership</c>: detects that the other nodes have shut this one out of their Akka cluster, and reports it when it is this node's
/// turn to join again (<see cref="NodeLife.ReportDowned"/>). If joining does not succeed, it tries other members than the seeds.
/// </summary>
/// <remarks>
/// <code>
/// ThisActorSystemQuarantinedEvent   a peer refuses all messages of this actor system
/// MemberDowned, MemberRemoved       if it concerns this node: the others have removed it
/// Look                              asks DowningWatch; joins a cluster if this node is in none
/// </code>
/// </remarks>
internal sealed class MembershipActor : ReceiveActor, IWithTimers
{
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>A node that is in no Akka cluster for this long tries to join through all members.</summary>
    private const long JoinPatienceMilliseconds = 30_000;

    private readonly NodeContext _node;
    private readonly PeerTable _peers;
    private readonly NodeLife _life;
    private readonly DowningWatch _watch;
    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>When it is this node's turn to join again; null while it is not shut out.</summary>
    private long? _rejoinsAt;

    /// <summary>When this node was last in an Akka cluster, or last tried to join one.</summary>
    private long _lastJoined;

    public MembershipActor(NodeContext node, PeerTable peers, NodeLife life)
    {
        _node = node;
        _peers = peers;
        _life = life;
        _watch = new DowningWatch(node.Self);
        _lastJoined = Now;
        Receive<ThisActorSystemQuarantinedEvent>(OnQuarantined);
        Receive<ClusterEvent.MemberDowned>(downed => OnRemoved(downed.Member));
        Receive<ClusterEvent.MemberRemoved>(removed => OnRemoved(removed.Member));
        Receive<Look>(_ => OnLook());
    }

    private sealed class Look
    {
        public static Look Instance { get; } = new();
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    private long Now => Monotonic.Milliseconds(_node.Time);

    public static Props Props(NodeContext node, PeerTable peers, NodeLife life) => Akka.Actor.Props.Create(() => new MembershipActor(node, peers, life));

    /// <inheritdoc/>
    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(ThisActorSystemQuarantinedEvent));
        _cluster.Subscribe(
            Self, ClusterEvent.SubscriptionInitialStateMode.InitialStateAsEvents, typeof(ClusterEvent.MemberDowned), typeof(ClusterEvent.MemberRemoved));
        Timers.StartPeriodicTimer(nameof(Look), Look.Instance, LookInterval);
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        Context.System.EventStream.Unsubscribe(Self);
        _cluster.Unsubscribe(Self);
    }

    private void OnQuarantined(ThisActorSystemQuarantinedEvent quarantined)
    {
        var by = quarantined.RemoteAddress;
        if (_node.Ring is { } ring && _peers.Addresses.Owners(ring).TryGetValue(new NodeAddress(by.Host ?? "", by.Port ?? 0), out var replica))
            _watch.Quarantined(replica, Now);
    }

    private void OnRemoved(Member member)
    {
        // Akka also reports this when the node leaves by itself, as at every stop.
        var isLeaving = _life.Phase == NodePhase.Stopping || CoordinatedShutdown.Get(Context.System).ShutdownReason is not null;
        if (member.UniqueAddress.Equals(_cluster.SelfUniqueAddress) && !isLeaving)
            _watch.Removed("the others have removed it from their Akka cluster");
    }

    private void OnLook()
    {
        if (_node.Ring is not { } ring || _life.Phase == NodePhase.Stopping) return;
        var (now, akka) = (Now, AkkaView.Of(_cluster, _node.Self, ring, _peers.Addresses));
        if (_watch.Look(akka, ring, replica => Heard(replica, now), now) is not { } shutOut)
        {
            _rejoinsAt = null;
            Join(akka, ring, now);
            return;
        }

        if (_rejoinsAt is null)
        {
            var wait = _life.Pace.Next(_watch.Turn, now);
            _rejoinsAt = now + (long)wait.TotalMilliseconds;
            _log.Warning("This node is shut out of the Akka cluster: {0}. It joins again in {1:0.0} s", shutOut.Reason, wait.TotalSeconds);
        }

        if (now >= _rejoinsAt) _life.ReportDowned(shutOut);
    }

    /// <summary>The latest sign of life of a member; null if it is overdue.</summary>
    private SignOfLife? Heard(ReplicaId replica, long now) =>
        now - _peers.Liveness.HeartbeatAt(replica) <= _node.Settings.Liveness.SuspectAfter ? _peers.Liveness.LatestOf(replica) : null;

    /// <summary>
    /// Keeps trying to join an Akka cluster while this node is in none: through all members of the ring, because the seeds may be gone for good.
    /// </summary>
    private void Join(AkkaView akka, Ring ring, long now)
    {
        if (akka.IsMember || _cluster.SelfMember.Status == MemberStatus.Joining) _lastJoined = now;
        if (now - _lastJoined < JoinPatienceMilliseconds) return;
        _lastJoined = now;
        var others = ring.Members.Where(member => member.ReplicaId != _node.Self).ToList();
        var isAnybodyIn = others.Any(member => Heard(member.ReplicaId, now) is { AkkaMembers: > 0 });
        var heard = others.Where(member => Heard(member.ReplicaId, now) is not null).ToList();
        if (!isAnybodyIn && 2 * (heard.Count + 1) > others.Count + 1 && heard.All(member => member.ReplicaId > _node.Self))
        {
            // After a stop of all nodes, Akka lets only the first seed form a new cluster, and that node is missing. So the member with the lowest
            // replica id does it, once a majority of the ring is there.
            _log.Warning("No member is in an Akka cluster, and no seed node forms one. This node forms it");
            _cluster.Join(_cluster.SelfAddress);
        }
        else
        {
            _cluster.JoinSeedNodes(others.Select(_peers.Addresses.Of).Select(at => new Address(_cluster.SelfAddress.Protocol, Context.System.Name, at.Host, at.Port)));
        }
    }
}
