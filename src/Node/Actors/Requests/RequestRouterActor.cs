using Akka.Actor;
using Akka.Event;
using AkkaKv.Hosting;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// <c>/user/kv</c>: routes this node's client requests. The <see cref="RequestRouter{TClient}"/> picks the owner that coordinates a
/// request; this actor sends the request to that owner's coordinator, locally or over a lane, and returns the response to the client.
/// </summary>
/// <remarks>
/// <para>Each further event loop has a router of its own, for the requests on its keys (<see cref="Routers"/>). That only saves thread
/// switches: any router can route a request for any key.</para>
/// <code>
/// any ActorRequest         from an application   -> ClientActor, which admits it and sends it back in order
/// Put, Get, Delete, Scan   from any actor        -> ClientReply to its sender
/// ListKeys, QueryIndex     from any actor        -> ClientReply to its sender, from a coordinator on this node
/// MultiGet, MultiPut       from any actor        -> MultiRequestActor, which sends back one RouterRequest per key
/// Transact                 from any actor        -> TransactionsHandle, which sends back one RouterRequest per step
/// IWatchCommand            from any actor        -> SubscriptionsActor, which sends WatchUpdate to its sender
/// RouterRequest            from a listener       -> WorkResponse(ClientReply) to its sender, or ClientReply to its ReplyTo
/// WorkResponse             from a coordinator    -> the client, or a retry at the next owner
/// Batch                    of RouterRequest or WorkResponse
/// PeerQuiet                checks whether that peer is silent
/// PeerLost                 retries that peer's requests at the next owner
/// RingChanged              applies to new requests, and to those waiting for a newer ring
/// Sweep                    checks deadlines and silent coordinators, every 5 ms while there are requests
/// </code>
/// </remarks>
internal sealed class RequestRouterActor : ReceiveActor, IRequestRouterPort<RequestRouterActor.Client>
{
    private readonly int _loop;
    private readonly NodeContext _node;
    private readonly RequestPipeline _pipeline;
    private readonly RequestPath _path;
    private readonly RequestRouter<Client> _router;
    private readonly Outgoing<CoordinatorWork> _toCoordinators = new();
    private readonly Outgoing<LaneWork> _toLanes = new();
    private readonly Outgoing<WorkResponse> _toListeners = new();
    private readonly ulong _mark;

    /// <summary>Null except on the first loop.</summary>
    private readonly IActorRef? _multi;
    private readonly Sweeper<Sweep> _sweeper = new(TimeSpan.FromMilliseconds(5));
    private readonly PeerTable _peers;
    private readonly ActorClients _actors;
    private long _sentCount;

    public RequestRouterActor(NodeContext node, PeerTable peers, Traffic traffic, RequestPath path, int loop)
    {
        _loop = loop;
        _node = node;
        _peers = peers;
        _path = path;
        _mark = traffic.NewMark(path.Senders.Register(Self));
        _pipeline = path.Pipelines[loop];
        _router = _pipeline.CreateRouter(this, () => Math.Max(_sentCount, traffic.Load.Total) >= SilenceDetector<ReplicaId>.WarmUpRequests);
        _multi = loop == 0 ? Context.ActorOf(MultiRequestActor.Props(Self, node, traffic), "multi") : null;
        var options = new AkkaKvOptions { Timeout = node.Settings.RequestTimeout, TimeProvider = node.Time };
        _actors = new ActorClients(Self, options, path, traffic.Messages);
        var ordered = loop == 0 ? Context.ActorOf(ClientActor.Props(options, _actors.ClientOf, Self), "actors") : ActorRefs.Nobody;
        Receive<IClientRequest>(request => ActorClients.IsNew(request, Sender), ordered.Forward);
        Receive<MultiRequest>(request => Split(request, new Client(Sender, null)));
        Receive<Transact>(request => Run(request, new Client(Sender, null), request.Timeout));
        Receive<RouterRequest>(OnRouterRequest);
        Receive<ClientRequest>(request => Accept(request, new Client(Sender, null), request.Timeout));
        Receive<IListing>(list => _router.Accept(list, new Client(Sender, null), list.Timeout));
        Receive<WorkResponse>(OnResponse);
        Receive<Batch<WorkResponse>>(batch =>
        {
            foreach (var response in batch.Span) OnResponse(response);
            batch.Dispose();
        });
        Receive<Batch<RouterRequest>>(batch =>
        {
            foreach (var request in batch.Span) OnRouterRequest(request);
            batch.Dispose();
        });
        Receive<PeerQuiet>(quiet => _router.OnPeerQuiet(quiet.Peer));
        Receive<PeerLost>(lost => _router.OnPeerLost(lost.Replica));
        Receive<RingChanged>(changed => _router.Ring = changed.Ring);
        Receive<IWatchCommand>(command => path.Subscriptions.Forward(command));
        Receive<Sweep>(_ =>
        {
            _sweeper.End();
            _router.Sweep();
        });
        Receive<ValueRequest>(ordered.Forward);
        Receive<CorrelatedRequest>(ordered.Forward);
        Receive<TracedRequest>(ordered.Forward);
    }

    private sealed class Sweep : IDeadLetterSuppression;

    /// <summary>The destination of a response.</summary>
    /// <param name="Actor">The actor that sent the request.</param>
    /// <param name="Number">The number of its <see cref="RouterRequest"/>; null if the actor sent the bare request.</param>
    internal readonly record struct Client(IActorRef Actor, ulong? Number);

    /// <summary>The props of the router on an event loop.</summary>
    public static Props Props(NodeContext node, PeerTable peers, Traffic traffic, RequestPath path, int loop = 0) =>
        Akka.Actor.Props.Create(() => new RequestRouterActor(node, peers, traffic, path, loop));

    /// <inheritdoc/>
    public bool TrySend(RoutedRequest<Client> request)
    {
        var number = _mark | request.Number;
        _sentCount++;
        if (request.Target == _node.Self)
            _toCoordinators.Add(_path.CoordinatorOf(request.Token), new CoordinatorWork(number, request.Request, request.Deadline));
        else if (_path.LaneOf(request.Target, _loop) is { } lane)
            _toLanes.Add(lane, new LaneWork(number, request.Request, request.Deadline) { RingEpoch = request.RingEpoch });
        else
            return false;
        return true;
    }

    /// <inheritdoc/>
    public void Probe(ReplicaId peer, ulong number, ReplicaRequest request, long deadline)
    {
        if (_path.LaneOf(peer, _loop) is { } lane) _toLanes.Add(lane, new LaneWork(_mark | number, request, deadline));
    }

    /// <inheritdoc/>
    public void Withdraw(RoutedRequest<Client> request)
    {
        if (_path.LaneOf(request.Target, _loop) is { } lane)
            _toLanes.Add(lane, new LaneWork(_mark | request.Number, new WriteWithdrawal(), request.Deadline));
    }

    /// <inheritdoc/>
    public void Reply(Client client, ClientReply reply)
    {
        reply = DeferredReply.Expand(reply);
        if (client.Number is { } number) _toListeners.Add(client.Actor, new WorkResponse(number, reply));
        else client.Actor.Tell(reply);
    }

    /// <inheritdoc/>
    protected override bool AroundReceive(Receive receive, object message)
    {
        // The mailbox adds the sending thread's span to every request, but listeners decide for themselves what to trace.
        if (message is TracedRequest { Request: IClientRequest request } && !ActorClients.IsNew(request, Sender)) message = request;
        var isHandled = base.AroundReceive(receive, message);
        _toCoordinators.Flush(Self);
        _toLanes.Flush(Self);
        _toListeners.Flush(Self);
        if (!_router.IsIdle) _sweeper.Begin(Context);
        return isHandled;
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _router.Close();
        _pipeline.Ranking.ClearSilence();
        _actors.Close();
    }

    private void OnRouterRequest(RouterRequest request)
    {
        var client = request.ReplyTo is { } replyTo ? new Client(replyTo, null) : new Client(Sender, request.Number);
        if (request.Request is MultiRequest) Split(request, client);
        else if (request.Request is Transact transaction) Run(transaction, client, request.Remaining);
        else Accept(request.Request, client, request.Remaining, request.IsAdmitted);
    }

    private void Accept(IProtocolMessage request, Client client, TimeSpan? remaining, bool isAdmitted = false)
    {
        var expired = request is Acquire acquire
            ? _peers.Liveness.Pauses.Validate(acquire, remaining ?? _node.Settings.RequestTimeout, Monotonic.Milliseconds(_node.Time))
            : null;
        if (expired is null) _router.Accept(request, client, remaining, isAdmitted);
        else Reply(client, expired);
    }

    private void Run(Transact request, Client client, TimeSpan? remaining)
    {
        var self = Self;
        if (WhyNotReady() is { } notReady) Reply(client, notReady);
        else _path.Transactions.Run(request, remaining, Respond);

        void Respond(ClientReply reply)
        {
            // The steps of a transaction count their own rejections.
            if (reply is Overloaded { Reason: OverloadReason.Memory or OverloadReason.Transactions } full) _node.Meters.Refuse(full);
            client.Actor.Tell(client.Number is { } number ? new WorkResponse(number, reply) : reply, self);
        }
    }

    /// <summary>Forwards a multi-key request. If the node is not ready, the client gets one rejection instead of one per key.</summary>
    private void Split(object request, Client client)
    {
        Invariant.Assert(_multi is not null);
        if (WhyNotReady() is { } notReady) Reply(client, notReady);
        else _multi.Forward(request);
    }

    private NotReady? WhyNotReady() => _pipeline.WhyNotReady(_router.Ring);

    private void OnResponse(WorkResponse response)
    {
        if (SenderMark.IsOf(response.Number, _mark)) _router.OnResponse(SenderMark.CountOf(response.Number), response.Message);
    }
}
