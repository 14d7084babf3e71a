using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Chooses the client for an actor's request to <c>/user/kv</c>, once that request may run. Not thread-safe.</summary>
/// <param name="router">The router.</param>
/// <param name="options">The node's timeout and clock.</param>
/// <param name="path">Provides the in-process client, which serves typed and correlated requests.</param>
internal sealed class ActorClients(IActorRef router, AkkaKvOptions options, RequestPath path)
{
    private const int AddressLimit = 1_024;

    private readonly Dictionary<Address, RouterClient> _byAddress = [];

    public IAkkaKvClient ClientOf(ActorRequest request)
    {
        if (request.Message is not IClientRequest) return path.Client;
        var origin = request.Sender.Path.Address;
        if (_byAddress.TryGetValue(origin, out var known)) return known;
        if (_byAddress.Count == AddressLimit) _byAddress.Clear();
        var client = new RouterClient(router, new RootActorPath(origin), options);
        _byAddress.Add(origin, client);
        return client;
    }

    /// <summary>Returns the requests of one actor system to the router, which admits them as that system's.</summary>
    private sealed class RouterClient(IActorRef router, ActorPath origin, AkkaKvOptions options) : IAkkaKvClient
    {
        public AkkaKvOptions Options => options;

        public Task<ClientReply> SendAsync(IClientRequest request, CancellationToken cancellationToken = default)
        {
            var call = new ActorCall(origin);
            router.Tell(ClientTelemetry.CurrentTrace is { } parent ? TraceParent.Attach(request, parent) : request, call);
            return request switch
            {
                MultiRequest => WaitAsync(call, 2 * RequestLimits.MaximumTimeout),
                Transact => WaitAsync(call, 2 * RequestLimits.MaximumTimeout + TransactionLimits.LongestRun),
                _ => call.Reply,
            };
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;

        /// <summary>The router does not track such a request. If its reply were lost, the sender's later ones would wait forever.</summary>
        private static async Task<ClientReply> WaitAsync(ActorCall call, TimeSpan limit)
        {
            try
            {
                return await call.Reply.WaitAsync(limit).ConfigureAwait(false);
            }
            catch (TimeoutException)
            {
                return new RequestTimeout(0, 0);
            }
        }
    }
}
