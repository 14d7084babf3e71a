using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Who of a simulated node has asked, by the mark in the number.</summary>
internal enum SimAsker
{
    Router = 0,
    Coordinator = 1,
    Handoff = 2,
}

/// <summary>What the model knows of a message that is on its way: it travels beside the frames.</summary>
internal sealed class Sent
{
    /// <summary>The client's request that is sent on; null for any other message.</summary>
    public Call? Call { get; init; }

    /// <summary>For whom a replica is asked; null if for nobody.</summary>
    public Attempt? Attempt { get; init; }

    /// <summary>The turn of the attempt in which that was.</summary>
    public int Turn { get; init; }

    /// <summary>What each record in the message knows.</summary>
    public IReadOnlyList<DotSet> Known { get; init; } = [];

    /// <summary>What the record in the answer knows; null for none.</summary>
    public DotSet? Answered { get; set; }
}

/// <summary>
/// One node's end of the lane to another: the real <see cref="LaneProtocol"/>, whose frames go as bytes over the <see cref="SimNetwork"/>. Loses single
/// messages too, which real lanes do not.
/// </summary>
internal sealed class SimLane : ILanePort
{
    /// <summary>So small that records go in pieces.</summary>
    private static readonly LaneSettings Settings = new() { FrameBytes = LaneSettings.MinimumFrameBytes, FrameItems = 4 };

    private readonly SimNode _node;
    private readonly SimNode _peer;
    private readonly LaneProtocol _lane;
    private ulong _sessionFromThere;
    private bool _isFetchingRing;

    /// <summary>An end of a lane.</summary>
    /// <param name="node">Whose end it is.</param>
    /// <param name="peer">The other one.</param>
    public SimLane(SimNode node, SimNode peer)
    {
        (_node, _peer) = (node, peer);
        _lane = new LaneProtocol(this, Settings, node.Time, () => node.Ring) { PeerName = peer.Name };
    }

    private Simulation Simulation => _node.Simulation;

    private long Now => Monotonic.Milliseconds(_node.Time);

    /// <summary>Sends a request; a refusal of this side is its answer.</summary>
    public void Ask(SimAsker caller, ulong number, IProtocolMessage request, long deadline, long ringEpoch, Sent sent)
    {
        number |= SenderMark.Of((int)caller, (byte)_node.Incarnation);
        _node.Sent[number] = sent;
        if (Simulation.Network.Loses(_node, _peer, request)) return;
        Open();
        if (_lane.SendRequest(new LaneWork(number, request, deadline) { RingEpoch = ringEpoch }) is { } refusal)
            _node.Later(10, () => ((ILanePort)this).TryDeliverResponse(new WorkResponse(number, refusal)));
    }

    /// <summary>A frame or acknowledgement has come.</summary>
    public void Received(IProtocolMessage message)
    {
        if (message is LaneAck ack)
        {
            _lane.Received(ack);
            return;
        }

        var frame = (LaneFrame)message;
        if (frame.Session != SessionOf(_peer, _node)) return;
        if (frame.Session != _sessionFromThere) _lane.OpenInbound(_sessionFromThere = frame.Session);
        // The lane may have to answer by itself.
        Open();
        _node.Hear(_peer, frame.PhysicalMilliseconds);
        _node.Clock.Observe(frame.Clock);
        if (_lane.Received(frame) is { } answer) Simulation.Network.Carry(_node, _peer, answer);
    }

    /// <summary>A newer ring is at hand.</summary>
    public void UseRing() => _lane.UseRing();

    void ILanePort.ToStore(ReplicaWork work)
    {
        var sent = Taken(work.Number, work.Request);
        _node.Replica.Handle(
            work.Request, sent.Attempt, sent.Known.Count > 0 ? sent.Known[0] : DotSet.Empty, (reply, known) => Answer(work.Number, reply, known), work.RingEpoch,
            RemainingOf(work.Deadline));
    }

    void ILanePort.ToRepair(ReplicaWork work)
    {
        var (push, known) = ((RecordPush)work.Request, Taken(work.Number, work.Request).Known);
        if (Simulation.Moves.StoreWith is { } store) store(_node, push, work.RingEpoch, reply => Answer(work.Number, reply, null));
        else _node.Replica.Handle(push, known, work.RingEpoch, reply => Answer(work.Number, reply, null));
    }

    void ILanePort.ToCoordinator(Token token, CoordinatorWork work) =>
        _node.Coordinate(Taken(work.Number, work.Request).Call!, (ClientRequest)work.Request, RemainingOf(work.Deadline), reply => Answer(work.Number, reply, null));

    bool ILanePort.TryDeliverResponse(WorkResponse answer)
    {
        if (Simulation.Trace.IsOn) Simulation.Trace.Add($"{_peer} -> {_node} {Trace.Short(answer.Message)}");
        var caller = SenderMark.SenderOf(answer.Number);
        // One to an earlier process fits nothing.
        if (!SenderMark.IsOf(answer.Number, SenderMark.Of(caller, (byte)_node.Incarnation))) return true;
        _node.Answered((SimAsker)caller, SenderMark.CountOf(answer.Number), _peer, _node.Sent[answer.Number], answer.Message);
        return true;
    }

    void ILanePort.Reported(HintReport report)
    {
        if (Simulation.Trace.IsOn) Simulation.Trace.Add($"{_peer} -> {_node} {Trace.Short(report)}");
        _node.CatchUp.Reported(_peer.Id, report);
    }

    void ILanePort.IsBehind(long ringEpoch)
    {
        if (_isFetchingRing) return;
        _isFetchingRing = true;
        Simulation.Checker.Sight("asked by a newer ring");
        _node.Later(Simulation.Chance.Between(100, 20_000), () =>
        {
            _isFetchingRing = false;
            if (!Simulation.Network.IsCut(_peer, _node)) _node.TakeRing(_peer.Ring);
        });
    }

    void ILanePort.SendSoon() => _node.Later(Simulation.Chance.Between(0, 100), () =>
    {
        while (_lane.NextFrame(_node.Clock.Next()) is { } frame)
            Simulation.Network.Carry(_node, _peer, frame with { PhysicalMilliseconds = _node.Clocks.PhysicalMilliseconds });
    });

    void ILanePort.Report(string what, Exception? failure) => throw (failure is null ? new SimulationFault($"{_node}: {what}") : new SimulationFault($"{_node}: {what}", failure));

    /// <summary>Of one process with one process: what others of them sent is not taken.</summary>
    private static ulong SessionOf(SimNode from, SimNode to) => ((ulong)from.Incarnation << 32) + (ulong)to.Incarnation + 1;

    private void Open()
    {
        var session = SessionOf(_node, _peer);
        if (_lane.Outbox.Session == session) return;
        _lane.Outbox.Close();
        _lane.Outbox.Open(session);
    }

    private long RemainingOf(long deadline) => deadline == long.MaxValue ? 10_000 : deadline - Now;

    private Sent Taken(ulong number, IProtocolMessage message)
    {
        if (Simulation.Trace.IsOn) Simulation.Trace.Add($"{_peer} -> {_node} {Trace.Short(message)}");
        return _peer.Sent[number];
    }

    private void Answer(ulong number, IProtocolMessage reply, DotSet? known)
    {
        if (Simulation.Network.Loses(_node, _peer, reply)) return;
        _peer.Sent[number].Answered = known;
        Open();
        _lane.SendResponse(new WorkResponse(number, reply));
    }
}
