using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// <c>/user/akkakv/questions</c>: sends requests for background tasks (<see cref="ReplicaClient"/>), because stores and lanes can respond
/// only to an actor. It fails requests that get no response.
/// </summary>
/// <remarks>
/// <code>
/// ReplicaClientRequest   -> a store, a lane or the handoff actor
/// WorkResponse           completes the request; a late response is ignored
/// Batch                  of ReplicaClientRequest or WorkResponse
/// PeerLost               fails the requests in flight to that peer
/// Sweep                  fails requests past their deadline, every second while there are requests
/// </code>
/// </remarks>
internal sealed class ReplicaClientActor : ReceiveActor
{
    /// <summary>Long, because no client waits for these requests, and large pushes share the link.</summary>
    private static readonly TimeSpan RelayPatience = TimeSpan.FromSeconds(5);

    private readonly NodeContext _node;
    private readonly ReplicaSender _replicas;
    private readonly RelaySender _relays;
    private readonly ulong _mark;
    private readonly Dictionary<ulong, (ReplicaClientRequest Request, long Deadline)> _inFlight = [];
    private readonly Sweeper<Sweep> _sweeper = new(TimeSpan.FromSeconds(1));
    private ulong _lastNumber;

    /// <summary>Creates the actor.</summary>
    /// <param name="node">This node.</param>
    /// <param name="traffic">Issues the mark for its request numbers.</param>
    /// <param name="path">The node's stores and lanes.</param>
    public ReplicaClientActor(NodeContext node, Traffic traffic, RequestPath path)
    {
        _node = node;
        _mark = traffic.NewMark(path.Senders.Register(Self));
        _replicas = new ReplicaSender(path, node.Self, Self);
        _relays = _replicas.UseRelays(send => path.Pipelines[0].CreateRelays(send, (long)RelayPatience.TotalMilliseconds));
        Receive<ReplicaClientRequest>(request => OnRequests([request], path));
        Receive<Batch<ReplicaClientRequest>>(batch => OnRequests(batch.Items, path));
        Receive<WorkResponse>(OnResponse);
        Receive<Batch<WorkResponse>>(batch =>
        {
            foreach (var response in batch.Span) OnResponse(response);
            batch.Dispose();
        });
        Receive<PeerLost>(lost => OnPeerLost(lost.Replica));
        Receive<RingChanged>(_ => { });
        Receive<Sweep>(_ => OnSweep());
    }

    private sealed class Sweep : IDeadLetterSuppression;

    private long Now => Monotonic.Milliseconds(_node.Time);

    public static Props Props(NodeContext node, Traffic traffic, RequestPath path) =>
        Akka.Actor.Props.Create(() => new ReplicaClientActor(node, traffic, path));

    /// <inheritdoc/>
    protected override void PostStop() => FailAll(_ => true, RefusalReason.Unreachable, "this node is stopping");

    private void OnRequests(IReadOnlyList<ReplicaClientRequest> requests, RequestPath path)
    {
        foreach (var request in requests) Enqueue(request, path);
        _replicas.Flush();
        _sweeper.Begin(Context);
    }

    private void Enqueue(ReplicaClientRequest request, RequestPath path)
    {
        var number = _mark | ++_lastNumber;
        var deadline = Now + (long)request.Limit.TotalMilliseconds;
        _inFlight.Add(number, (request, deadline));
        if (request.Store is { } store) path.Stores[store].Tell(new ReplicaWork(number, request.Request, deadline), Self);
        else if (request.Request is DelegatedHint hint && request.Replica == _node.Self)
            path.Handoff.Tell(new ReplicaWork(number, hint, deadline), Self);
        else _replicas.Enqueue(request.Replica, number, request.Request, deadline, request.RingEpoch);
    }

    private void OnResponse(WorkResponse response)
    {
        var isConsumed = _relays.TryConsume(response.Number, response.Message);
        if (!isConsumed && response.Message is ReplicaReply reply) Complete(response.Number, reply);
        _replicas.Flush();
    }

    private void OnPeerLost(ReplicaId replica)
    {
        _relays.OnPeerLost(replica);
        _replicas.Flush();
        FailAll(pending => pending.Request.Replica == replica, RefusalReason.Unreachable, "the lane was lost");
    }

    private void OnSweep()
    {
        _sweeper.End();
        var now = Now;
        FailAll(pending => pending.Deadline <= now, RefusalReason.Expired, "the request timed out");
        _relays.Sweep();
        _replicas.Flush();
        if (_inFlight.Count > 0 || !_relays.IsIdle) _sweeper.Begin(Context);
    }

    private void FailAll(Func<(ReplicaClientRequest Request, long Deadline), bool> matches, RefusalReason reason, string detail)
    {
        foreach (var number in _inFlight.Where(pending => matches(pending.Value)).Select(pending => pending.Key).ToList())
            Complete(number, new ReplicaRefusal(reason, detail));
    }

    private void Complete(ulong number, ReplicaReply reply)
    {
        if (_inFlight.Remove(number, out var pending)) pending.Request.Reply.TrySetResult(reply);
    }
}
