using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The local actors that receive a peer's messages.</summary>
internal sealed record LaneReceivers(RequestPath Path, IActorRef Repair, IActorRef Handoff, IActorRef RingKeeper)
{
    public RedisLink? Redis { get; init; }

    public Func<bool> IsStopping { get; init; } = () => false;
}

/// <summary>
/// Delivers a peer's messages and lane events to the local actors. Messages for stores, coordinators and request senders are batched until
/// <see cref="Flush"/>.
/// </summary>
internal sealed class LaneDelivery(
    IActorRef lane, NodeContext node, CatchUp catchUp, LaneReceivers receivers, LanePeer peer, PeerAddress address, ILoggingAdapter log)
    : ILanePort
{
    private readonly Outgoing<ReplicaWork> _toStores = new();
    private readonly Outgoing<CoordinatorWork> _toCoordinators = new();
    private readonly Outgoing<WorkResponse> _toSenders = new();
    private readonly Outgoing<LaneWork> _toLanes = new();

    /// <summary>The newest ring that this node has requested from the peer, and when.</summary>
    private (long Epoch, long At) _ringQuery;

    /// <summary>The index of the lane's event loop.</summary>
    public int Loop { get; init; }

    /// <inheritdoc/>
    public void ToStore(ReplicaWork work) => _toStores.Add(receivers.Path.StoreOf(work.Request), work);

    /// <inheritdoc/>
    public void ToRepair(ReplicaWork work) => receivers.Repair.Tell(work, lane);

    /// <inheritdoc/>
    public void ToHandoff(ulong number, DelegatedHint hint) => receivers.Handoff.Tell(new ReplicaWork(number, hint, long.MaxValue), lane);

    /// <inheritdoc/>
    public void ToReplica(ReplicaId origin, ReplicaWork work)
    {
        // The lane to a new member may not exist yet. The origin then resends the write, or stores a hint.
        if (receivers.Path.LaneOf(origin, Loop) is not { } laneToOrigin) return;
        var receiver = work.Request is RepairRequest ? receivers.Repair : receivers.Path.StoreOf(work.Request);
        receiver.Tell(work, laneToOrigin);
    }

    /// <inheritdoc/>
    public void ToLane(ReplicaId member, LaneWork work)
    {
        if (receivers.Path.LaneOf(member, Loop) is { } next) _toLanes.Add(next, work);
        else lane.Tell(new WorkResponse(work.Number, new ReplicaRefusal(RefusalReason.NotRelayed, "the relay has no lane to it")), lane);
    }

    /// <inheritdoc/>
    public void ToRedis(ulong number, RedisRequest request) =>
        _ = receivers.Redis?.AskAsync(node.Self, request).PipeTo(lane, lane, reply => new WorkResponse(number, reply));

    /// <inheritdoc/>
    public void ToCoordinator(Token token, CoordinatorWork work)
    {
        // The peer tries the next owner at once. A write that was in flight when the lane closed would have an unknown outcome.
        if (work.Request is Get or Put or Delete or MergeableUpdate && receivers.IsStopping())
            lane.Tell(new WorkResponse(work.Number, new NotReady("it is stopping")), lane);
        else
            _toCoordinators.Add(receivers.Path.CoordinatorOf(token), work);
    }

    /// <inheritdoc/>
    public bool TryDeliverResponse(WorkResponse response)
    {
        if (receivers.Path.Senders.SenderOf(response.Number) is not { } sender) return false;
        peer.Activity.ResponseReceived();
        receivers.Path.Lag?.Writes.OnResponse(peer.ReplicaId, response.Number, response.Message);
        _toSenders.Add(sender, response);
        return true;
    }

    /// <inheritdoc/>
    public void Reported(HintReport report) => catchUp.Reported(peer.ReplicaId, report);

    /// <inheritdoc/>
    public ReplicaReply ReportBacklog(BacklogQuery query) => receivers.Path.Lag is { } lag
        ? lag.ReportTo(peer.ReplicaId, query)
        : new ReplicaRefusal(RefusalReason.Unreachable, "it does not measure replication lag");

    /// <inheritdoc/>
    public void IsBehind(long ringEpoch)
    {
        // One query per ring is enough, but retry it after a while in case the response was lost.
        var now = Monotonic.Milliseconds(node.Time);
        if (ringEpoch <= _ringQuery.Epoch && now - _ringQuery.At < node.Settings.LaneHeartbeat.TotalMilliseconds) return;
        _ringQuery = (ringEpoch, now);
        log.Debug("{0} is on ring {1}, but this node is on ring {2}", peer.Name, ringEpoch, node.Ring?.Epoch ?? 0);
        receivers.RingKeeper.Tell(new RingBehind(address.Remote, ringEpoch), lane);
    }

    /// <summary>Sends at the end of the event loop iteration, so that all of the iteration's messages share frames.</summary>
    public void SendSoon() => AtTurnEnd.Tell(lane, LanePump.Instance, LoopStage.Send);

    /// <inheritdoc/>
    public void Report(string what, Exception? failure)
    {
        if (failure is null) log.Warning("{0}", what);
        else log.Error(failure, "{0}", what);
    }

    public void Flush()
    {
        _toLanes.Flush(lane);
        _toStores.Flush(lane);
        _toCoordinators.Flush(lane);
        _toSenders.Flush(lane);
    }

    /// <summary>Tells hinted handoff that the peer is reachable.</summary>
    public void NotifyOpened() => receivers.Handoff.Tell(new PeerOpened(peer.ReplicaId), lane);

    /// <summary>Tells all request senders that the peer may never respond to their requests in flight.</summary>
    public void NotifyLost() => receivers.Path.Senders.TellAll(new PeerLost(peer.ReplicaId), lane);
}
