using System.Collections.Immutable;

namespace AkkaKv.Node;

/// <summary>A node of another cluster at an address that this node polls.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Address">Its Akka address.</param>
/// <param name="ClusterId">The cluster that it belongs to.</param>
internal sealed record ForeignNode(string Name, NodeAddress Address, Guid ClusterId)
{
    /// <summary>
    /// True if it is a seed of this node, and its ring lists this node's name at this node's address. This node is then configured for that
    /// cluster, and was probably started with the wrong data directory.
    /// </summary>
    public bool ExpectsThisNode { get; init; }

    public override string ToString() => FormattableString.Invariant($"'{Name}' at {Address.Host}:{Address.Port}");
}

/// <summary>The nodes of other clusters that have responded to this node recently. Thread-safe.</summary>
internal sealed class ForeignNodes(TimeProvider time)
{
    private const int Limit = 1_024;

    /// <summary>Spans several polls.</summary>
    private static readonly TimeSpan SilenceLimit = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private readonly Dictionary<NodeAddress, (ForeignNode Node, long SeenAt)> _nodes = [];

    /// <summary>The nodes, ordered by name.</summary>
    public ImmutableArray<ForeignNode> Current
    {
        get
        {
            lock (_gate)
            {
                RemoveSilent();
                return [.. _nodes.Values.Select(entry => entry.Node).OrderBy(node => node.Name, StringComparer.Ordinal)];
            }
        }
    }

    /// <summary>Records a response. Returns true unless the node was already known, so that it is logged once.</summary>
    public bool Note(ForeignNode node)
    {
        lock (_gate)
        {
            RemoveSilent();
            var isKnownAddress = _nodes.TryGetValue(node.Address, out var known);
            if (!isKnownAddress && _nodes.Count >= Limit) return false;
            _nodes[node.Address] = (node, time.GetTimestamp());
            return known.Node != node;
        }
    }

    /// <summary>Records that the node at an address is not foreign.</summary>
    public void Forget(NodeAddress address)
    {
        lock (_gate) _nodes.Remove(address);
    }

    private void RemoveSilent()
    {
        foreach (var (address, entry) in _nodes)
        {
            if (time.GetElapsedTime(entry.SeenAt) > SilenceLimit) _nodes.Remove(address);
        }
    }
}
