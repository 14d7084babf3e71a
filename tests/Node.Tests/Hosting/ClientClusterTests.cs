using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Clients whose addresses come to belong to another cluster.</summary>
[Trait("Category", "Slow")]
public sealed class ClientClusterTests
{
    private const string Header = "X-AkkaKv-Cluster-Id";

    private static readonly TimeSpan Limit = Eventually.Limit;

    [Fact]
    public async Task Node_should_execute_nothing_that_is_meant_for_another_cluster()
    {
        await using var cluster = await OneNode.StartAsync();
        var own = await TestCluster.ClusterIdAsync(cluster[0]);
        var other = Guid.NewGuid();

        var put = await cluster.Http.PutAsync("/kv/name", "john", (Header, other.ToString()));
        Assert.Equal((421, "WrongCluster", own), ((int)put.Status, put.Error, put.Header(Header)));
        Assert.Equal(421, (int)(await cluster.Http.GetAsync("/cluster/status", (Header, other.ToString()))).Status);
        Assert.Equal(400, (int)(await cluster.Http.PutAsync("/kv/name", "john", (Header, "production"))).Status);
        await using (var wrong = AkkaKvCluster.Connect($"{cluster.Http.Address};ClusterId={other}"))
        {
            var failure = await wrong.SendAsync(new Put("name", "john") { Timeout = TimeSpan.FromMilliseconds(500) });
            Assert.IsType<NotReady>(failure);
        }

        var get = await cluster.Http.GetAsync("/kv/name", (Header, "*"));
        Assert.Equal((404, own), ((int)get.Status, get.Header(Header)));
        await using var right = AkkaKvCluster.Connect($"{cluster.Http.Address};ClusterId={own}");
        Assert.IsType<Written>(await right.SendAsync(new Put("name", "john") { Timeout = Limit }));
    }

    [Fact]
    public async Task Clients_and_their_watches_should_follow_a_recreated_development_cluster()
    {
        await using var cluster = await OneNode.StartAsync($"akkakv.http.port = {LoopbackPorts.Reserve()}\nakkakv.cluster.development = on");
        var address = cluster.Http.Address.ToString();
        await using var direct = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [address], Timeout = Limit });
        await using var http = AkkaKvCluster.Connect(
            new AkkaKvOptions { Endpoints = [address], Timeout = Limit, DisableDirectConnections = true });
        await using var akka = AkkaKvClient.Connect([$"127.0.0.1:{cluster[0].Port}"], new AkkaKvClientOptions { Timeout = Limit });
        using var stop = new CancellationTokenSource(Limit);
        var watches = new[] { direct, http, akka }
            .Select(client => client.WatchPrefixAsync<string>("cart/", stop.Token).GetAsyncEnumerator(stop.Token)).ToList();
        foreach (var watch in watches) Assert.Equal(AkkaKvChangeKind.CaughtUp, await NextAsync(watch));

        await cluster[0].StopAsync();
        Directory.Delete(cluster[0].DataDirectory, recursive: true);
        await cluster[0].StartAndServeAsync();
        await cluster.Http.PutUntilWrittenAsync("/kv/cart/1", "apple");

        await Task.WhenAll(watches.Select(async watch =>
        {
            Assert.Equal(AkkaKvChangeKind.Reset, await NextAsync(watch));
            while (await NextAsync(watch) != AkkaKvChangeKind.Put) continue;
            Assert.Equal("apple", watch.Current.Value);
            await watch.DisposeAsync();
        }));
        foreach (var client in new[] { direct, http, akka }) Assert.Equal("apple", await client.GetValueAsync<string>("cart/1"));
    }

    private static async Task<AkkaKvChangeKind> NextAsync(IAsyncEnumerator<AkkaKvChange<string>> watch)
    {
        Assert.True(await watch.MoveNextAsync());
        return watch.Current.Kind;
    }
}
