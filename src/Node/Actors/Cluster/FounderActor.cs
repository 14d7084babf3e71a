using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The cluster singleton that proposes the first ring once the expected number of nodes is present. The nodes decide it with votes that
/// they persist, so it is safe for a founder to die or for two to run at once.
/// </summary>
/// <remarks>
/// <code>
/// Step              while there is no ring: queries which nodes are present, and retries missing votes (FoundingProposal)
/// RingAnswer        a node is present; it may have a ring
/// LaneHello         the features of a node's release; arrives before its RingAnswer
/// RingPromise, RingAccepted, RingReject   the votes
/// RingDecided, RingNotice                 a node already has a ring
/// </code>
/// </remarks>
internal sealed class FounderActor : ReceiveActor, IWithTimers
{
    private static readonly TimeSpan StepInterval = TimeSpan.FromMilliseconds(300);

    private readonly NodeContext _node;
    private readonly NodeDisk _disk;
    private readonly NodeLifecycle _life;
    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Dictionary<ulong, IActorRef> _keepers = [];
    private readonly FoundingProposal _proposal;
    private readonly HashSet<string> _warnings = [];
    private string? _obstacle;
    private bool _isFounded;

    public FounderActor(NodeContext node, NodeDisk disk, PeerTable peers, NodeLifecycle life)
    {
        _node = node;
        _disk = disk;
        _life = life;
        // Like the other settings of the first ring, the founder's listener setting applies to the whole cluster.
        var rules = ConflictRuleSettings.OfFirstRing(node.Settings);
        _proposal = new FoundingProposal(
            node.Self, node.Settings.Cluster with { ConflictRules = rules }, disk.Directory.ReadVote().Promised.Round, Random.Shared,
            (to, message) => _keepers[to].Tell(message, Self))
        {
            Validate = peers.Features.Validate,
            Has = peers.Features.Has,
            VersionOf = peers.Features.VersionOf,
            UtcNow = node.Time.GetUtcNow,
        };
        Receive<Step>(_ => OnStep());
        Receive<LaneHello>(peers.Features.Note);
        Receive<RingAnswer>(OnPresent);
        Receive<RingPromise>(OnVote);
        Receive<RingAccepted>(OnVote);
        Receive<RingReject>(OnVote);
        Receive<RingDecided>(_ => _isFounded = true);
        Receive<RingNotice>(_ => _isFounded = true);
    }

    private sealed class Step;

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    private long Now => Monotonic.Milliseconds(_node.Time);

    public static Props Props(NodeContext node, NodeDisk disk, PeerTable peers, NodeLifecycle life) =>
        Akka.Actor.Props.Create(() => new FounderActor(node, disk, peers, life));

    /// <inheritdoc/>
    protected override void PreStart() => Timers.StartPeriodicTimer(nameof(Step), new Step(), StepInterval);

    private void OnStep()
    {
        // A node that belongs to a cluster but has no ring has lost the file. It gets the ring from the other nodes.
        if (_node.Ring is not null || _isFounded || _disk.Directory.ClusterId is not null)
        {
            Timers.Cancel(nameof(Step));
            return;
        }

        foreach (var member in _cluster.State.Members)
            Context.ActorSelection(new RootActorPath(member.Address) + RingKeeperActor.Path).Tell(new RingQuery(_life.Card()));
        _proposal.Step(Now);
        Report();
    }

    private void OnPresent(RingAnswer response)
    {
        if (response.Ring.Length > 0)
        {
            // A ring exists, so no other may be created. The ring keepers spread it to all nodes.
            _isFounded = true;
            return;
        }

        _keepers[response.Card.Replica] = Sender;
        _proposal.Present(response.Card, Now);
    }

    private void OnVote(IControlMessage vote)
    {
        if (!_isFounded) _proposal.OnVote(vote, Now);
    }

    private void Report()
    {
        foreach (var warning in _proposal.Warnings.Where(_warnings.Add)) _log.Warning("{0}", warning);
        if (_proposal.Obstacle == _obstacle) return;
        _obstacle = _proposal.Obstacle;
        if (_obstacle is null) return;
        _life.WaitingFor = _obstacle;
        _log.Error("The first ring is waiting for {0}", _obstacle);
    }
}
