namespace AkkaKv.Node;

/// <summary>Counts the partitions that each pair of nodes owns together. Immutable.</summary>
internal sealed class SharedPartitions
{
    private readonly int[,] _counts;

    public SharedPartitions(int nodes, IEnumerable<IReadOnlyList<int>> ownerLists)
    {
        _counts = new int[nodes, nodes];
        foreach (var owners in ownerLists)
        {
            foreach (var owner in owners)
            {
                foreach (var other in owners) _counts[owner, other] += owner == other ? 0 : 1;
            }
        }
    }

    private int NodeCount => _counts.GetLength(0);

    public int Between(int node, int other) => _counts[node, other];

    public int Between(int node, List<int> others)
    {
        var total = 0;
        foreach (var other in others) total += _counts[node, other];
        return total;
    }

    public IEnumerable<int> PeersOf(int node) => Enumerable.Range(0, NodeCount).Where(other => _counts[node, other] > 0);

    /// <summary>The smallest groups of nodes that share no partition with each other.</summary>
    public List<List<int>> FindCells()
    {
        List<List<int>> cells = [];
        HashSet<int> seen = [];
        for (var first = 0; first < NodeCount; first++)
        {
            if (!seen.Add(first)) continue;
            List<int> cell = [first];
            for (var index = 0; index < cell.Count; index++) cell.AddRange(PeersOf(cell[index]).Where(seen.Add));
            cells.Add(cell);
        }

        return cells;
    }
}
