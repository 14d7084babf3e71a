using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A node's end of a client's connection, with the real <see cref="RequestEntry"/>. It delivers messages in order.</summary>
internal sealed class SimClientLane
{
    private const int TransitMicroseconds = 300;

    private readonly SimNode _node;
    private readonly int _incarnation;
    private readonly Action<IProtocolMessage> _toClient;
    private readonly RequestEntry _entry;
    private readonly Admission _admission;
    private readonly LaneInbox _inbox = new();
    private readonly LaneOutbox _outbox = new(new LaneSettings());
    private readonly FrameDelay _delay = new();
    private readonly Queue<byte[]> _unread = new();

    public SimClientLane(SimNode node, LaneHello hello, Action<IProtocolMessage> toClient)
    {
        (_node, _incarnation, _toClient) = (node, node.Incarnation, toClient);
        _entry = node.Pipeline.CreateEntry();
        _admission = node.Host.Admission;
        _inbox.Open(hello.Session);
        _outbox.Open(hello.Session);
        var self = new LaneHello(node.Ring.Document.ClusterId, node.Id, node.Name, hello.Session, node.Ring.Epoch, 1) { Features = [NodeFeature.Version040] };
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

    private void OnFrame(LaneFrame frame)
    {
        var delay = _delay.Observe(frame.PhysicalMilliseconds, Now);
        if (_inbox.Accept(frame, out var items) is { } ack && frame.NeedsAck) Tell(ack);
        foreach (var item in items)
        {
            var message = Alter(ProtocolCodec.Decode(item.Kind, item.Body));
            if (message is WriteRequest write) (write.ReceivedAt, write.DelayMilliseconds) = (Now, delay);
            if (message is ClientRequest request) Run(request, item.Remaining, reply => Respond(item.Number, reply));
            else if (message is DataCenterQuery query) Respond(item.Number, _node.Lag.StatusFor(query));
            else Respond(item.Number, ClientRing.Of(_node.Ring.Document, _ => 1));
        }
    }

    private void Run(ClientRequest request, TimeSpan remaining, Action<ClientReply> respond)
    {
        var isDirect = !IsAlwaysRouted && _entry.DirectTokenOf(request, _node.Ring) is not null;
        if (request is WriteRequest { WriteId.IsRetry: true }) _node.Simulation.Checker.Cover("client resent a write");
        var permit = default(AdmissionPermit);
        if ((isDirect ? _entry.Admit(request, ref permit) : _entry.PrepareForRouter(request, _node.Ring)) is { } failure)
            respond(failure);
        else if (isDirect)
            _node.Coordinate(request, (long)remaining.TotalMilliseconds, Complete);
        else
            _node.Router.Accept(request, new SimCaller(new Call { Request = request }, respond), remaining);
        _node.Sweep();

        void Complete(ClientReply reply)
        {
            _admission.Release(permit);
            respond(_entry.Complete(request, reply, _node.Ring));
        }
    }

    private void Respond(ulong number, ClientReply reply)
    {
        if (reply is RequestFailure { IsOverdue: true }) _node.Simulation.Checker.Cover("client's write was overdue");
        _outbox.TryEnqueue(number, ProtocolCodec.KindOf(reply), ProtocolCodec.Encode(Alter(reply)), long.MaxValue);
        while (_outbox.NextFrame(Now, _node.Ring.Epoch, default) is { } frame) Tell(frame);
    }

    private void Tell(IProtocolMessage message) => _node.Simulation.Events.After(TransitMicroseconds, () => _toClient(message));
}
