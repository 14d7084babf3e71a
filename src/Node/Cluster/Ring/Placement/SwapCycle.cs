namespace AkkaKv.Node;

/// <summary>
/// Finds a cycle of swaps with a negative cost. Every node in it gives one partition to the next and gets one from the previous, so all
/// keep their number of partitions. If no such cycle is left, no assignment with the same numbers costs less (Klein, 1967).
/// </summary>
internal static class SwapCycle
{
    /// <summary>The cost if one node cannot replace another.</summary>
    public const int None = int.MaxValue;

    /// <summary>Finds a cycle with the Bellman-Ford algorithm: only a cycle with a negative cost keeps making paths shorter.</summary>
    /// <param name="costs">
    /// The cost of each swap, indexed by [from, to]: a small number, or <see cref="None"/>.
    /// </param>
    /// <returns>
    /// The nodes of the cycle. Each gives to the next one, and the last gives to the first. Empty if there is no such cycle.
    /// </returns>
    public static IReadOnlyList<int> Find(int[,] costs)
    {
        var nodes = costs.GetLength(0);
        var distance = new int[nodes];
        var before = new int[nodes];
        Array.Fill(before, -1);
        for (var pass = 0; pass <= nodes; pass++)
        {
            var isShorter = false;
            for (var from = 0; from < nodes; from++)
            {
                for (var to = 0; to < nodes; to++)
                {
                    if (costs[from, to] == None || distance[from] + costs[from, to] >= distance[to]) continue;
                    (distance[to], before[to], isShorter) = (distance[from] + costs[from, to], from, true);
                }
            }

            if (!isShorter) return [];
            if (CycleIn(before) is { Count: > 0 } cycle) return cycle;
        }

        return [];
    }

    /// <summary>Follows the predecessors of each node. A node that is reached twice on the same path is part of a cycle.</summary>
    private static List<int> CycleIn(int[] before)
    {
        var metFrom = new int[before.Length];
        Array.Fill(metFrom, -1);
        for (var start = 0; start < before.Length; start++)
        {
            var node = start;
            while (node >= 0 && metFrom[node] < 0)
            {
                metFrom[node] = start;
                node = before[node];
            }

            if (node < 0 || metFrom[node] != start) continue;
            var cycle = new List<int> { node };
            for (var next = before[node]; next != node; next = before[next]) cycle.Add(next);
            cycle.Reverse();
            return cycle;
        }

        return [];
    }
}
