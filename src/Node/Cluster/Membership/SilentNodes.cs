namespace AkkaKv.Node;

/// <summary>
/// Decides when to close the connection to a node that has long been silent, so that both sides reconnect. This repeats while the node
/// stays silent. A pure state machine.
/// </summary>
/// <typeparam name="T">Identifies a node.</typeparam>
internal sealed class SilentNodes<T>
    where T : notnull
{
    /// <summary>
    /// How long a node must be silent before its connection is closed, and between repeats, in milliseconds. It outlasts a brief
    /// disruption, and costs little if the node is really gone.
    /// </summary>
    public const long Patience = 10_000;

    private readonly Dictionary<T, long> _since = [];

    /// <summary>Returns the nodes whose connections should be closed now.</summary>
    /// <param name="nodes">All relevant nodes, and whether each is responding. Other nodes are forgotten.</param>
    /// <param name="now">In monotonic milliseconds.</param>
    public IReadOnlyList<T> Due(IEnumerable<(T Node, bool IsHeard)> nodes, long now)
    {
        var silent = nodes.Where(node => !node.IsHeard).Select(node => node.Node).ToHashSet();
        foreach (var heard in _since.Keys.Where(node => !silent.Contains(node)).ToList()) _since.Remove(heard);
        foreach (var node in silent) _since.TryAdd(node, now);
        var due = _since.Where(node => now - node.Value >= Patience).Select(node => node.Key).ToList();
        foreach (var node in due) _since[node] = now;
        return due;
    }
}
