using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Chooses the client for an actor's request to <c>/user/kv</c>, once that request may run.</summary>
/// <remarks>The actors of one host count as one connection. They have no login, so no rate limit applies.</remarks>
/// <param name="router">The router, which closes this instance when it stops.</param>
/// <param name="options">The node's timeout and clock.</param>
/// <param name="path">Provides the in-process client, which serves typed and correlated requests.</param>
/// <param name="gate">Admits the other requests.</param>
#pragma warning disable CA1001 // A cancellation source without a timer holds no system resources.
internal sealed class ActorClients(IActorRef router, AkkaKvOptions options, RequestPath path, MessageGate gate)
#pragma warning restore CA1001
{
    private const int HostLimit = 1_024;

    private readonly Dictionary<string, RouterClient> _byHost = [];
    private readonly CancellationTokenSource _stopped = new();

    /// <summary>False for a request that has been admitted, or that the node makes for itself.</summary>
    public static bool IsNew(IClientRequest request, IActorRef sender) =>
        sender is not (ActorCall or HttpCall) && !MessageGate.IsInternal(request);

    public IAkkaKvClient ClientOf(ActorRequest request)
    {
        if (request.Message is not IClientRequest) return path.Client;
        var host = request.Sender.Path.Address.Host ?? ClientRegistry.LocalAddress;
        lock (_byHost)
        {
            if (_byHost.TryGetValue(host, out var known)) return known;
            if (_byHost.Count == HostLimit) ForgetHosts();
            var connection = gate.Monitor.Clients.Open("actor", host, disconnect: null);
            var client = new RouterClient(router, options, gate, connection, _stopped.Token);
            _byHost.Add(host, client);
            return client;
        }
    }

    /// <summary>Fails the requests that the router has lost, which releases their tickets.</summary>
    public void Close()
    {
        _stopped.Cancel();
        lock (_byHost) ForgetHosts();
    }

    private void ForgetHosts()
    {
        foreach (var client in _byHost.Values) client.Connection.Dispose();
        _byHost.Clear();
    }

    /// <summary>Admits the requests of one host, and returns them to the router.</summary>
    private sealed class RouterClient(
        IActorRef router, AkkaKvOptions options, MessageGate gate, ClientConnection connection, CancellationToken stopped) : IAkkaKvClient
    {
        private readonly AsyncBacklog _backlog = new(gate.Monitor);

        public AkkaKvOptions Options => options;

        public ClientConnection Connection => connection;

        public Task<ClientReply> SendAsync(IClientRequest request, CancellationToken cancellationToken = default)
        {
            var traced = ClientTelemetry.CurrentTrace is { } parent ? TraceParent.Attach(request, parent) : request;
            var ticket = gate.Arrive(connection.SourceOf(Caller.Anonymous, null), traced, request.Timeout ?? options.Timeout);
            return gate.SendAsync(ticket, AskAsync, _backlog);
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;

        private async Task<ClientReply> AskAsync(IProtocolMessage request, TimeSpan timeout)
        {
            var call = new ActorCall(router.Path);
            var isSplit = request is MultiRequest or Transact;
            router.Tell(isSplit ? request : new RouterRequest(Number: 0, request, timeout, call) { IsAdmitted = true }, call);

            // The router does not track a split request. If its reply were lost, the sender's later ones would wait forever.
            var limit = (2 * RequestLimits.MaximumTimeout) + (request is Transact ? TransactionLimits.LongestRun : TimeSpan.Zero);
            try
            {
                return await (isSplit ? call.Reply.WaitAsync(limit) : call.Reply.WaitAsync(stopped)).ConfigureAwait(false);
            }
            catch (Exception e) when (e is TimeoutException or OperationCanceledException)
            {
                return new RequestTimeout(0, 0);
            }
        }
    }
}
