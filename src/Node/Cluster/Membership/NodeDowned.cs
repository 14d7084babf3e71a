using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The other nodes have downed this node, so its actor system can no longer communicate with them. No data is lost.</summary>
/// <param name="Reason">A human-readable description of what happened.</param>
/// <param name="Through">The ring members through which the node should rejoin; empty for any.</param>
internal sealed record NodeDowned(string Reason, IReadOnlyList<ReplicaId> Through);
