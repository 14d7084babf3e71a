using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Rings without a cluster.</summary>
internal static class Rings
{
    /// <summary>An initial ring of nodes n1, n2 and so on.</summary>
    public static RingDocument Of(params ReplicaId[] replicas)
    {
        var cards = replicas.Select((replica, place) => CardOf(place + 1) with { Replica = replica.Value });
        return RingFounding.Found(cards, NodeSettings.FromHocon("akkakv { node.name = n1, cluster.partitions = 16 }").Cluster);
    }

    /// <summary>A node whose name and replica ID are derived from its number.</summary>
    public static MemberCard CardOf(int node) =>
        new(string.Create(CultureInfo.InvariantCulture, $"n{node}"), (ulong)node, "127.0.0.1", 4052 + node, "dc1", "r1", 1);
}
