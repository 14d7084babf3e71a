using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Passes the requests that actors send directly to a router through the <see cref="MessageGate"/>. Not thread-safe.</summary>
/// <remarks>The actors of one host count as one connection.</remarks>
/// <param name="traffic">The node's traffic.</param>
/// <param name="router">The router that owns this instance.</param>
/// <param name="route">Passes a request to that router without going through its mailbox.</param>
/// <param name="defaultTimeout">The timeout of a request that has none.</param>
internal sealed class ActorRequests(Traffic traffic, IActorRef router, Action<RouterRequest> route, TimeSpan defaultTimeout)
    : IBacklogPort<IActorRef>
{
    private const int HostLimit = 1_024;

    private readonly Dictionary<string, Host> _hosts = [];
    private bool _isClosed;

    /// <summary>False for a request that is already in order, comes from a listener, or that the node makes for itself.</summary>
    public static bool IsNew(IClientRequest request, IActorRef sender) =>
        sender is not (ActorCall or HttpCall or ReplyReceiver) && !MessageGate.IsInternal(request);

    /// <summary>Returns the request to the router once it is admitted, and passes the reply to its sender.</summary>
    /// <remarks>Actors have no login, so no rate limit applies.</remarks>
    public void Send(IClientRequest request, IActorRef sender)
    {
        var (connection, backlog) = HostOf(sender.Path.Address.Host ?? ClientRegistry.LocalAddress);
        var ticket = traffic.Messages.Arrive(connection.SourceOf(Caller.Anonymous, null), request);
        if (backlog.MustWait(ticket)) backlog.Hold(new HeldRequest<IActorRef>(sender, request, request.Timeout ?? defaultTimeout, ticket));
        else Route(traffic.Messages.Start(ticket, request, hasWaited: false), sender, request.Timeout);
    }

    /// <summary>Requests that are still waiting go through the mailbox from now on, and so reach a restarted router.</summary>
    public void Close()
    {
        _isClosed = true;
        ForgetHosts();
    }

    void IBacklogPort<IActorRef>.Resume(in HeldRequest<IActorRef> request, TimeSpan remaining) =>
        Route(traffic.Messages.Start(request.Ticket, request.Message, hasWaited: true), request.Client, remaining);

    void IBacklogPort<IActorRef>.Reject(IActorRef client, RequestFailure failure) => client.Tell(failure, router);

    private void Route(in StartedMessage started, IActorRef sender, TimeSpan? remaining)
    {
        var request = started.Request;
        var receiver = new ReplyReceiver(traffic.Messages, started, sender, router);
        if (request is not MultiRequest && !_isClosed) route(new RouterRequest(Number: 0, request, remaining, receiver));
        else router.Tell(remaining is { } left ? MessageGate.Within(request, left) : request, receiver);
    }

    private Host HostOf(string name)
    {
        if (_hosts.TryGetValue(name, out var known)) return known;
        if (_hosts.Count == HostLimit) ForgetHosts();
        var connection = traffic.Monitor.Clients.Open("actor", name, disconnect: null);
        var host = new Host(connection, new RequestBacklog<IActorRef>(traffic, router, this));
        _hosts.Add(name, host);
        return host;
    }

    private void ForgetHosts()
    {
        foreach (var host in _hosts.Values) host.Connection.Dispose();
        _hosts.Clear();
    }

    private readonly record struct Host(ClientConnection Connection, RequestBacklog<IActorRef> Backlog);

    /// <summary>Ends the measurement of one request, on whichever thread its reply is sent.</summary>
    private sealed class ReplyReceiver(MessageGate gate, StartedMessage started, IActorRef client, IActorRef router) : MinimalActorRef
    {
        public override ActorPath Path => router.Path;

        public override IActorRefProvider Provider => throw new NotSupportedException("The receiver is not part of an actor system.");

        protected override void TellInternal(object message, IActorRef sender)
        {
            if (message is not ClientReply reply) return;
            gate.Finish(started, reply);
            client.Tell(reply, router);
        }
    }
}
