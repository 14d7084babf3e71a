namespace AkkaKv.Node;

/// <summary>
/// Records which nodes are <i>partners</i>, meaning that they share a partition, so that the planner can reuse the same sets of owners
/// (Cidon et al., "Copysets: Reducing the Frequency of Data Loss in Cloud Storage", 2013).
/// </summary>
/// <remarks>
/// A node's requests are divided among its partners, and much of their cost is per frame. With few partners, frames stay as full as in a
/// small cluster. In exchange, fewer nodes take over the requests of a failed one.
/// </remarks>
internal sealed class Copysets(int nodes)
{
    private readonly bool[,] _arePartners = new bool[nodes, nodes];

    /// <summary>Records that a node has joined these owners of a partition.</summary>
    public void Add(List<int> owners, int node)
    {
        foreach (var owner in owners) _arePartners[owner, node] = _arePartners[node, owner] = true;
    }

    /// <summary>How many of these owners are already partners of a node.</summary>
    public int PartnersAmong(List<int> owners, int node)
    {
        var count = 0;
        foreach (var owner in owners)
        {
            if (_arePartners[owner, node]) count++;
        }

        return count;
    }
}
