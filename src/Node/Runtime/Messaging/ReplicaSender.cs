using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Sends one actor's requests to replicas: to the local store that holds the row, or over the lane to the replica's node. Each request gets
/// a <see cref="WorkResponse"/> with its number, which is a rejection if there is no lane.
/// </summary>
/// <param name="path">The stores and lanes.</param>
/// <param name="self">This node's replica.</param>
/// <param name="sender">The actor that sends the requests and receives the responses.</param>
/// <param name="loop">The event loop whose lanes to use.</param>
internal sealed class ReplicaSender(RequestPath path, ReplicaId self, IActorRef sender, int loop = 0)
{
    private static readonly ReplicaRefusal NoLane = new(RefusalReason.Unreachable, "there is no lane to the replica");

    private readonly Outgoing<ReplicaWork> _toStores = new();
    private readonly Outgoing<LaneWork> _toLanes = new();
    private RelaySender? _relays;

    /// <summary>Sends each write to another data center only once. The actor must pass its events to the result.</summary>
    /// <param name="create">Creates the relays, given a way to send a request directly.</param>
    public RelaySender UseRelays(Func<Action<ReplicaId, LaneWork>, RelaySender> create) => _relays = create(SendDirectly);

    /// <summary>Queues a request until the next <see cref="Flush"/>.</summary>
    /// <param name="replica">The target replica; the local replica for this node's stores.</param>
    /// <param name="number">The request's number, with the sender's mark (<see cref="SenderMark"/>).</param>
    /// <param name="request">The request.</param>
    /// <param name="deadline">When the sender stops waiting, in monotonic milliseconds.</param>
    /// <param name="ringEpoch">The sender's ring epoch; <see cref="long.MaxValue"/> if the request is valid with any ring.</param>
    public void Enqueue(ReplicaId replica, ulong number, ReplicaRequest request, long deadline, long ringEpoch)
    {
        path.Lag?.Writes.OnSent(replica, number, request, deadline);
        if (replica == self)
        {
            _toStores.Add(path.StoreOf(request), new ReplicaWork(number, request, deadline) { RingEpoch = ringEpoch });
            return;
        }

        var work = new LaneWork(number, request, deadline) { RingEpoch = ringEpoch };
        if (_relays?.TryDefer(replica, work) != true) SendDirectly(replica, work);
    }

    /// <summary>Sends the queued requests, in one message per store and lane.</summary>
    public void Flush()
    {
        _relays?.Flush();
        _toStores.Flush(sender);
        _toLanes.Flush(sender);
    }

    private void SendDirectly(ReplicaId replica, LaneWork work)
    {
        if (path.LaneOf(replica, loop) is { } lane) _toLanes.Add(lane, work);
        else sender.Tell(new WorkResponse(work.Number, NoLane), sender);
    }
}
