using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The load of the cluster, as the autoscaler sees it.</summary>
/// <param name="Nodes">Members that own partitions or are about to.</param>
/// <param name="Replicas">The replica count, N, which is also the minimum member count.</param>
/// <param name="Reports">The latest load of each member that responded.</param>
/// <param name="Missing">The names of the members that did not respond.</param>
/// <param name="Change">A clause that describes the change in progress, or null.</param>
internal sealed record ClusterLoad(
    int Nodes, int Replicas, ImmutableArray<NodeLoad> Reports, ImmutableArray<string> Missing, string? Change)
{
    private const double SaturatedUtilization = 0.95;

    /// <summary>The estimated time to stream its data to a new node under load.</summary>
    public TimeSpan MoveTime { get; init; }

    /// <inheritdoc cref="Fleet.LastNodes"/>
    public ImmutableArray<string> LastNodes { get; init; } = [];

    /// <summary>The number of members in each of the providers' groups; empty if all members count as one group.</summary>
    public ImmutableArray<int> GroupSizes { get; init; } = [];

    /// <inheritdoc cref="RingDocument.NodeLimits"/>
    public NodeLimits? Limits { get; init; }

    /// <summary>True if every partition is known to meet W and R without the missing members, except in silent data centers.</summary>
    public bool HasQuorums { get; init; }

    /// <summary>True if the next nodes can leave although members are missing (<see cref="FleetSurvey.CanRemove"/>).</summary>
    public bool CanShrinkWithoutMissing { get; init; }

    /// <summary>The node count with one node fewer in each of the largest groups; null if a group would have none left.</summary>
    public int? NextSmallerSize
    {
        get
        {
            if (GroupSizes.IsEmpty) return Nodes - 1;
            var largest = GroupSizes.Max();
            return largest > 1 ? Nodes - GroupSizes.Count(size => size == largest) : null;
        }
    }

    public double RequestsPerNode => Reports.Sum(node => node.RequestsPerSecond) / Nodes;

    /// <summary>True if the nodes have no spare time, so that clients may want more than the reports show.</summary>
    public bool IsSaturated =>
        Reports.Average(node => Math.Max(node.CpuUtilization ?? 0, node.LoopUtilization ?? 0)) >= SaturatedUtilization;

    /// <summary>
    /// The smallest node count of at least <paramref name="nodes"/> at which all groups are equal. Each zone holds a replica of every key,
    /// so the smallest zone limits the cluster.
    /// </summary>
    public int BalancedSize(int nodes)
    {
        var size = Nodes + GroupSizes.Sum(each => GroupSizes.Max() - each);
        while (size < nodes) size += Math.Max(1, GroupSizes.Length);
        return size;
    }

    /// <summary>The fraction of all requests that go to one key. N replicas serve that key in a cluster of any size.</summary>
    public double HottestKeyShare()
    {
        var total = RequestsPerNode * Nodes;
        var hottest = Reports.Select(node => node.HottestKey).OfType<HotKeyInfo>().GroupBy(key => (key.Key, key.Key64))
            .Select(reports => reports.Sum(key => key.PerSecond)).DefaultIfEmpty().Max();
        return total > 0 ? Math.Min(hottest / total, 1) : 0;
    }
}
