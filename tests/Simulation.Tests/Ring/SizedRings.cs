using System.Collections.Concurrent;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Finalized first rings, as the default settings produce them.</summary>
internal static class SizedRings
{
    private static readonly ConcurrentDictionary<(int Nodes, int DataCenters), RingDocument> Founded = new();

    public static ClusterSettings Defaults { get; } = NodeSettings.FromHocon("akkakv.node.name = n1").Cluster;

    public static RingDocument Of(int nodes, int dataCenters = 1) => Founded.GetOrAdd(
        (nodes, dataCenters), _ => Found(Enumerable.Range(1, nodes).Select(node => CardOf(node, node % dataCenters)), Defaults));

    public static RingDocument Found(IEnumerable<MemberCard> cards, ClusterSettings settings) =>
        Rings.Finalized(RingFounding.Found(cards, settings));

    public static MemberCard CardOf(int node, int dataCenter = 0) =>
        new($"n{node}", (ulong)node, "127.0.0.1", 4052 + node, $"dc{dataCenter}", "r1", 1);
}
