using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A client request for the router, which responds to the sender with a <see cref="WorkResponse"/>.</summary>
/// <param name="Number">The number that the sender gave this request.</param>
/// <param name="Request">A <see cref="ClientRequest"/> or an <see cref="IListing"/>.</param>
/// <param name="Remaining">The time left until the client's deadline; null for the node's default timeout.</param>
/// <param name="ReplyTo">If set, receives the bare reply instead. Not for a <see cref="MultiRequest"/>.</param>
internal readonly record struct RouterRequest(ulong Number, IProtocolMessage Request, TimeSpan? Remaining, IActorRef? ReplyTo = null)
    : INoSerializationVerificationNeeded
{
    /// <summary>True if the sender holds a <see cref="RequestTicket"/> for it. Otherwise, the router admits it.</summary>
    public bool IsAdmitted { get; init; }
}
