using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A node's end of a client's connection, with the real <see cref="LaneRequests"/> and <see cref="RequestEntry"/>.</summary>
/// <remarks>It delivers messages in order.</remarks>
internal sealed class SimClientLane : ILaneRequestPort
{
    private const int TransitMicroseconds = 300;

    private readonly SimNode _node;
    private readonly int _incarnation;
    private readonly Action<IProtocolMessage> _toClient;
    private readonly RequestEntry _entry;
    private readonly LaneRequests _requests;
    private readonly LaneInbox _inbox = new();
    private readonly LaneOutbox _outbox = new(new LaneSettings());
    private readonly FrameDelay _delay = new();
    private readonly Queue<byte[]> _unread = new();
    private bool _isInTurn;

    public SimClientLane(SimNode node, LaneHello hello, Action<IProtocolMessage> toClient)
    {
        (_node, _incarnation, _toClient) = (node, node.Incarnation, toClient);
        _entry = node.Pipeline.CreateEntry();
        var gate = node.Host.Listener.Gate;
        _requests = new LaneRequests(gate, gate.Monitor.Clients.Local, this, SimRequestHost.Settings.Timeout);
        _inbox.Open(hello.Session);
        _outbox.Open(hello.Session);
        var self = new LaneHello(node.Ring.Document.ClusterId, node.Id, node.Name, hello.Session, node.Ring.Epoch, 1) { Features = Rings.Levels };
        node.Later(TransitMicroseconds, () => Tell(new LaneWelcome(hello.Session, self) { DataCenter = node.Ring.DataCenterOf(node.Id) }));
    }

    /// <inheritdoc cref="ShippedClient.Alter"/>
    public required Func<IProtocolMessage, IProtocolMessage> Alter { get; init; }

    /// <inheritdoc cref="ShippedClient.IsAlwaysRouted"/>
    public required bool IsAlwaysRouted { get; init; }

    private long Now => Monotonic.Milliseconds(_node.Time);

    /// <summary>Takes a message from the client. A connection to a process that has ended is reset.</summary>
    public void Send(IProtocolMessage message)
    {
        if (_node.Incarnation != _incarnation)
        {
            Tell(new LaneRefused(_outbox.Session, "the connection was reset"));
        }
        else if (message is LaneAck ack)
        {
            _outbox.Acknowledge(ack.Session, ack.Through);
        }
        else
        {
            _unread.Enqueue(ProtocolCodec.Encode(message));
            _node.Later(TransitMicroseconds, () => OnFrame((LaneFrame)ProtocolCodec.Decode(MessageKind.LaneFrame, _unread.Dequeue())));
        }
    }

    public RequestFailure? Run(in LaneRequest request)
    {
        var number = request.Number;
        var message = (ClientRequest)request.Message;
        if (_isInTurn) _node.Simulation.Checker.Cover(message is WriteRequest ? "write started after a fair wait" : "read started after a fair wait");
        if (IsDirect(message))
            _node.Coordinate(message, (long)request.Remaining!.Value.TotalMilliseconds, Complete);
        else if (_entry.PrepareForRouter(message, _node.Ring) is { } overdue)
            return overdue;
        else
            _node.Router.Accept(message, new SimCaller(new Call { Request = message }, reply => Respond(number, reply)), request.Remaining, isAdmitted: true);
        _node.Sweep();
        return null;

        void Complete(ClientReply reply) => Respond(number, _entry.Complete(_requests.RequestOf(number), reply, _node.Ring));
    }

    public bool CanWait(IProtocolMessage request) => _entry.CanWait(request, _node.Ring);

    public void Reject(ulong number, RequestFailure failure)
    {
        if (failure is Overloaded { Reason: OverloadReason.FairShare }) _node.Simulation.Checker.Cover("fair wait expired");
        Respond(number, failure);
    }

    public void Post(Action work) => _node.Later(10, () =>
    {
        _isInTurn = true;
        work();
        _isInTurn = false;
    });

    private void OnFrame(LaneFrame frame)
    {
        var delay = _delay.Observe(frame.PhysicalMilliseconds, Now);
        if (_inbox.Accept(frame, out var items) is { } ack && frame.NeedsAck) Tell(ack);
        foreach (var item in items)
        {
            var message = Alter(ProtocolCodec.Decode(item.Kind, item.Body));
            if (message is WriteRequest write) (write.ReceivedAt, write.DelayMilliseconds) = (Now, delay);
            if (message is ClientRequest request) Admit(item, request);
            else if (message is DataCenterQuery query) Respond(item.Number, _node.Lag.StatusFor(query));
            else Respond(item.Number, ClientRing.Of(_node.Ring.Document, _ => 1));
        }
    }

    private void Admit(in LaneItem item, ClientRequest request)
    {
        if (request is WriteRequest { WriteId.IsRetry: true }) _node.Simulation.Checker.Cover("client resent a write");
        var source = _requests.Connection.SourceOf(Caller.Anonymous, null);
        _requests.Admit(new LaneRequest(item.Number, request, item.Remaining), source, item.Body.Length);
    }

    private bool IsDirect(ClientRequest request) => !IsAlwaysRouted && _entry.DirectTokenOf(request, _node.Ring) is not null;

    private void Respond(ulong number, ClientReply reply)
    {
        _requests.Finish(number, reply);
        if (reply is RequestFailure { IsOverdue: true }) _node.Simulation.Checker.Cover("client's write was overdue");
        _outbox.TryEnqueue(number, ProtocolCodec.KindOf(reply), ProtocolCodec.Encode(Alter(reply)), long.MaxValue);
        while (_outbox.NextFrame(Now, _node.Ring.Epoch, default) is { } frame) Tell(frame);
    }

    private void Tell(IProtocolMessage message) => _node.Simulation.Events.After(TransitMicroseconds, () => _toClient(message));
}
