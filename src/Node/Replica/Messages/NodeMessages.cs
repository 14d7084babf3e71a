using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

// Messages between the actors of one node. None of them leaves the process. Those that every request needs are structs, so
// that a Batch holds them without allocating.

/// <summary>Asks a coordinator to handle a request. The response is a <see cref="WorkResponse"/>.</summary>
/// <param name="Number">The correlation ID, chosen by the sender.</param>
/// <param name="Request">A <see cref="ClientRequest"/> or an <see cref="IListing"/>.</param>
/// <param name="Deadline">In monotonic milliseconds.</param>
internal readonly record struct CoordinatorWork(ulong Number, IProtocolMessage Request, long Deadline)
    : INoSerializationVerificationNeeded;

/// <summary>
/// Sends a request to a store. The response is one <see cref="WorkResponse"/>, or two for a <see cref="AssignDotRequest"/>.
/// </summary>
/// <param name="Number">The correlation ID, chosen by the sender.</param>
/// <param name="Request">The request.</param>
/// <param name="Deadline">When the sender stops waiting, in monotonic milliseconds.</param>
internal readonly record struct ReplicaWork(ulong Number, ReplicaRequest Request, long Deadline)
    : INoSerializationVerificationNeeded
{
    /// <summary>
    /// The ring version that the sender routed by (see <see cref="RingFence"/>). The default marks a request that is valid under any ring.
    /// </summary>
    public long RingEpoch { get; init; } = long.MaxValue;
}

/// <summary>
/// Asks a lane (the multiplexed channel to a peer) to send a request. The response is a <see cref="WorkResponse"/> that carries the peer's
/// reply or the lane's own rejection.
/// </summary>
/// <param name="Number">The correlation ID, tagged with the sender's <see cref="SenderMark"/>.</param>
/// <param name="Request">A <see cref="ReplicaRequest"/>, <see cref="ClientRequest"/> or <see cref="Scan"/>.</param>
/// <param name="Deadline">In monotonic milliseconds.</param>
internal readonly record struct LaneWork(ulong Number, IProtocolMessage Request, long Deadline)
    : INoSerializationVerificationNeeded
{
    /// <summary>The ring version that the sender routed by. The default marks a request that is valid under any ring.</summary>
    public long RingEpoch { get; init; } = long.MaxValue;
}

/// <summary>The response to any of the requests above.</summary>
/// <param name="Number">The request's correlation ID.</param>
/// <param name="Message">A <see cref="ReplicaReply"/> or <see cref="ClientReply"/>.</param>
internal readonly record struct WorkResponse(ulong Number, IProtocolMessage Message) : INoSerializationVerificationNeeded;

/// <summary>The node has a new ring.</summary>
internal sealed record RingChanged(Ring Ring) : INoSerializationVerificationNeeded;

/// <summary>A peer uses a newer ring than this node.</summary>
/// <param name="Peer">The peer's address, from which this node can fetch the ring.</param>
/// <param name="Epoch">The epoch of the peer's ring.</param>
internal sealed record RingBehind(Address Peer, long Epoch) : INoSerializationVerificationNeeded;

/// <summary>A peer has connected and sent the handshake of a session.</summary>
internal sealed record ConnectionAccepted(LaneConnection Connection, LaneHello Hello) : INoSerializationVerificationNeeded
{
    /// <summary>True for a TLS connection without a node's certificate. It can only be a client that logs in.</summary>
    public bool RequiresLogin { get; init; }

    /// <summary>The client certificate that the connection presented; null for none.</summary>
    public ClientCertificate? Certificate { get; init; }
}

/// <summary>This node has connected to a peer for a session.</summary>
internal sealed record ConnectionMade(LaneConnection Connection, LaneWelcome Welcome) : INoSerializationVerificationNeeded;

/// <summary>This node failed to connect to a peer for a session.</summary>
internal sealed record ConnectionNotMade(LaneWelcome Welcome, string Reason) : INoSerializationVerificationNeeded;

internal sealed record ConnectionEnded(LaneConnection Connection, string Reason) : INoSerializationVerificationNeeded
{
    /// <summary>Forwards all messages of a connection to a lane, and a <see cref="ConnectionEnded"/> when it closes.</summary>
    public static void Listen(LaneConnection connection, IActorRef lane) => connection.Listen(
        message => lane.Tell(message, ActorRefs.NoSender),
        reason => lane.Tell(new ConnectionEnded(connection, reason), ActorRefs.NoSender));
}

/// <summary>The lane to a member has failed. Its in-flight requests will get no response.</summary>
internal sealed record PeerLost(ReplicaId Replica) : INoSerializationVerificationNeeded;

/// <summary>
/// Tags correlation IDs with their sender, so that a lane can route each response back. The top 8 bits are the sender's index on this node,
/// the next 8 bits are its incarnation, and the low 48 bits are its request counter.
/// </summary>
/// <remarks>
/// A restarted process or actor counts from 1 again while responses to its predecessor may still arrive. Without the incarnation, such a
/// response could match a new request, and an old acknowledgment could confirm a new write.
/// </remarks>
internal static class SenderMark
{
    private const int SenderShift = 56;
    private const int CountBits = 48;

    /// <summary>Builds a sender's tag.</summary>
    public static ulong Of(int sender, byte incarnation) => (ulong)sender << SenderShift | (ulong)incarnation << CountBits;

    /// <summary>True if the correlation ID carries the tag.</summary>
    public static bool IsOf(ulong number, ulong mark) => number >> CountBits == mark >> CountBits;

    /// <summary>Extracts the sender's index.</summary>
    public static int SenderOf(ulong number) => (int)(number >> SenderShift);

    /// <summary>Extracts the sender's request counter.</summary>
    public static ulong CountOf(ulong number) => number & (1UL << CountBits) - 1;
}

/// <summary>The lane to a member is open.</summary>
internal sealed record PeerOpened(ReplicaId Replica) : INoSerializationVerificationNeeded;
