using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Sent to the actor that owns a backlog. The actor calls <paramref name="Take"/>, which starts some of its requests.</summary>
internal sealed record BacklogTurn(Action Take) : INoSerializationVerificationNeeded, IDeadLetterSuppression;

/// <summary>Passes the requests that actors send directly to a router through the <see cref="MessageGate"/>. Not thread-safe.</summary>
/// <remarks>The actors of one host count as one connection.</remarks>
/// <param name="traffic">The node's traffic.</param>
/// <param name="router">The router that owns this instance.</param>
/// <param name="route">Passes a request to that router without going through its mailbox.</param>
/// <param name="defaultTimeout">The timeout of a request that has none.</param>
internal sealed class ActorRequests(Traffic traffic, IActorRef router, Action<RouterRequest> route, TimeSpan defaultTimeout)
{
    private const int HostLimit = 1_024;

    private readonly Dictionary<string, Host> _hosts = [];

    /// <summary>A reply can come on any thread.</summary>
    private readonly ConcurrentDictionary<ReplyReceiver, RequestTicket> _started = new(ReferenceEqualityComparer.Instance);
    private bool _isClosed;

    /// <summary>False for a request that is already in order, comes from a listener, or that the node makes for itself.</summary>
    public static bool IsNew(IClientRequest request, IActorRef sender) =>
        sender is not (ActorCall or HttpCall or ReplyReceiver) && !MessageGate.IsInternal(request);

    /// <summary>Returns the request to the router once it is admitted, and passes the reply to its sender.</summary>
    /// <remarks>Actors have no login, so no rate limit applies.</remarks>
    public void Send(IClientRequest request, IActorRef sender)
    {
        var (connection, backlog) = HostOf(sender.Path.Address.Host ?? ClientRegistry.LocalAddress);
        var ticket = traffic.Messages.Arrive(connection.SourceOf(Caller.Anonymous, null), request, request.Timeout ?? defaultTimeout);
        if (backlog.Admit(ref ticket) == Verdict.Wait) backlog.Hold(sender, ticket);
        else Proceed(sender, ticket, request.Timeout);
    }

    /// <summary>Releases the running requests. The waiting ones go through the mailbox, and so reach a restarted router.</summary>
    public void Close()
    {
        _isClosed = true;
        ForgetHosts();
        foreach (var receiver in _started.Keys)
        {
            if (_started.TryRemove(receiver, out var ticket)) traffic.Monitor.Abandon(ticket);
        }
    }

    private void Resume(IActorRef sender, RequestTicket ticket) => Proceed(sender, ticket, traffic.Messages.RemainingOf(ticket));

    private void Proceed(IActorRef sender, in RequestTicket ticket, TimeSpan? remaining)
    {
        var request = ticket.Request!;
        var receiver = new ReplyReceiver(this, sender, router);
        _started[receiver] = ticket;
        if (ticket.Rejection is { } rejection) receiver.Tell(rejection, router);
        else if (request is MultiRequest) router.Tell(remaining is { } left ? MessageGate.Within(request, left) : request, receiver);
        else if (_isClosed) router.Tell(new RouterRequest(Number: 0, request, remaining, receiver) { IsAdmitted = true }, receiver);
        else route(new RouterRequest(Number: 0, request, remaining, receiver) { IsAdmitted = true });
    }

    private void Finish(ReplyReceiver receiver, ClientReply reply)
    {
        if (_started.TryRemove(receiver, out var ticket)) traffic.Messages.Finish(ticket, reply);
    }

    private Host HostOf(string name)
    {
        if (_hosts.TryGetValue(name, out var known)) return known;
        if (_hosts.Count == HostLimit) ForgetHosts();
        var connection = traffic.Monitor.Clients.Open("actor", name, disconnect: null);
        var backlog = new RequestBacklog<IActorRef>(traffic.Monitor, turn => router.Tell(new BacklogTurn(turn), router), Resume);
        var host = new Host(connection, backlog);
        _hosts.Add(name, host);
        return host;
    }

    private void ForgetHosts()
    {
        foreach (var host in _hosts.Values) host.Connection.Dispose();
        _hosts.Clear();
    }

    private readonly record struct Host(ClientConnection Connection, RequestBacklog<IActorRef> Backlog);

    /// <summary>Ends the ticket of one request, on whichever thread its reply is sent.</summary>
    private sealed class ReplyReceiver(ActorRequests owner, IActorRef client, IActorRef router) : MinimalActorRef
    {
        public override ActorPath Path => router.Path;

        public override IActorRefProvider Provider => throw new NotSupportedException("The receiver is not part of an actor system.");

        protected override void TellInternal(object message, IActorRef sender)
        {
            if (message is not ClientReply reply) return;
            owner.Finish(this, reply);
            client.Tell(reply, router);
        }
    }
}
