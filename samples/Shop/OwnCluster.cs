using AkkaKv.Node;

namespace Shop;

/// <summary>An embedded single-node cluster, so that the shop needs no external server.</summary>
internal static class OwnCluster
{
    public static async Task<AkkaKvNode> StartAsync(IConfiguration configuration)
    {
        var node = await AkkaKvNode.StartAsync(NodeSettings.FromHocon($$"""
            akkakv {
              node { name = "shop", data-directory = "{{configuration.GetValue("data", "shop-data")}}" }
              remote.port = {{configuration.GetValue("node-port", 4101)}}
              http.port = 0
              cluster { expect = 1, replicas = 1, write-quorum = 1, read-quorum = 1, partitions = 8 }
              log-level = warning
            }
            """));
        await node.WhenServing;
        return node;
    }
}
