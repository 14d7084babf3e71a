using Akka.Actor.Setup;

namespace AkkaKv.Node;

/// <summary>Gives access to the node to objects that Akka creates itself, such as the downing provider.</summary>
internal sealed class NodeSetup(NodeParts parts) : Setup
{
    public NodeParts Node { get; } = parts;
}
