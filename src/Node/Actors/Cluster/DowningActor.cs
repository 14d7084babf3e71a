using Akka.Actor;
using Akka.Cluster;
using Akka.Event;

namespace AkkaKv.Node;

/// <summary>Checks once a second which nodes must be removed from the Akka cluster, and downs them.</summary>
internal sealed class DowningActor : ReceiveActor, IWithTimers
{
    private static readonly TimeSpan TickInterval = TimeSpan.FromSeconds(1);

    private readonly Cluster _cluster;
    private readonly NodeContext _node;
    private readonly PeerTable _peers;
    private readonly RingMajorityDowning _downing;
    private readonly AkkaViewCache _akka;
    private readonly ILoggingAdapter _log = Context.GetLogger();

    public DowningActor(Cluster cluster, NodeContext node, PeerTable peers)
    {
        _cluster = cluster;
        _node = node;
        _peers = peers;
        _downing = new RingMajorityDowning(node.Settings.Membership.DownAfter);
        _akka = new AkkaViewCache(cluster, node.Self, peers.Addresses);
        Receive<Tick>(_ => OnTick());
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PreStart() => Timers.StartPeriodicTimer(nameof(Tick), Tick.Instance, TickInterval);

    private void OnTick()
    {
        if (_node.Ring is not { } ring) return;
        var akka = _akka.Get(ring);
        if (!akka.IsMember) return;
        var now = Monotonic.Milliseconds(_node.Time);
        var downings = _downing.Decide(akka, ring, _peers.Liveness, _peers.IsReachable, now, out var withheld);
        foreach (var downing in downings)
        {
            _log.Warning("Removing {0} from the Akka cluster: {1}", downing.Address, downing.Reason);
            _node.Meters.Downings.Add(1);
            _cluster.Down(downing.Address);
        }

        foreach (var address in withheld)
        {
            _log.Warning(
                "{0} has been unreachable for a long time, but stays in the Akka cluster because this node cannot reach a majority of " +
                "the ring. Data is still served, but restarted nodes cannot join the Akka cluster until that node returns.", address);
        }
    }
}
