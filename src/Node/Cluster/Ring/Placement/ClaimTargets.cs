namespace AkkaKv.Node;

/// <summary>The planner's view of a node in one data center.</summary>
/// <param name="Place">Its index in the ring's member list.</param>
/// <param name="Rack">Its rack, numbered from 0 within the data center.</param>
/// <param name="Weight">Its share relative to other nodes; at least 1.</param>
internal readonly record struct ClaimNode(int Place, int Rack, int Weight);

/// <summary>
/// Calculates how many partitions each node of a data center should own: in proportion to its weight, as far as racks and the number of
/// partitions allow.
/// </summary>
/// <remarks>
/// <para>Partitions are given one by one to the node with the lowest load for its weight (D'Hondt's method). This minimizes the greatest
/// load per weight. It still does with the limits for racks, because they apply to disjoint groups of nodes.</para>
/// <para>With N racks or more, a partition has at most one owner on each rack, so a rack gets at most Q partitions. With fewer racks, a
/// partition has at least one owner on each rack, so a rack gets at least Q.</para>
/// <para>Targets within these limits can always be reached exactly. A fractional solution exists: every partition takes t/Q of each node
/// with target t. And a flow with integral limits that has a solution has an integral one.</para>
/// </remarks>
internal static class ClaimTargets
{
    /// <summary>The target of each node. The targets add up to Q times N.</summary>
    /// <param name="nodes">The nodes; at least <paramref name="replicas"/>.</param>
    /// <param name="partitions">The number of partitions (Q).</param>
    /// <param name="replicas">The number of replicas (N).</param>
    /// <param name="held">The number of partitions that each node owns now. Ties go to the node that would keep a partition.</param>
    public static int[] Of(IReadOnlyList<ClaimNode> nodes, int partitions, int replicas, IReadOnlyList<int> held)
    {
        var targets = new int[nodes.Count];
        var rackLoads = new int[nodes.Max(node => node.Rack) + 1];
        var isRackDistinct = rackLoads.Length >= replicas;
        var left = partitions * replicas;
        if (!isRackDistinct)
        {
            for (var rack = 0; rack < rackLoads.Length; rack++)
                left -= Give(Enumerable.Range(0, nodes.Count).Where(node => nodes[node].Rack == rack), partitions);
        }

        Give(Enumerable.Range(0, nodes.Count), left);
        return targets;

        int Give(IEnumerable<int> among, int count)
        {
            var queue = new PriorityQueue<int, Next>();
            foreach (var node in among) Offer(queue, node);
            var given = 0;
            while (given < count)
            {
                var node = queue.Dequeue();
                if (isRackDistinct && rackLoads[nodes[node].Rack] == partitions) continue;
                targets[node]++;
                rackLoads[nodes[node].Rack]++;
                given++;
                Offer(queue, node);
            }

            return given;
        }

        void Offer(PriorityQueue<int, Next> queue, int node)
        {
            if (targets[node] < partitions)
                queue.Enqueue(node, new Next(targets[node] + 1, nodes[node].Weight, targets[node] < held[node] ? 0 : 1, node));
        }
    }

    /// <summary>A candidate for the next partition, with the load that it would then have. The lowest comes first.</summary>
    private readonly record struct Next(int Load, int Weight, int IsGain, int Node) : IComparable<Next>
    {
        public int CompareTo(Next other)
        {
            var byLoad = ((long)Load * other.Weight).CompareTo((long)other.Load * Weight);
            return byLoad != 0 ? byLoad : IsGain != other.IsGain ? IsGain - other.IsGain : Node.CompareTo(other.Node);
        }
    }
}
