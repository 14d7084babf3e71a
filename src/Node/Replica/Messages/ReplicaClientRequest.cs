using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A replica request from a background task to the actor that sends it.</summary>
/// <param name="Replica">The target replica; the local replica for this node's stores.</param>
/// <param name="Request">The request.</param>
/// <param name="Limit">How long to wait for the response.</param>
internal sealed record ReplicaClientRequest(ReplicaId Replica, ReplicaRequest Request, TimeSpan Limit) : INoSerializationVerificationNeeded
{
    /// <summary>The local store that receives the request; null for the store that holds the request's row.</summary>
    public int? Store { get; init; }

    /// <summary>
    /// The ring epoch under which this node or another made the request. The default means any ring, and also applies to requests for all
    /// stores.
    /// </summary>
    public long RingEpoch { get; init; } = long.MaxValue;

    /// <summary>Completes with the response.</summary>
    public TaskCompletionSource<ReplicaReply> Reply { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
}
