using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

[Soak("nodes")]
public sealed class DataCenterFailoverTests
{
    [Fact]
    public async Task Every_kind_of_client_should_fail_over_and_back_with_its_writes()
    {
        using var directory = new TempDirectory();
        int[] ports = [LoopbackPorts.Reserve(), LoopbackPorts.Reserve()];
        await using var east = NodeIn("east", ports[0]);
        await using var west = NodeIn("west", ports[1]);
        await Task.WhenAll(east.StartAndServeAsync(), west.StartAndServeAsync());
        await Eventually.HoldsAsync(async () => await TestCluster.UpAsync(west) == 2, "west reaches east");
        string[] endpoints = [west.Running.HttpAddress.ToString(), east.Running.HttpAddress.ToString()];
        await using var direct = AkkaKvCluster.Connect(endpoints[0]);
        await using var http = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = endpoints, DisableDirectConnections = true });
        await using var akka = AkkaKvClient.Connect([$"127.0.0.1:{west.Port}"], new AkkaKvClientOptions());
        IAkkaKvClient[] clients = [direct, http, akka];
        await AllUseAsync("west");
        // The version names the coordinator. The list of replicas does not, because east can sync a write before west does.
        foreach (var (index, client) in clients.Index()) Assert.Equal("[west,1]", (await PutAsync(client, $"before{index}")).Version);

        await west.StopAsync();
        await AllUseAsync("east");
        foreach (var (index, client) in clients.Index()) await PutAsync(client, $"during{index}");
        var status = await TestCluster.StatusAsync(east);
        Assert.Equal("data-center-down", status.GetProperty("allFindings")[0].GetProperty("kind").GetString());
        Assert.False(status.GetProperty("dataCenters")[1].GetProperty("isReachable").GetBoolean());

        await west.StartAndServeAsync();
        await AllUseAsync("west");
        foreach (var (index, client) in clients.Index()) Assert.IsType<Found>(await client.SendAsync(new Get($"during{index}")));

        TestNode NodeIn(string name, int port) => new(name, directory[name], port, ports, $$"""
            akkakv {
              node.data-center = {{name}}
              http.port = {{LoopbackPorts.Reserve()}}
              cluster { expect = 2, replicas = 1, write-quorum = 1, read-quorum = 1 }
            }
            """);

        Task AllUseAsync(string name) => Eventually.HoldsAsync(
            () => clients.All(client => client.DataCenter == new AkkaKvDataCenter("west", name)), $"all clients use {name}");
    }

    private static async Task<Written> PutAsync(IAkkaKvClient client, string key) =>
        Assert.IsType<Written>(await client.SendAsync(new Put(key, "v")));
}
