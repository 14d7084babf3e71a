using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Assembles the request path of one event loop. The actors and the simulation both get their parts here.</summary>
/// <remarks>
/// <code>
/// listeners -> RequestEntry -> RequestRouter -> CoordinatorQueue -> Coordinator -> RelaySender -> lanes and stores
///                                    \------------- PeerRanking ---------/--------------/
/// </code>
/// The parts are created separately, because each belongs to an actor that can restart on its own. Callers supply only ports, which
/// deliver messages.
/// </remarks>
internal sealed class RequestPipeline(RequestSettings settings, IRequestHost host)
{
    public PeerRanking Ranking => host.Ranking;

    /// <inheritdoc cref="IRequestHost.WhyNotReady"/>
    public NotReady? WhyNotReady(Ring? ring) => host.WhyNotReady(ring);

    /// <summary>The entry of a client's lane, whose requests can skip the router.</summary>
    public RequestEntry CreateEntry() => new(new RequestRouterEnvironment(settings, host, isWarm: () => false));

    /// <param name="port">Delivers the router's messages.</param>
    /// <param name="isWarm">Whether the node has served <see cref="SilenceDetector{TNode}.WarmUpRequests"/>.</param>
    public RequestRouter<TClient> CreateRouter<TClient>(IRequestRouterPort<TClient> port, Func<bool> isWarm) =>
        new(new RequestRouterEnvironment(settings, host, isWarm), port) { Ring = host.Peers.Ring };

    /// <param name="port">Delivers the coordinator's messages.</param>
    /// <param name="requestOf">Returns the request of a ticket whose response the port has not received; otherwise null.</param>
    public CoordinatorQueue CreateCoordinator(ICoordinatorPort port, Func<ulong, IProtocolMessage?> requestOf) =>
        new(settings, host, port, requestOf) { Ring = host.Peers.Ring };

    /// <summary>The relays of the coordinator's writes.</summary>
    /// <param name="send">Queues a request on the lane to a member.</param>
    public RelaySender CreateRelays(Action<ReplicaId, LaneWork> send) => CreateRelays(send, settings.RelayPatienceMilliseconds);

    /// <summary>The relays of background work, which can wait longer.</summary>
    public RelaySender CreateRelays(Action<ReplicaId, LaneWork> send, long patienceMilliseconds) =>
        new(new RelayEnvironment(host.Peers, Ranking, host.Time, patienceMilliseconds), send);
}
