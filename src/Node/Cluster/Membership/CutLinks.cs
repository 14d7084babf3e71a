using System.Collections.Frozen;

namespace AkkaKv.Node;

/// <summary>
/// Fault injection: the nodes that this node must not communicate with, to simulate a network partition. Both lanes and Akka connections
/// check this set. It is empty unless <c>akkakv.trials.cut-links</c> is enabled.
/// </summary>
/// <remarks>A node blocks only its own sends and connection attempts, so both ends of a link must cut it.</remarks>
internal sealed class CutLinks
{
    private volatile FrozenSet<NodeAddress> _to = FrozenSet<NodeAddress>.Empty;

    public bool IsCut(NodeAddress address) => _to.Contains(address);

    /// <summary>Cuts the links to these nodes, and restores all others.</summary>
    public void Cut(IEnumerable<NodeAddress> addresses) => _to = addresses.ToFrozenSet();
}
