using System.Collections.Immutable;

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

    /// <summary>The name of the provider's node with the highest number, which may still be starting; null if there is none.</summary>
    public string? NewestNode { get; init; }

    public double RequestsPerNode => Reports.Sum(node => node.RequestsPerSecond) / Nodes;

    /// <summary>True if the nodes have no spare time, so that clients may want more than the reports show.</summary>
    public bool IsSaturated =>
        Reports.Average(node => Math.Max(node.CpuUtilization ?? 0, node.LoopUtilization ?? 0)) >= SaturatedUtilization;

    /// <summary>The fraction of all requests that go to one key. N replicas serve that key in a cluster of any size.</summary>
    public double HottestKeyShare()
    {
        var total = RequestsPerNode * Nodes;
        var hottest = Reports.Select(node => node.HottestKey).OfType<HotKeyInfo>().GroupBy(key => (key.Key, key.Key64))
            .Select(reports => reports.Sum(key => key.PerSecond)).DefaultIfEmpty().Max();
        return total > 0 ? Math.Min(hottest / total, 1) : 0;
    }
}
