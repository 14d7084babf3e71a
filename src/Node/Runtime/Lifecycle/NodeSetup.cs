using Akka.Actor.Setup;

namespace AkkaKv.Node;

/// <summary>Exposes the node to objects that Akka instantiates, such as the downing provider.</summary>
internal sealed class NodeSetup(NodeParts parts) : Setup
{
    public NodeParts Node { get; } = parts;
}
