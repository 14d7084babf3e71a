using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// How a <see cref="Coordinator"/> reaches replicas and clients. Implementations never block, throw or call back synchronously.
/// </summary>
internal interface ICoordinatorPort
{
    /// <summary>
    /// Sends a request to a local or remote replica. The response, or a <see cref="ReplicaRefusal"/> if the request cannot be delivered,
    /// arrives through <see cref="Coordinator.OnResponse"/>; it may also never arrive. A replica rejects the request if the partition's
    /// owners have changed since <paramref name="ringEpoch"/>.
    /// </summary>
    void Send(ReplicaId replica, ulong number, ReplicaRequest request, long deadline, long ringEpoch);

    /// <summary>Reads the local replica's record if it is cached. Returns false if it needs a <see cref="ReplicaRead"/>.</summary>
    bool TryReadCached(RowId row, long ringEpoch, out CachedRecord record);

    /// <summary>Responds to a client, possibly with a <see cref="DeferredReply"/>.</summary>
    void Reply(ulong ticket, ClientReply reply);
}
