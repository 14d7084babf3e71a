using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The lane to one other ring member. It carries requests and responses in both directions: it performs the handshake, exchanges frames for
/// the <see cref="LaneProtocol"/>, and detects when the peer is gone.
/// </summary>
/// <remarks>
/// <para>The other end is the peer's lane actor for this node. <see cref="PeerHandshake"/> establishes a session for each direction.
/// Frames from any other session are rejected, so a message for a dead process never reaches its successor. Messages are never resent: when
/// the lane is lost, all request senders receive <see cref="PeerLost"/> and try another replica.</para>
/// <para>If nothing is in flight and the failure detector does not monitor the peer, the lane becomes idle (<see cref="LaneActivity"/>). It
/// then sends only a rare keep-alive, and repeats the hello only if the progress has changed.</para>
/// <para><see cref="PeerAddress"/> selects the peer's address, <see cref="PeerConnections"/> owns the TCP connections,
/// <see cref="LaneFallback"/> carries the lane over Akka remoting when there is no connection, and <see cref="LaneDelivery"/> passes
/// received messages to the local actors.</para>
/// <para>This actor runs on the first event loop. For each other loop it has a child (<see cref="LoopLaneActor"/>), which carries that
/// loop's messages within the same sessions.</para>
/// <code>
/// LaneHello           from the peer              -> LaneWelcome or LaneRefused
/// ConnectionAccepted  the incoming connection
/// LaneWelcome         opens the outbound direction, after connecting if the peer has a lane port
/// ConnectionMade, ConnectionNotMade              the result of that attempt, or of a retry while frames are sent as Akka messages
/// LaneRefused         closes the outbound direction, and may stop this node
/// LaneWork            a request for the peer     -> the peer's response, or a rejection from this lane
/// WorkResponse        a response for the peer; held while the outbound direction is closed
/// Batch               of LaneWork or WorkResponse
/// LanePump            sends the messages queued in this event loop iteration
/// LaneAck             frees capacity for more frames
/// LaneFrame           from the peer              -> stores, coordinators, request senders; LaneAck
/// FrameProgress       counts as a heartbeat      -> LaneAck
/// RingChanged         releases the requests that were waiting for this ring; without the peer, the next tick stops the lane
/// LaneTick            sends a heartbeat while the lane is open and not idle, and a hello while it is closed
/// ConnectionEnded, DisassociatedEvent            close the outbound direction if it used that connection
/// LoopLaneLost        closes the outbound direction
/// </code>
/// </remarks>
internal sealed class PeerLaneActor : LaneActor
{
    private readonly NodeContext _node;
    private readonly PeerTable _peers;
    private readonly LanePeer _peer;
    private readonly PeerAddress _address;
    private readonly PeerConnections _connections;
    private readonly LaneFallback _fallback;
    private readonly LaneDelivery _delivery;
    private readonly LaneProtocol _lane;
    private readonly HeldResponses _heldResponses;
    private readonly PeerHandshake _handshake;
    private readonly LoopLanes _loopLanes;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private long _frameSentAt;

    // True while the timer runs at the slow rate.
    private bool _isAsleep;

    // True once the supervisor has sent a ring without the peer, and no longer routes requests here.
    private bool _isRetired;

    // The inbound direction. The session is 0 until a hello is accepted.
    private ulong _inboundSession;
    private bool _isInboundOpen;
    private long _peerRingEpoch;

    public PeerLaneActor(NodeContext node, NodeDisk disk, PeerTable peers, NodeLifecycle life, LaneReceivers receivers, RingMember peer)
    {
        _node = node;
        _peers = peers;
        _peer = new LanePeer(peer);
        _address = new PeerAddress(Context.System, node, peers.Addresses, _peer);
        _connections = new PeerConnections(Self, node.Settings.Security.Remote, node.Time);
        _fallback = new LaneFallback(Self, _peer, _address, _log);
        _delivery = new LaneDelivery(Self, node, peers.CatchUp, receivers, _peer, _address, _log);
        _lane = new LaneProtocol(_delivery, node.Settings.Lanes, node.Time, () => node.Ring)
        {
            PeerName = peer.Name,
            QueueMemory = peers.QueueMemory,
        };
        _heldResponses = new HeldResponses(node.Settings.Lanes.QueueBytes);
        _handshake = new PeerHandshake(node, disk, peers, life, _peer, _address, _lane.Outbox, _log) { Loops = receivers.Path.LoopCount };
        _loopLanes = StartLoopLanes(receivers);
        peers.Outboxes[peer.ReplicaId] = _lane.Outbox;
        peers.States[peer.ReplicaId] = new PeerState(false, "no contact yet");
    }

    private long Now => Monotonic.Milliseconds(_node.Time);

    private long RingEpoch => _node.Ring?.Document.Epoch ?? 0;

    private DelayAllowance Allowance => _peers.Liveness.AllowanceOf(_peer.ReplicaId, Now);

    private bool IsOutboundOpen => _lane.Outbox.IsOpen;

    /// <summary>Why this node keeps the lane closed on purpose; null if it does not.</summary>
    private string? DisabledReason => _peer.IsRemovedFrom(_node.Ring) ? "it was removed from the ring"
        : _peers.CutLinks.IsCut(_address.Current) ? "the link is cut by fault injection"
        : null;

    public static Props Props(
        NodeContext node, NodeDisk disk, PeerTable peers, NodeLifecycle life, LaneReceivers receivers, RingMember peer) =>
        Akka.Actor.Props.Create(() => new PeerLaneActor(node, disk, peers, life, receivers, peer));

    /// <inheritdoc/>
    protected override bool ReceiveControl(object message)
    {
        switch (message)
        {
            case LaneHello hello:
                OnHello(hello);
                return true;
            case ConnectionAccepted accepted:
                OnAccepted(accepted);
                return true;
            case LaneWelcome welcome:
                OnWelcome(welcome);
                return true;
            case ConnectionMade connected:
                OnConnected(connected);
                return true;
            case ConnectionNotMade failed:
                OnConnectFailed(failed);
                return true;
            case LaneRefused refused:
                OnRefused(refused);
                return true;
            case RingChanged changed:
                OnRing(changed.Ring);
                _loopLanes.UseRing(changed);
                return true;
            case ConnectionEnded ended:
                OnConnectionEnded(ended);
                return true;
            case LoopLaneLost lost:
                if (IsOutboundOpen && lost.Session == _handshake.Session) CloseOutbound(lost.Reason, mayHaveExited: !lost.IsSilent);
                return true;
            case DisassociatedEvent lost:
                OnDisassociated(lost);
                return true;
            default:
                return false;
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
        _connections.CloseIncoming();
        _connections.CloseOutgoing();
        _lane.CloseOutbound();
        _fallback.Reset();
        _peers.Sessions.Inbound.TryRemove(_peer.ReplicaId, out _);
        _peers.Sessions.Outbound.TryRemove(_peer.ReplicaId, out _);
        _peers.States[_peer.ReplicaId] = new PeerState(false, "this node is stopping");
        if (_node.Ring?.MemberOf(_peer.ReplicaId) is null) ForgetPeer();
    }

    private void ForgetPeer()
    {
        _peers.States.TryRemove(_peer.ReplicaId, out _);
        _peers.Outboxes.TryRemove(_peer.ReplicaId, out _);
        foreach (var lane in _peers.LoopOutboxes.Keys.Where(lane => lane.Peer == _peer.ReplicaId))
            _peers.LoopOutboxes.TryRemove(lane, out _);
    }

    private LoopLanes StartLoopLanes(LaneReceivers receivers)
    {
        ImmutableArray<IActorRef> lanes = [Self, .. Enumerable.Range(1, receivers.Path.LoopCount - 1).Select(Start)];
        if (lanes.Length > 1) receivers.Path.SetLoopLanes(_peer.ReplicaId, lanes);
        return new LoopLanes(lanes);

        IActorRef Start(int loop) => Context.ActorOf(
            LoopLaneActor.Props(loop, _node, _peers, receivers, _peer.Member, _address, _lane.Delay)
                .WithDispatcher(LoopDispatchers.NameOf(loop)),
            $"loop-{loop}");
    }

    private void OnHello(LaneHello hello)
    {
        if (_handshake.OnHello(hello, Sender) is { } rejection)
        {
            Sender.Tell(rejection);
            // The hello may be from a new process of the peer, which stays rejected until the old one is known to be gone.
            if (IsOutboundOpen && _peer.Activity.IsIdle) SendHeartbeat();
            return;
        }

        if (hello.RingEpoch > RingEpoch) _delivery.IsBehind(hello.RingEpoch);
        // The peer has restarted, so the requests in flight to it are lost.
        if (IsOutboundOpen && hello.Starts != _peer.Starts) CloseOutbound("the peer restarted");
        _peer.Starts = hello.Starts;
        _peer.SentAt = hello.PhysicalMilliseconds;
        _peer.ReceivedAt = Now;
        _address.UseSender(Sender);
        if (hello.Session != _inboundSession) OpenInbound(hello);
        Sender.Tell(_handshake.Welcome(hello));
        if (!IsOutboundOpen) _handshake.SendHello(Self);
    }

    private void OpenInbound(LaneHello hello)
    {
        CloseIncoming();
        // The inbound direction was interrupted, so responses may be lost even if the outbound direction stayed open.
        if (_inboundSession != 0 && IsOutboundOpen) _delivery.NotifyLost();
        _lane.OpenInbound(hello.Session);
        _lane.ObserveClock(hello.PhysicalMilliseconds);
        // The peer has already failed the requests of its previous session.
        _heldResponses.Clear();
        PublishInbound(false, hello.RingEpoch);
        // The peer may hold hints for writes that this node missed. Assume that it does until it sends its hint report.
        _peers.CatchUp.Opened(_peer.ReplicaId);
        _peers.Sessions.Inbound[_peer.ReplicaId] = _inboundSession = hello.Session;
    }

    private void CloseIncoming()
    {
        _connections.CloseIncoming();
        if (_inboundSession != 0) _loopLanes.CloseInbound();
    }

    private void OnAccepted(ConnectionAccepted accepted)
    {
        if (accepted.Hello.Session != _inboundSession || _inboundSession == 0) accepted.Connection.Dispose();
        else if (accepted.Hello.Loop != 0) _loopLanes.Accept(accepted);
        else _connections.UseIncoming(accepted.Connection);
    }

    private void OnWelcome(LaneWelcome welcome)
    {
        if (_handshake.MustFetchRing(welcome))
        {
            // The next tick repeats the hello.
            _delivery.IsBehind(welcome.Self.RingEpoch);
            return;
        }

        if (!_handshake.OnWelcome(welcome, Sender)) return;
        if (_peers.Features.RefusalOf(welcome.Self) is { } reason)
        {
            PublishOutbound(false, reason);
            return;
        }

        _address.UseSender(Sender);
        if (welcome.Self.HasLanePort) Connect(welcome);
        else OpenOutbound(welcome);
    }

    private void Connect(LaneWelcome welcome) =>
        _connections.BeginConnect(_address.Remote.Host ?? _peer.Member.Host, welcome, _handshake.Hello(welcome.Session), Allowance);

    private void OnConnected(ConnectionMade connected)
    {
        _connections.EndConnect();
        if (connected.Welcome.Session != _handshake.Session || (IsOutboundOpen && !_fallback.NeedsConnection))
        {
            connected.Connection.Dispose();
        }
        else if (IsOutboundOpen)
        {
            _fallback.BeginSwitch(connected, Now, SendHeartbeat());
        }
        else
        {
            _connections.UseOutgoing(connected.Connection);
            PublishRoute(connected.Welcome);
            OpenOutbound(connected.Welcome);
        }
    }

    private void OnConnectFailed(ConnectionNotMade failed)
    {
        _connections.EndConnect();
        if (failed.Welcome.Session != _handshake.Session || (IsOutboundOpen && !_fallback.NeedsConnection)) return;
        _fallback.OnConnectFailed(failed, Now);
        if (!IsOutboundOpen) OpenOutbound(failed.Welcome);
    }

    /// <summary>Lets streams and the lanes of the other loops connect to the peer's lane port.</summary>
    private void PublishRoute(LaneWelcome welcome)
    {
        var route = new LaneRoute(_address.Remote.Host ?? _peer.Member.Host, welcome.Self.LanePort, _handshake.Hello(_handshake.Session));
        _peers.Sessions.Outbound[_peer.ReplicaId] = route;
        _loopLanes.OpenOutbound(route, welcome);
    }

    private void OpenOutbound(LaneWelcome welcome)
    {
        _handshake.RecordHello(welcome.Self);
        _peer.ReceivedAt = Now;
        _peer.Starts = welcome.Self.Starts;
        _peers.Restarted.OnConnected(_peer.ReplicaId, _peer.Starts);
        _peer.Activity.Open(Now);
        _frameSentAt = Now - LaneActivity.KeepAliveMilliseconds;
        _lane.Outbox.Open(welcome.Session);
        _heldResponses.SendTo(_lane);
        PublishOutbound(true, "");
        _delivery.NotifyOpened();
        _log.Info("The lane to {0} is open", _peer.Name);
    }

    private void OnRefused(LaneRefused refused)
    {
        if (refused.Session != _handshake.Session) return;
        if (IsOutboundOpen) CloseOutbound(refused.Reason);
        else if (_peers.States[_peer.ReplicaId].Detail != refused.Reason)
            _log.Warning("{0} rejected the lane: {1}", _peer.Name, refused.Reason);
        PublishOutbound(false, refused.Reason);
        _handshake.OnRefused(refused);
    }

    protected override void OnWork(in LaneWork work)
    {
        if (_lane.SendRequest(work) is { } rejection) Sender.Tell(new WorkResponse(work.Number, rejection));
        else _peer.Activity.RequestSent(work.Deadline);
    }

    protected override void OnResponse(WorkResponse response)
    {
        if (IsOutboundOpen) _lane.SendResponse(response);
        else _heldResponses.Add(response);
    }

    protected override void OnPump()
    {
        if (_fallback.IsSwitching) return;
        while (_lane.NextFrame(_node.Clock.Next(), _node.Clocks.PhysicalMilliseconds) is { } frame) Send(frame);
    }

    protected override void OnAck(LaneAck ack)
    {
        _peer.ReceivedAt = Now;
        _peers.Liveness.Responded(_peer.ReplicaId, _peer.ReceivedAt);
        if (ack.Session == _handshake.Session) _peer.Activity.Acknowledged(ack.Through);
        _lane.Received(ack);
        if (ack.Session != _handshake.Session || _fallback.TryEndSwitch(ack.Through) is not { } connected) return;
        _connections.AdoptOutgoing(connected.Connection);
        PublishRoute(connected.Welcome);
        OnPump();
    }

    protected override void OnFrame(LaneFrame frame)
    {
        if (frame.Session != _inboundSession)
        {
            // A frame from a TCP connection has no sender to reply to. That peer notices the connection closing with the old session.
            Sender.Tell(new LaneRefused(frame.Session, "the session is unknown; a new handshake is required"));
            return;
        }

        _peer.ReceivedAt = Now;
        if (!_isInboundOpen || frame.RingEpoch != _peerRingEpoch) PublishInbound(true, frame.RingEpoch);
        _peers.Liveness.Heard(_peer.ReplicaId, _peer.ReceivedAt);
        _peer.SentAt = frame.PhysicalMilliseconds;
        _node.Clocks.Observe(_peer.ReplicaId, frame.PhysicalMilliseconds);
        if (!_node.Clock.Observe(frame.Clock)) _node.Meters.StampsNotFollowed.Add(1);
        if (_lane.Received(frame) is { } ack && !_connections.TrySend(ack)) _fallback.Send(ack);
        _delivery.Flush();
    }

    protected override void OnFrameProgress()
    {
        if (_inboundSession == 0) return;
        _peer.ReceivedAt = Now;
        _peers.Liveness.Heard(_peer.ReplicaId, _peer.ReceivedAt);
        _connections.AcknowledgeProgress(_inboundSession);
    }

    private void OnRing(Ring ring)
    {
        _isRetired = _peer.IsRemovedFrom(ring);
        _peer.Member = ring.MemberOf(_peer.ReplicaId) ?? _peer.Member;
        _lane.PeerName = _peer.Name;
        _handshake.OnRing(ring.Document);
        _lane.UseRing();
        _delivery.Flush();
    }

    protected override void OnTick()
    {
        _lane.Elapse();
        _handshake.OnTick();
        if (DisabledReason is { } reason)
        {
            // Reject the peer's frames from now on. A removed peer learns why from the response to its next hello.
            CloseIncoming();
            _inboundSession = 0;
            _peers.Sessions.Inbound.TryRemove(_peer.ReplicaId, out _);
            PublishInbound(false, 0);
            if (IsOutboundOpen) CloseOutbound(reason);
            // The requests that are still in the mailbox are rejected first.
            if (_isRetired) Self.Tell(PoisonPill.Instance);
            return;
        }

        if (!IsOutboundOpen)
        {
            if (_peers.Liveness.IsDormant(_peer.ReplicaId) && !_handshake.IsHelloDue(hasNews: true)) return;
            _address.Refresh();
            _handshake.SendHello(Self);
            return;
        }

        var (now, hasNews, activity) = (Now, _handshake.HasNews, _peer.Activity);
        if (_fallback.DueRetry(now) is { } welcome) Connect(welcome);
        var mayIdle = _handshake.MaySkipHellos && !_peers.Liveness.IsMonitored(_peer.ReplicaId, now);
        if ((hasNews || !mayIdle) && _handshake.IsHelloDue(hasNews)) _handshake.SendHello(Self);
        activity.DiscountPause(_peer.ReceivedAt, LaneActivity.LongestTickMilliseconds(_node.Settings), now);
        activity.Tick(mayIdle, now);
        SetAsleep(activity.IsIdle && !hasNews);
        var silent = activity.SilentFor(_peer.ReceivedAt, now);
        var gap = activity.IsIdle ? LaneActivity.KeepAliveMilliseconds : _node.Settings.LaneHeartbeat.TotalMilliseconds / 2;
        if (silent > _node.Settings.LaneSilence.TotalMilliseconds + Allowance.Response) CloseOutbound($"silent for {silent} ms");
        else if (now - _frameSentAt >= gap) SendHeartbeat();
    }

    /// <summary>Slows the timer down while it has nothing to do but notice new sync progress.</summary>
    private void SetAsleep(bool isAsleep)
    {
        if (_isAsleep == isAsleep) return;
        _isAsleep = isAsleep;
        var interval = isAsleep ? TimeSpan.FromMilliseconds(PeerHandshake.ProgressMilliseconds) : _node.Settings.LaneHeartbeat;
        Timers.StartPeriodicTimer(nameof(LaneTick), LaneTick.Instance, interval);
        _peers.States[_peer.ReplicaId] = _peers.States[_peer.ReplicaId] with { IsAsleep = isAsleep };
    }

    private void OnConnectionEnded(ConnectionEnded ended)
    {
        var wasSwitching = _fallback.IsSwitching;
        _fallback.OnEnded(ended.Connection);
        if (_connections.OnEnded(ended.Connection) && IsOutboundOpen) CloseOutbound($"the connection was lost ({ended.Reason})");
        else if (wasSwitching) OnPump();
    }

    private void OnDisassociated(DisassociatedEvent lost)
    {
        // This event is about Akka's connection. A lane that has its own TCP connection receives ConnectionEnded instead.
        if (!_connections.HasOutgoing && IsOutboundOpen && _address.IsAt(lost.RemoteAddress)) CloseOutbound("the connection was lost");
    }

    /// <summary>Closes the outbound direction and fails the requests in flight.</summary>
    /// <param name="reason">The reason, for the log and the status.</param>
    /// <param name="mayHaveExited">False if the loss says nothing about the peer's process.</param>
    private void CloseOutbound(string reason, bool mayHaveExited = true)
    {
        _log.Warning("Lost the lane to {0}: {1}", _peer.Name, reason);
        _handshake.OnLaneLost(isDeliberate: !mayHaveExited || DisabledReason is not null);
        var wasSwitching = _fallback.IsSwitching;
        _connections.CloseOutgoing();
        _loopLanes.CloseOutbound();
        _fallback.Reset();
        _lane.CloseOutbound();
        // The protocol requests no further pump until the one that was skipped has run.
        if (wasSwitching) OnPump();
        SetAsleep(false);
        PublishOutbound(false, reason);
        _peers.Sessions.Outbound.TryRemove(_peer.ReplicaId, out _);
        _delivery.NotifyLost();
    }

    /// <returns>The heartbeat's sequence number.</returns>
    private ulong SendHeartbeat()
    {
        _node.Meters.HeartbeatsSent.Add(1, new KeyValuePair<string, object?>("channel", "lane"));
        var heartbeat = _lane.Outbox.Heartbeat(RingEpoch, _node.Clock.Next());
        Send(heartbeat with { PhysicalMilliseconds = _node.Clocks.PhysicalMilliseconds });
        return heartbeat.Sequence;
    }

    private void Send(LaneFrame frame)
    {
        _frameSentAt = Now;
        SetAsleep(false);
        if (frame.NeedsAck)
        {
            _peer.Activity.AckRequested(frame.Sequence, _frameSentAt);
            _peers.Liveness.AckRequested(_peer.ReplicaId, _frameSentAt);
        }

        if (!_connections.HasOutgoing) _fallback.Send(frame);
        else if (!_connections.TrySend(frame) && IsOutboundOpen) CloseOutbound("the connection was lost");
    }

    private void PublishOutbound(bool isOpen, string detail) => _peers.States[_peer.ReplicaId] =
        new PeerState(isOpen, detail, _isInboundOpen) { RingEpoch = _peerRingEpoch };

    /// <summary>Publishes whether the inbound direction is open, and which ring the peer uses.</summary>
    /// <param name="isOpen">True once a frame of the session has arrived. Until then, the peer may not have received the welcome.</param>
    /// <param name="ringEpoch">The epoch that the peer last reported; 0 if unknown.</param>
    private void PublishInbound(bool isOpen, long ringEpoch)
    {
        (_isInboundOpen, _peerRingEpoch) = (isOpen, ringEpoch);
        _peers.States[_peer.ReplicaId] = _peers.States[_peer.ReplicaId] with { IsOpenFromThere = isOpen, RingEpoch = ringEpoch };
    }
}
