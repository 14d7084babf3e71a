using System.Collections.Immutable;
using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Rings without a cluster.</summary>
internal static class Rings
{
    /// <summary>The version that a peer must report to a node of a new cluster.</summary>
    public static ImmutableArray<NodeFeature> Levels { get; } = [.. ClusterVersions.FeaturesOf(ClusterVersions.Current)];

    /// <summary>Adds the version that a new cluster has.</summary>
    public static RingDocument Finalized(RingDocument ring) => ring.WithVersion(ClusterVersions.Current);

    /// <summary>Removes a version and all later ones, for a test of an upgrade that is not finalized.</summary>
    public static RingDocument Before(ClusterVersion version, RingDocument ring) =>
        ring with { Features = ring.Features.RemoveAll(feature => (ClusterVersion)feature >= version) };

    /// <summary>An initial ring of nodes n1, n2 and so on.</summary>
    public static RingDocument Of(params ReplicaId[] replicas)
    {
        var cards = replicas.Select((replica, place) => CardOf(place + 1) with { Replica = replica.Value });
        return Finalized(RingFounding.Found(cards, NodeSettings.FromHocon("akkakv { node.name = n1, cluster.partitions = 16 }").Cluster));
    }

    /// <summary>A ring with three racks and three replicas in each data center, and with scattered replica IDs.</summary>
    public static RingDocument Large(int nodes, int dataCenters = 1, int partitions = 16)
    {
        var random = new Random(1);
        var cards = Enumerable.Range(1, nodes).Select(node => CardOf(node) with
        {
            Replica = (ulong)random.NextInt64(1000, long.MaxValue),
            DataCenter = $"dc{node % dataCenters}",
            Rack = $"r{node / dataCenters % 3}",
        }).ToList();
        var settings = NodeSettings.FromHocon($"akkakv {{ node.name = n1, cluster.partitions = {partitions} }}");
        return Finalized(RingFounding.Found(cards, settings.Cluster));
    }

    /// <summary>A node whose name and replica ID are derived from its number.</summary>
    public static MemberCard CardOf(int node) =>
        new(string.Create(CultureInfo.InvariantCulture, $"n{node}"), (ulong)node, "127.0.0.1", 4052 + node, "dc1", "r1", 1);
}
