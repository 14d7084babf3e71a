using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Sends a request to a replica. Thread-safe. Throws only on cancellation; every other failure is returned as a
/// <see cref="ReplicaRefusal"/>.
/// </summary>
/// <param name="replica">A member of the ring, or this node.</param>
/// <param name="request">The request.</param>
/// <param name="cancellation">Cancels the wait for the response.</param>
internal delegate Task<ReplicaReply> SendToReplica(ReplicaId replica, ReplicaRequest request, CancellationToken cancellation);

/// <summary>Sends one request to several replicas at once, so that it can be relayed. The responses are in the same order.</summary>
internal delegate Task<ReplicaReply[]> SendToReplicas(
    IReadOnlyList<ReplicaId> replicas, ReplicaRequest request, CancellationToken cancellation);

/// <summary>Sends the same request to every store of this node.</summary>
internal delegate Task<ImmutableArray<ReplicaReply>> QueryStores(ReplicaRequest request, CancellationToken cancellation);
