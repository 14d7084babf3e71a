using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Tells this node's router to forward a strong read to the replica that orders the key's writes. The read needs a Paxos round, and running
/// it here would preempt that replica's ballot. Only a <see cref="ClientRequest.IsForwardable"/> read gets this response, so it never
/// leaves the node.
/// </summary>
internal sealed record ContendedRead : ClientReply;
