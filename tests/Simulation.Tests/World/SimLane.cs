using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>The component that sent a request, as encoded in the request number.</summary>
internal enum SimAsker
{
    Router = 0,
    Coordinator = 1,
    Handoff = 2,
    Watch = 3,
}

/// <summary>The model's metadata for a message in flight, which is passed outside the frames.</summary>
internal sealed class Sent
{
    /// <summary>The forwarded client request, or null for other messages.</summary>
    public Call? Call { get; init; }

    /// <summary>The attempt that a replica request belongs to, or null.</summary>
    public Attempt? Attempt { get; init; }

    /// <summary>The attempt's <see cref="Attempt.Turn"/> when the request was sent.</summary>
    public int Turn { get; init; }

    /// <summary>The causal history of each record in the message.</summary>
    public IReadOnlyList<DotSet> Known { get; init; } = [];

    /// <summary>The causal history of the record in the response, or null.</summary>
    public DotSet? Answered { get; set; }
}

/// <summary>
/// One node's end of a lane. It runs the real <see cref="LaneProtocol"/> and sends serialized frames over the <see cref="SimNetwork"/>.
/// Unlike a real lane, it can also lose individual messages.
/// </summary>
internal sealed class SimLane : ILanePort
{
    /// <summary>Small enough that records are split across frames.</summary>
    private static readonly LaneSettings Settings = new() { FrameBytes = LaneSettings.MinimumFrameBytes, FrameItems = 4 };

    private readonly SimNode _node;
    private readonly SimNode _peer;
    private readonly LaneProtocol _lane;
    private ulong _sessionFromThere;
    private bool _isFetchingRing;

    /// <summary>Creates one end of a lane.</summary>
    /// <param name="node">The local node.</param>
    /// <param name="peer">The remote node.</param>
    public SimLane(SimNode node, SimNode peer)
    {
        (_node, _peer) = (node, peer);
        _lane = new LaneProtocol(this, Simulation.Lanes ?? Settings, node.Time, () => node.Ring) { PeerName = peer.Name };
    }

    private Simulation Simulation => _node.Simulation;

    private long Now => Monotonic.Milliseconds(_node.Time);

    /// <summary>Sends a request. A local rejection is delivered as its response.</summary>
    public void Ask(SimAsker caller, ulong number, IProtocolMessage request, long deadline, long ringEpoch, Sent sent)
    {
        number |= SenderMark.Of((int)caller, (byte)_node.Incarnation);
        _node.Sent[number] = sent;
        _node.Lag.Writes.OnSent(_peer.Id, number, request, deadline);
        var work = new LaneWork(number, request, deadline) { RingEpoch = ringEpoch };
        if (_node.RelaysOf(caller)?.TryDefer(_peer, work) != true) Transmit(work);
    }

    /// <summary>Queues a request, unless it is lost.</summary>
    public void Transmit(LaneWork work)
    {
        if (Simulation.Network.Loses(_node, _peer, (work.Request as RelayedWrite)?.Request ?? work.Request)) return;
        Open();
        Send(work);
    }

    /// <summary>Takes back a write that the router has forwarded, if it is still queued.</summary>
    public void Withdraw(ulong number) =>
        Send(new LaneWork(number | SenderMark.Of((int)SimAsker.Router, (byte)_node.Incarnation), new WriteWithdrawal(), long.MaxValue));

    /// <summary>Handles an incoming frame or acknowledgment.</summary>
    public void Received(IProtocolMessage message)
    {
        if (message is LaneAck ack)
        {
            _lane.Received(ack);
            return;
        }

        var frame = (LaneFrame)message;
        if (frame.Session != SessionOf(_peer, _node)) return;
        if (frame.Session != _sessionFromThere)
        {
            // The handshake is not simulated.
            _lane.OpenInbound(_sessionFromThere = frame.Session);
            _lane.ObserveClock(_peer.Clocks.PhysicalMilliseconds - (Simulation.Faults.LatencyMicroseconds / 1_000));
        }

        // The lane may need to send a response of its own.
        Open();
        _node.Hear(_peer, frame.PhysicalMilliseconds);
        _node.Clock.Observe(frame.Clock);
        if (_lane.Received(frame) is { } answer) Simulation.Network.Carry(_node, _peer, answer);
    }

    /// <summary>Called when the node adopts a newer ring.</summary>
    public void UseRing() => _lane.UseRing();

    void ILanePort.ToStore(ReplicaWork work)
    {
        var sent = Taken(work.Number, work.Request);
        if (work.Request is ChangeRequest request)
        {
            _node.Watches!.Serve(request, reply => Answer(work.Number, reply, null));
            return;
        }

        _node.Replica.Handle(
            work.Request, sent.Attempt, sent.Known.Count > 0 ? sent.Known[0] : DotSet.Empty, (reply, known) => Answer(work.Number, reply, known), work.RingEpoch,
            RemainingOf(work.Deadline));
    }

    void ILanePort.ToRepair(ReplicaWork work)
    {
        var (push, known) = ((RecordPush)work.Request, Taken(work.Number, work.Request).Known);
        if (_node.Mover.Repair.RefusalOf(push.Range, fenceEpoch: null) is { } refusal) Answer(work.Number, refusal, null);
        else if (push.Rows.Any(row => RegisterCodec.IsRegister(row.Record))) StoreAndSettle();
        else _node.Replica.Handle(push, known, work.RingEpoch, reply => Answer(work.Number, reply, null));

        async void StoreAndSettle()
        {
            foreach (var (row, history) in push.Rows.Zip(known)) Simulation.Moves.Remember(new(row.RowKey, row.Record), history);
            Answer(work.Number, await _node.Mover.Repair.Server.AskAsync(push, work.RingEpoch, default), null);
        }
    }

    void ILanePort.ToReplica(ReplicaId origin, ReplicaWork work)
    {
        ILanePort laneToOrigin = _node.LaneTo(Simulation.NodeOf(origin));
        if (origin != _peer.Id) Simulation.Checker.Cover($"relayed {work.Request.GetType().Name}");
        if (Simulation.Bug == PlantedBug.RelayedWriteIgnoresPurges && origin != _peer.Id && work.Request is ReplicaStore store)
            work = work with { Request = store with { PurgeNumber = long.MaxValue } };
        if (work.Request is RepairRequest) laneToOrigin.ToRepair(work);
        else laneToOrigin.ToStore(work);
    }

    void ILanePort.ToLane(ReplicaId member, LaneWork work)
    {
        if (Simulation.Bug == PlantedBug.RelayAcknowledgesForTargets && work.Request is RelayedWrite { Request: not RegisterAccept })
            Answer(work.Number, new ReplicaStored(), null);
        if (_node.IsLaneOpen(member))
        {
            _node.LaneTo(Simulation.NodeOf(member)).Transmit(work);
            return;
        }

        Simulation.Checker.Cover("not relayed");
        Answer(work.Number, new ReplicaRefusal(RefusalReason.NotRelayed, "the lane is closed"), null);
    }

    async void ILanePort.ToHandoff(ulong number, DelegatedHint hint)
    {
        var reply = await _node.Handoff.AcceptAsync(hint);
        Answer(number, reply, null);
    }

    void ILanePort.ToRedis(ulong number, RedisRequest request) => throw new SimulationFault("Simulated nodes do not publish.");

    void ILanePort.ToCoordinator(Token token, CoordinatorWork work)
    {
        var call = Taken(work.Number, work.Request).Call!;
        if (work.Request is ClientRequest request) _node.Coordinate(call, request, RemainingOf(work.Deadline), Reply);
        else _node.Coordinate(work.Request, RemainingOf(work.Deadline), Reply);

        void Reply(ClientReply reply) => Answer(work.Number, reply, null);
    }

    bool ILanePort.TryDeliverResponse(WorkResponse answer)
    {
        if (Simulation.Trace.IsOn) Simulation.Trace.Add($"{_peer} -> {_node} {Trace.Short(answer.Message)}");
        var caller = SenderMark.SenderOf(answer.Number);
        // Ignore responses addressed to an earlier incarnation.
        if (!SenderMark.IsOf(answer.Number, SenderMark.Of(caller, (byte)_node.Incarnation))) return true;
        _node.Lag.Writes.OnResponse(_peer.Id, answer.Number, answer.Message);
        if (_node.RelaysOf((SimAsker)caller)?.TryConsume(answer) == true) return true;
        _node.Answered((SimAsker)caller, SenderMark.CountOf(answer.Number), _peer, _node.Sent[answer.Number], answer.Message);
        return true;
    }

    void ILanePort.Reported(HintReport report)
    {
        if (Simulation.Trace.IsOn) Simulation.Trace.Add($"{_peer} -> {_node} {Trace.Short(report)}");
        _node.CatchUp.Reported(_peer.Id, report);
    }

    ReplicaReply ILanePort.ReportBacklog(BacklogQuery query) => _node.Lag.ReportTo(_peer.Id, query);

    void ILanePort.IsBehind(long ringEpoch)
    {
        if (_isFetchingRing) return;
        _isFetchingRing = true;
        Simulation.Checker.Cover("asked by a newer ring");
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

    /// <summary>A session belongs to one pair of incarnations, so frames from other incarnations are ignored.</summary>
    private static ulong SessionOf(SimNode from, SimNode to) => ((ulong)from.Incarnation << 32) + (ulong)to.Incarnation + 1;

    private void Send(LaneWork work)
    {
        if (_lane.SendRequest(work) is { } refusal)
            _node.Later(10, () => ((ILanePort)this).TryDeliverResponse(new WorkResponse(work.Number, refusal)));
    }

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
        // A request that has bypassed its relay may be answered twice.
        _peer.Sent[number].Answered ??= known;
        Open();
        _lane.SendResponse(new WorkResponse(number, reply));
    }
}
