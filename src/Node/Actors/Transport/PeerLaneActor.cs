using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The actors that get what a peer sends on its lane.</summary>
internal sealed record LaneReceivers(RequestPath Path, IActorRef Repair, IActorRef Handoff, IActorRef RingKeeper);

/// <summary>
/// The lane to one other member of the ring: carries the requests and answers of both directions. Performs the handshake, notices when the peer is
/// gone, and exchanges frames for the <see cref="LaneProtocol"/>.
/// </summary>
/// <remarks>
/// <para>The other end is the peer's lane to this node. Each end opens its own direction with a hello that names cluster, replica and
/// session. Frames of any other session are refused, so a message that was meant for a dead process never reaches its successor. No message is
/// repeated: when the lane is lost, all senders of requests are told (<see cref="PeerLost"/>), and ask another replica.</para>
/// <para>A hello also says how far the sender's stores are synced, and is repeated on an open lane for that. A peer is refused, with the
/// reason, if its disk is older than this node has seen it before, or if its replica id was removed from the ring (<see cref="PeerMemories"/>,
/// <see cref="LaneVerdict"/>). In return, each peer that welcomes this node confirms this node's own disk (<see cref="IdentityCheck"/>).</para>
/// <code>
/// LaneWork       a request for the peer       -> the peer's answer, or a refusal from this lane
/// Answer         to a request of the peer     -> the peer
/// Batch          of either
/// LaneHello      of the peer                  -> LaneWelcome or LaneRefused
/// LaneWelcome    opens the direction to the peer
/// LaneRefused    closes it, and may stop this node
/// LaneFrame      of the peer                  -> stores, coordinators, senders of requests; LaneAck
/// LaneAck        makes room for more frames
/// LanePump       sends the messages of this turn
/// LaneTick       a heartbeat while the lane is open, a hello while it is closed
/// RingChanged    requests that waited for this ring go on
/// </code>
/// </remarks>
internal sealed partial class PeerLaneActor : ActorBase, ILanePort, IWithTimers
{
    private const string NamePrefix = "lane-";

    /// <summary>How often the hello is repeated on an open lane, to say how far the stores are synced.</summary>
    private const long ProgressMilliseconds = 2_000;

    private readonly NodeContext _node;
    private readonly NodeDisk _disk;
    private readonly PeerTable _peers;
    private readonly NodeLife _life;
    private readonly LaneReceivers _receivers;
    private readonly LaneProtocol _lane;
    private RingMember _peer;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private ulong _offeredSession;
    private ulong _peerSession;
    private bool _isOpenFromThere;
    private ulong _peerStarts;
    private ulong _peerProcess;
    private long _saidHelloAt;

    /// <summary>Since when the peer has refused this node because another process with its replica id is alive; null if it does not.</summary>
    private long? _occupiedSince;
    private long _lastHeard;
    private long _lastSent;
    private long _peerRingEpoch;

    public PeerLaneActor(NodeContext node, NodeDisk disk, PeerTable peers, NodeLife life, LaneReceivers receivers, RingMember peer)
    {
        _node = node;
        _disk = disk;
        _peers = peers;
        _life = life;
        _receivers = receivers;
        _peer = peer;
        _lane = new LaneProtocol(this, node.Settings.Lanes, node.Time, () => node.Ring) { PeerName = peer.Name };
        _peers.Outboxes[peer.ReplicaId] = _lane.Outbox;
        _peerAddress = peers.Addresses.Of(peer);
        _remote = RemoteAt(_peerAddress);
        _peers.States[peer.ReplicaId] = new PeerState(false, "not heard yet");
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    private long Now => Monotonic.Milliseconds(_node.Time);

    /// <summary>True once the peer was removed from the ring.</summary>
    private bool IsRemoved => _node.Ring is { } ring && ring.MemberOf(_peer.ReplicaId) is null;

    /// <summary>Why this node wants no lane to the peer; null if it does.</summary>
    private string? WhyClosed => IsRemoved ? "it was removed from the ring"
        : _peers.CutLinks.IsCut(_peerAddress) ? "the link is cut for a trial"
        : null;

    private long RingEpoch => _node.Ring?.Document.Epoch ?? 0;

    /// <summary>The name of a lane's actor.</summary>
    /// <param name="replica">The replica at the other end.</param>
    public static string NameOf(ReplicaId replica) => $"{NamePrefix}{replica}";

    public static Props Props(NodeContext node, NodeDisk disk, PeerTable peers, NodeLife life, LaneReceivers receivers, RingMember peer) =>
        Akka.Actor.Props.Create(() => new PeerLaneActor(node, disk, peers, life, receivers, peer));

    /// <inheritdoc/>
    protected override bool Receive(object message)
    {
        switch (message)
        {
            case LaneFrame frame:
                OnFrame(frame);
                return true;
            case Batch<LaneWork> batch:
                foreach (var work in batch.Items) OnWork(work);
                return true;
            case LaneWork work:
                OnWork(work);
                return true;
            case Batch<Answer> batch:
                foreach (var answer in batch.Items) _lane.Answer(answer);
                return true;
            case Answer answer:
                _lane.Answer(answer);
                return true;
            case LanePump:
                OnPump();
                return true;
            case LaneAck ack:
                OnAck(ack);
                return true;
            case LaneTick:
                OnTick();
                return true;
            case LaneHello hello:
                OnHello(hello);
                return true;
            case LaneWelcome welcome:
                OnWelcome(welcome);
                return true;
            case LaneRefused refused:
                OnRefused(refused);
                return true;
            case DisassociatedEvent lost:
                OnDisassociated(lost);
                return true;
            case RingChanged changed:
                OnRing(changed.Ring);
                return true;
            default:
                return ReceiveConnection(message);
        }
    }

    /// <inheritdoc/>
    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(DisassociatedEvent));
        Timers.StartPeriodicTimer(nameof(LaneTick), LaneTick.Instance, TimeSpan.Zero, _node.Settings.LaneHeartbeat);
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        Context.System.EventStream.Unsubscribe(Self);
        CloseIncoming();
        CloseOutgoing();
        _peers.States[_peer.ReplicaId] = new PeerState(false, "this node is stopping");
    }

    private void OnRing(Ring ring)
    {
        _peer = ring.MemberOf(_peer.ReplicaId) ?? _peer;
        _lane.PeerName = _peer.Name;
        _lane.UseRing();
        Flush();
    }

    private void OnWork(LaneWork work)
    {
        if (_lane.Ask(work) is { } refusal) Sender.Tell(new Answer(work.Number, refusal));
    }

    private void OnHello(LaneHello hello)
    {
        var cluster = _node.Ring?.Document.ClusterId;
        var refusal = hello.Version != LaneHello.ProtocolVersion ? $"this node speaks version {LaneHello.ProtocolVersion} of the lane protocol, not {hello.Version}"
            : hello.ClusterId != cluster ? $"this node belongs to the cluster {cluster}, not {hello.ClusterId}"
            : IsMeantForAnother(Sender) ? $"this is {_node.Settings.Name}, at an address that was another member's"
            : hello.Replica != _peer.ReplicaId ? $"the ring knows this address as {_peer.Name} ({_peer.ReplicaId}), not as {hello.Name} ({hello.Replica})"
            : _peers.Features.RefusalOf(hello);
        if (refusal is not null)
        {
            Sender.Tell(new LaneRefused(hello.Session, refusal));
            return;
        }

        if (VerdictOn(hello, out var why) is var verdict and not LaneVerdict.None)
        {
            if (verdict is LaneVerdict.Outdated or LaneVerdict.Doubtful or LaneVerdict.Repeated)
                _peers.OutdatedDisks[_peer.ReplicaId] = new OutdatedDisk(_peer.Name, why, _node.Time.GetUtcNow());
            _log.Warning("The lane of {0} is refused ({1}): {2}", hello.Name, verdict, why);
            Sender.Tell(new LaneRefused(hello.Session, why) { Verdict = verdict });
            return;
        }

        _peers.OutdatedDisks.TryRemove(_peer.ReplicaId, out _);
        _peers.Memories.Note(hello);
        _peers.Addresses.NoteLane(_peer.ReplicaId, hello.LanePort);
        _peerProcess = hello.Process;

        _node.Clocks.Observe(_peer.ReplicaId, hello.PhysicalMilliseconds);
        if (hello.RingEpoch > RingEpoch) ((ILanePort)this).IsBehind(hello.RingEpoch);
        // The peer has restarted, so the requests that this node sent to it are lost.
        if (_lane.Outbox.IsOpen && hello.Starts != _peerStarts) Lose("the peer was started again");
        _peerStarts = hello.Starts;
        _peerSentAt = hello.PhysicalMilliseconds;
        _lastHeard = Now;
        NoteSender();
        if (hello.Session != _peerSession)
        {
            CloseIncoming();
            // The direction from the peer was interrupted. Answers may be lost, even if the direction to the peer has stayed open.
            if (_peerSession != 0 && _lane.Outbox.IsOpen) TellLost();
            _lane.OpenFromThere(hello.Session);
            NoteFromThere(false, hello.RingEpoch);
            // The peer may hold hints for writes that this node has missed. Until it reports them, this node must assume that it does.
            _peers.CatchUp.Opened(_peer.ReplicaId);
        }

        _peerSession = hello.Session;
        Sender.Tell(new LaneWelcome(hello.Session, Hello(hello.Session)) { HasWitnessedRestart = hello.Starts == _witnessedStart + 1 });
        if (!_lane.Outbox.IsOpen) SayHello();
    }

    private void OnWelcome(LaneWelcome welcome)
    {
        if (welcome.Session != _offeredSession) return;
        if (welcome.Self.Replica != _peer.ReplicaId || welcome.Self.ClusterId != _node.Ring?.Document.ClusterId) return;
        _occupiedSince = null;
        _disk.Identity.Confirmed(_peer.ReplicaId, welcome.HasWitnessedRestart);
        _life.LookAtIdentity();
        if (_lane.Outbox.IsOpen || VerdictOn(welcome.Self, out _) != LaneVerdict.None) return;
        if (_peers.Features.RefusalOf(welcome.Self) is { } refusal)
        {
            Note(false, refusal);
            return;
        }

        NoteSender();
        if (welcome.Self.TakesConnections && _node.Settings.HasLaneDoor) Connect(welcome);
        else Open(welcome);
    }

    /// <summary>Opens the direction to the peer, over a TCP connection if there is one.</summary>
    private void Open(LaneWelcome welcome)
    {
        _peers.Memories.Note(welcome.Self);
        _peers.Addresses.NoteLane(_peer.ReplicaId, welcome.Self.LanePort);
        _peerProcess = welcome.Self.Process;
        // The clocks are compared before the lane opens, so that no write which needs this peer is stamped by a clock that is off.
        _node.Clocks.Observe(_peer.ReplicaId, welcome.Self.PhysicalMilliseconds);
        _lastHeard = Now;
        _peerStarts = welcome.Self.Starts;
        _lane.Outbox.Open(welcome.Session, welcome.Self.Features);
        Note(true, "");
        _receivers.Handoff.Tell(new PeerOpened(_peer.ReplicaId));
        _log.Info("The lane to {0} is open", _peer.Name);
    }

    private void OnRefused(LaneRefused refused)
    {
        if (refused.Session != _offeredSession) return;
        if (_lane.Outbox.IsOpen) Lose(refused.Reason);
        else if (_peers.States[_peer.ReplicaId].Detail != refused.Reason) _log.Warning("{0} refuses the lane: {1}", _peer.Name, refused.Reason);
        Note(false, refused.Reason);
        OnVerdict(refused);
    }

    private void OnFrame(LaneFrame frame)
    {
        if (frame.Session != _peerSession)
        {
            // A frame from a TCP connection has no sender to tell. The peer learns it from the connection, which was closed with the old session.
            Sender.Tell(new LaneRefused(frame.Session, "the session is not known: say hello"));
            return;
        }

        _lastHeard = Now;
        if (!_isOpenFromThere || frame.RingEpoch != _peerRingEpoch) NoteFromThere(true, frame.RingEpoch);
        _peers.Liveness.Heard(_peer.ReplicaId, _lastHeard);
        _peerSentAt = frame.PhysicalMilliseconds;
        _node.Clocks.Observe(_peer.ReplicaId, frame.PhysicalMilliseconds);
        if (!_node.Clock.Observe(frame.Clock)) _node.Meters.StampsNotFollowed.Add(1);
        if (_lane.Received(frame) is { } ack && _incoming?.Send(ack) != true) _remote.Tell(ack);
        Flush();
    }

    private void OnAck(LaneAck ack)
    {
        _lastHeard = Now;
        _peers.Liveness.Answered(_peer.ReplicaId, _lastHeard);
        _lane.Received(ack);
    }

    private void OnPump()
    {
        while (_lane.NextFrame(_node.Clock.Next()) is { } frame) Send(frame);
    }

    private void OnTick()
    {
        _lane.Elapse();
        if (!_disk.Identity.IsConfirmed) _life.LookAtIdentity();
        if (_peers.Memories.IsSaveDue) _ = Task.Run(_peers.Memories.Save);
        if (WhyClosed is { } reason)
        {
            // From now on the peer's frames are refused. Where it was removed, the answer to its next hello says so.
            _peerSession = 0;
            CloseIncoming();
            NoteFromThere(false, 0);
            if (_lane.Outbox.IsOpen) Lose(reason);
            return;
        }

        FollowPeer();
        if (_lane.Outbox.IsOpen && Now - _saidHelloAt >= ProgressMilliseconds) SayHello();
        if (!_lane.Outbox.IsOpen) SayHello();
        else if (Now - _lastHeard > _node.Settings.LaneSilence.TotalMilliseconds) Lose($"silent for {Now - _lastHeard} ms");
        else if (Now - _lastSent >= _node.Settings.LaneHeartbeat.TotalMilliseconds / 2) Send(_lane.Outbox.Heartbeat(RingEpoch, _node.Clock.Next()));
    }

    private void OnDisassociated(DisassociatedEvent lost)
    {
        // This is about Akka's connection. If the lane has a TCP connection of its own, that one reports its end itself (ConnectionEnded).
        if (_outgoing is null && _lane.Outbox.IsOpen && lost.RemoteAddress.Host == _remote.Path.Address.Host && lost.RemoteAddress.Port == _remote.Path.Address.Port)
            Lose("the connection was lost");
    }

    private void SayHello()
    {
        // The hello is repeated with the same session until the peer answers, so that a late answer still counts.
        if (_offeredSession == 0) _offeredSession = (ulong)Random.Shared.NextInt64(1, long.MaxValue);
        _saidHelloAt = Now;
        _remote.Tell(Hello(_offeredSession));
    }

    private void Send(LaneFrame frame)
    {
        _lastSent = Now;
        var stamped = frame with { PhysicalMilliseconds = _node.Clocks.PhysicalMilliseconds };
        if (_outgoing is null) _remote.Tell(stamped);
        else if (!_outgoing.Send(stamped) && _lane.Outbox.IsOpen) Lose("the connection was lost");
    }
}
