namespace AkkaKv.Node;

/// <summary>
/// Finds the shortest chain of swaps that takes a partition from one node and gives one to a node with spare capacity. This is an
/// augmenting path, found by breadth-first search (Edmonds and Karp, 1972).
/// </summary>
/// <remarks>
/// Each link replaces one owner of a partition with another node. A chain changes each partition at most once, so its links are
/// independent. Shorter chains move less data.
/// </remarks>
internal static class SwapChain
{
    /// <summary>One swap. <paramref name="From"/> is -1 if it fills a free slot.</summary>
    public readonly record struct Link(int Partition, int From, int To);

    /// <summary>Finds a chain.</summary>
    /// <param name="nodes">The number of nodes.</param>
    /// <param name="first">The possible first links.</param>
    /// <param name="hasCapacity">Whether a node may end the chain.</param>
    /// <param name="swaps">The partitions in which the first node may be replaced by the second.</param>
    /// <returns>The links from start to end; empty if there is no chain.</returns>
    public static IReadOnlyList<Link> Find(
        int nodes, IEnumerable<Link> first, Func<int, bool> hasCapacity, Func<int, int, IEnumerable<int>> swaps)
    {
        var reachedBy = new Link?[nodes];
        var frontier = new Queue<int>();
        var origin = -1;
        foreach (var link in first)
        {
            origin = link.From;
            if (reachedBy[link.To] is not null || link.To == link.From) continue;
            reachedBy[link.To] = link;
            if (hasCapacity(link.To)) return [link];
            frontier.Enqueue(link.To);
        }

        while (frontier.TryDequeue(out var from))
        {
            var used = ChainTo(from).Select(link => link.Partition).ToHashSet();
            for (var to = 0; to < nodes; to++)
            {
                if (to == origin || reachedBy[to] is not null) continue;
                var partition = swaps(from, to).Where(partition => !used.Contains(partition)).DefaultIfEmpty(-1).First();
                if (partition < 0) continue;
                reachedBy[to] = new Link(partition, from, to);
                if (hasCapacity(to)) return ChainTo(to);
                frontier.Enqueue(to);
            }
        }

        return [];

        List<Link> ChainTo(int node)
        {
            var chain = new List<Link>();
            while (node != origin && node >= 0 && reachedBy[node] is { } link)
            {
                chain.Add(link);
                node = link.From;
            }

            chain.Reverse();
            return chain;
        }
    }
}
