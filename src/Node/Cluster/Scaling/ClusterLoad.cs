using System.Collections.Immutable;

namespace AkkaKv.Node;

/// <summary>The load of one member, and its disk space.</summary>
/// <param name="Name">The member's name.</param>
/// <param name="RequestsPerSecond">The rate of reads and writes that it coordinated over the last ten seconds.</param>
/// <param name="P99">The 99th percentile of their latency.</param>
/// <param name="DataBytes">Bytes of its stores.</param>
/// <param name="FreeBytes">Free bytes on its disk.</param>
internal readonly record struct NodeLoad(string Name, double RequestsPerSecond, TimeSpan P99, long DataBytes, long FreeBytes)
{
    /// <summary>The fraction of usable disk space that the stores occupy, from 0 to 1. Other data on the disk is excluded.</summary>
    public double UsedSpace => DataBytes + FreeBytes <= 0 ? 0 : (double)DataBytes / (DataBytes + FreeBytes);
}

/// <summary>The load of the cluster, as the autoscaler sees it.</summary>
/// <param name="Nodes">Members that own partitions or are about to.</param>
/// <param name="Replicas">The replica count, N, which is also the minimum member count.</param>
/// <param name="Reports">The latest load of each member that responded.</param>
/// <param name="Missing">The names of the members that did not respond.</param>
/// <param name="Change">A clause that describes the change in progress, or null.</param>
internal sealed record ClusterLoad(
    int Nodes, int Replicas, ImmutableArray<NodeLoad> Reports, ImmutableArray<string> Missing, string? Change);

/// <summary>What the autoscaler concludes from a load.</summary>
internal enum ScaleVerdict
{
    /// <summary>The load is within the thresholds.</summary>
    Steady,

    /// <summary>A change is in progress.</summary>
    Unsettled,

    /// <summary>Not every member's load is known.</summary>
    Blind,

    /// <summary>The load is high, but not for long enough yet.</summary>
    High,

    /// <summary>The load is low, but not for long enough yet.</summary>
    Low,

    /// <summary>The number of nodes should change, but the latest change is too recent.</summary>
    Resting,

    /// <summary>There should be more nodes, but the maximum is reached.</summary>
    Limited,

    /// <summary>Add nodes.</summary>
    Grow,

    /// <summary>Remove one node.</summary>
    Shrink,
}

/// <summary>The autoscaler's decision.</summary>
/// <param name="Verdict">The conclusion.</param>
/// <param name="Nodes">How many members there should be.</param>
/// <param name="Reason">A human-readable reason.</param>
internal sealed record ScaleDecision(ScaleVerdict Verdict, int Nodes, string Reason);
