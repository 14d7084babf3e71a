using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Passes the requests that actors send directly to a router through the <see cref="MessageGate"/>. Not thread-safe.</summary>
/// <remarks>The actors of one host count as one connection.</remarks>
internal sealed class ActorRequests(Traffic traffic, IActorRef router, TimeSpan defaultTimeout)
{
    private const int HostLimit = 1_024;

    private readonly Dictionary<string, ClientConnection> _hosts = [];

    /// <summary>False for a request that a listener has measured already, or that the node makes for itself.</summary>
    public static bool IsUnmeasured(IClientRequest request, IActorRef sender) =>
        sender is not (HttpCall or ReplyReceiver) && !MessageGate.IsInternal(request);

    /// <summary>Returns the request to the router once it is admitted, and passes the reply to its sender.</summary>
    public void Send(IClientRequest request, IActorRef sender) => _ = RespondAsync(request, sender);

    public void Close()
    {
        foreach (var connection in _hosts.Values) connection.Dispose();
        _hosts.Clear();
    }

    private async Task RespondAsync(IClientRequest request, IActorRef sender)
    {
        var source = ConnectionOf(sender.Path.Address.Host ?? ClientRegistry.LocalAddress).SourceOf(Caller.Anonymous, null);
        var reply = await traffic.Messages.SendAsync(source, request, request.Timeout ?? defaultTimeout, AskAsync).ConfigureAwait(false);
        sender.Tell(reply, router);
    }

    private Task<ClientReply> AskAsync(IProtocolMessage request, TimeSpan timeout)
    {
        var receiver = new ReplyReceiver(router.Path);
        router.Tell(request, receiver);
        return receiver.Reply;
    }

    private ClientConnection ConnectionOf(string host)
    {
        if (_hosts.TryGetValue(host, out var known)) return known;
        if (_hosts.Count == HostLimit) Close();
        var connection = traffic.Monitor.Clients.Open("actor", host, disconnect: null);
        _hosts.Add(host, connection);
        return connection;
    }

    private sealed class ReplyReceiver(ActorPath path) : MinimalActorRef
    {
        private readonly TaskCompletionSource<ClientReply> _reply = new();

        public Task<ClientReply> Reply => _reply.Task;

        public override ActorPath Path => path;

        public override IActorRefProvider Provider => throw new NotSupportedException("The receiver is not part of an actor system.");

        protected override void TellInternal(object message, IActorRef sender)
        {
            if (message is ClientReply reply) _reply.TrySetResult(reply);
        }
    }
}
