using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Carries the requests and responses of one event loop to and from a peer, on TCP connections of its own. Its parent, the
/// <see cref="PeerLaneActor"/>, does so for the first loop, and owns the handshake and the sessions.
/// </summary>
/// <remarks>
/// <para>The lane connects when it first has something to send, and opens once the peer has acknowledged a heartbeat. Until then it
/// relays its messages to another lane, so a peer that has fewer loops, or rejects the connection, still gets them.</para>
/// <para>If an open lane fails, its parent ends the whole session. Both nodes then fail all of their requests in flight, as they must: a
/// response can travel on another lane than its request.</para>
/// <code>
/// LoopLaneRoute        the outbound session has opened or closed
/// InboundClosed        closes the incoming connection
/// ConnectionAccepted   the incoming connection
/// ConnectionMade, ConnectionNotMade   the result of connecting
/// LaneWork             a request for the peer     -> the peer's response, or a rejection from this lane
/// WorkResponse         a response for the peer
/// Batch                of LaneWork or WorkResponse
/// LanePump             sends the messages queued in this event loop iteration
/// LaneAck              opens the lane, and frees capacity for more frames
/// LaneFrame            from the peer              -> stores, coordinators, request senders; LaneAck
/// FrameProgress        counts as a heartbeat      -> LaneAck
/// RingChanged          releases the requests that were waiting for this ring
/// LaneTick             sends a heartbeat, and checks for silence; rare while the lane is idle
/// ConnectionEnded      closes the lane if it used that connection   -> LoopLaneLost to the parent
/// </code>
/// </remarks>
internal sealed class LoopLaneActor : LaneActor
{
    private const long ReconnectMilliseconds = 2_000;

    private readonly NodeContext _node;
    private readonly Liveness _liveness;
    private readonly LanePeer _peer;
    private readonly PeerConnections _connections;
    private readonly LaneDelivery _delivery;
    private readonly LaneProtocol _lane;
    private readonly IActorRef _parent = Context.Parent;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private LoopLaneRoute _route;
    private State _state;
    private long _mayConnectAt = long.MinValue;
    private ulong _inboundSession;
    private bool _isAsleep;

    /// <param name="loop">The index of the lane's event loop.</param>
    /// <param name="node">This node.</param>
    /// <param name="peers">The state of the other nodes.</param>
    /// <param name="receivers">The local actors.</param>
    /// <param name="peer">The member at the other end.</param>
    /// <param name="address">The peer's address, which only the parent changes.</param>
    /// <param name="delay">The delay estimate of all lanes to the peer.</param>
    public LoopLaneActor(
        int loop, NodeContext node, PeerTable peers, LaneReceivers receivers, RingMember peer, PeerAddress address, FrameDelay delay)
    {
        _node = node;
        _liveness = peers.Liveness;
        _peer = new LanePeer(peer);
        _connections = new PeerConnections(Self, node.Settings.Security.Remote, node.Time);
        _delivery = new LaneDelivery(Self, node, peers.CatchUp, receivers, _peer, address, _log) { Loop = loop };
        _lane = new LaneProtocol(_delivery, node.Settings.Lanes, node.Time, () => node.Ring)
        {
            PeerName = peer.Name,
            Delay = delay,
            QueueMemory = peers.QueueMemory,
            // Like any other response, a rejection must be relayed while this lane is not open.
            Reject = response => Self.Tell(response, Self),
        };
        _route = new LoopLaneRoute(_parent);
        peers.LoopOutboxes[(peer.ReplicaId, loop)] = _lane.Outbox;
    }

    private enum State
    {
        Closed,
        Connecting,

        /// <summary>The first heartbeat has been sent.</summary>
        Confirming,
        Open,
    }

    private long Now => Monotonic.Milliseconds(_node.Time);

    private DelayAllowance Allowance => _liveness.AllowanceOf(_peer.ReplicaId, Now);

    public static Props Props(
        int loop, NodeContext node, PeerTable peers, LaneReceivers receivers, RingMember peer, PeerAddress address, FrameDelay delay) =>
        Akka.Actor.Props.Create(() => new LoopLaneActor(loop, node, peers, receivers, peer, address, delay));

    /// <inheritdoc/>
    protected override bool Receive(object message)
    {
        if (_state == State.Open || message is not (Batch<LaneWork> or LaneWork or Batch<WorkResponse> or WorkResponse))
            return base.Receive(message);
        _route.Relay.Forward(message);
        ConnectIfDue();
        return true;
    }

    /// <inheritdoc/>
    protected override bool ReceiveControl(object message)
    {
        switch (message)
        {
            case LoopLaneRoute route:
                OnRoute(route);
                return true;
            case InboundClosed:
                OnInboundClosed();
                return true;
            case ConnectionAccepted accepted:
                OnAccepted(accepted);
                return true;
            case ConnectionMade connected:
                OnConnected(connected);
                return true;
            case ConnectionNotMade failed:
                if (IsConnecting(failed.Welcome)) Fail(failed.Reason, isSilent: false);
                return true;
            case RingChanged changed:
                OnRing(changed.Ring);
                return true;
            case ConnectionEnded ended:
                if (_connections.OnEnded(ended.Connection)) Fail($"the connection was lost ({ended.Reason})", isSilent: false);
                return true;
            default:
                return false;
        }
    }

    /// <summary>A restarted lane has lost its route and its messages, so the parent must open a new session.</summary>
    protected override void PreRestart(Exception reason, object message)
    {
        if (_route.Welcome is { } welcome) _parent.Tell(new LoopLaneLost(welcome.Session, "an internal error occurred", IsSilent: true));
        base.PreRestart(reason, message);
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _connections.CloseIncoming();
        _connections.CloseOutgoing();
        _lane.CloseOutbound();
    }

    private void OnRoute(LoopLaneRoute route)
    {
        Close();
        _route = route;
        _mayConnectAt = long.MinValue;
    }

    private void OnInboundClosed()
    {
        _connections.CloseIncoming();
        _inboundSession = 0;
    }

    private void OnAccepted(ConnectionAccepted accepted)
    {
        // The parent has checked the session. Each connection numbers its frames from 1.
        _inboundSession = accepted.Hello.Session;
        _lane.OpenInbound(_inboundSession);
        _connections.UseIncoming(accepted.Connection);
    }

    private void ConnectIfDue()
    {
        if (_state != State.Closed || _route is not { Target: { } target, Welcome: { } welcome } || Now < _mayConnectAt) return;
        _state = State.Connecting;
        _connections.BeginConnect(target.Host, welcome, target.Hello, Allowance);
    }

    private bool IsConnecting(LaneWelcome welcome) => _state == State.Connecting && welcome.Session == _route.Welcome?.Session;

    private void OnConnected(ConnectionMade connected)
    {
        if (!IsConnecting(connected.Welcome))
        {
            connected.Connection.Dispose();
            return;
        }

        _state = State.Confirming;
        _connections.UseOutgoing(connected.Connection);
        _lane.Outbox.Open(connected.Welcome.Session);
        _peer.Activity.Open(Now);
        StartTimer(isAsleep: false);
        SendHeartbeat();
    }

    protected override void OnAck(LaneAck ack)
    {
        if (ack.Session != _lane.Outbox.Session || !_lane.Outbox.IsOpen) return;
        _state = State.Open;
        _peer.ReceivedAt = Now;
        _liveness.Heard(_peer.ReplicaId, _peer.ReceivedAt);
        _peer.Activity.Acknowledged(ack.Through);
        _lane.Received(ack);
    }

    protected override void OnWork(in LaneWork work)
    {
        if (_lane.SendRequest(work) is { } rejection) Sender.Tell(new WorkResponse(work.Number, rejection));
        // The write may have been relayed before this lane opened.
        else if (work.Request is WriteWithdrawal) _route.Relay.Forward(work);
        else _peer.Activity.RequestSent(work.Deadline);
    }

    protected override void OnResponse(WorkResponse response) => _lane.SendResponse(response);

    protected override void OnPump()
    {
        while (_lane.NextFrame(_node.Clock.Next(), _node.Clocks.PhysicalMilliseconds) is { } frame) Send(frame);
    }

    protected override void OnFrame(LaneFrame frame)
    {
        if (frame.Session != _inboundSession) return;
        if (!_node.Clock.Observe(frame.Clock)) _node.Meters.StampsNotFollowed.Add(1);
        if (_lane.Received(frame) is { } ack) _connections.TrySend(ack);
        _delivery.Flush();
    }

    protected override void OnFrameProgress()
    {
        if (_inboundSession == 0) return;
        _liveness.Heard(_peer.ReplicaId, Now);
        _connections.AcknowledgeProgress(_inboundSession);
    }

    private void OnRing(Ring ring)
    {
        _peer.Member = ring.MemberOf(_peer.ReplicaId) ?? _peer.Member;
        _lane.PeerName = _peer.Name;
        _lane.Elapse();
        _lane.UseRing();
        _delivery.Flush();
    }

    protected override void OnTick()
    {
        _lane.Elapse();
        if (!_lane.Outbox.IsOpen) return;
        if (_isAsleep)
        {
            SendHeartbeat();
            return;
        }

        var now = Now;
        var activity = _peer.Activity;
        activity.DiscountPause(_peer.ReceivedAt, LaneActivity.LongestTickMilliseconds(_node.Settings), now);
        activity.Tick(mayIdle: true, now);
        var silent = activity.SilentFor(_peer.ReceivedAt, now);
        if (silent > _node.Settings.LaneSilence.TotalMilliseconds + Allowance.Response) Fail($"silent for {silent} ms", isSilent: true);
        else if (activity.IsIdle) StartTimer(isAsleep: true);
        else SendHeartbeat();
    }

    private void StartTimer(bool isAsleep)
    {
        _isAsleep = isAsleep;
        var interval = isAsleep ? TimeSpan.FromMilliseconds(LaneActivity.KeepAliveMilliseconds) : _node.Settings.LaneHeartbeat;
        Timers.StartPeriodicTimer(nameof(LaneTick), LaneTick.Instance, interval);
    }

    private void SendHeartbeat()
    {
        _node.Meters.HeartbeatsSent.Add(1, new KeyValuePair<string, object?>("channel", "lane"));
        var heartbeat = _lane.Outbox.Heartbeat(_node.Ring?.Epoch ?? 0, _node.Clock.Next());
        Send(heartbeat with { PhysicalMilliseconds = _node.Clocks.PhysicalMilliseconds });
    }

    private void Send(LaneFrame frame)
    {
        if (_isAsleep) StartTimer(isAsleep: false);
        if (frame.NeedsAck) _peer.Activity.AckRequested(frame.Sequence, Now);
        if (!_connections.TrySend(frame)) Fail("the connection was lost", isSilent: false);
    }

    /// <summary>A lane that has not opened has sent no message, so it can try again within the same session.</summary>
    private void Fail(string reason, bool isSilent)
    {
        if (_state == State.Open) _parent.Tell(new LoopLaneLost(_lane.Outbox.Session, reason, isSilent));
        else _log.Debug("Cannot open another connection to {0}: {1}", _peer.Name, reason);
        Close();
        _mayConnectAt = Now + ReconnectMilliseconds;
    }

    private void Close()
    {
        _state = State.Closed;
        _connections.EndConnect();
        _connections.CloseOutgoing();
        _lane.CloseOutbound();
        Timers.Cancel(nameof(LaneTick));
    }
}
