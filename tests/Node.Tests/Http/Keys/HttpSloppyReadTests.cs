using System.Net;
using AkkaKv.Protocol;
using Microsoft.Extensions.Caching.Distributed;

namespace AkkaKv.Node.Tests;

/// <summary>Four nodes, of which two owners of a key are stopped.</summary>
[Trait("Category", "Slow")]
public sealed class HttpSloppyReadTests
{
    private const string FourMembers = "akkakv.cluster.expect = 4";

    [Fact]
    public async Task Degraded_read_should_be_marked_and_counted_and_never_decide_an_update_that_cannot_merge()
    {
        await using var cluster = await TestCluster.StartAsync(nodes: 4, FourMembers);
        var owner = await StopTwoOwnersAsync(cluster);
        var http = owner.Http;

        var found = await http.GetAsync("/kv/cart");
        Assert.Equal((HttpStatusCode.OK, "true"), (found.Status, found.Header("X-AkkaKv-Sloppy")));
        Assert.Equal("NotEnoughReplicas", (await http.GetAsync("/kv/cart?strict=true")).Error);

        Assert.Equal(HttpStatusCode.NoContent, (await http.DeleteAsync("/kv/cart")).Status);
        var missing = await http.GetAsync("/kv/cart");
        Assert.Equal((HttpStatusCode.NotFound, "true"), (missing.Status, missing.Header("X-AkkaKv-Sloppy")));
        var several = await http.PostAsync("/kv:get", """{"keys":["cart"]}""");
        Assert.True(several.Json.GetProperty("replies")[0].GetProperty("sloppy").GetBoolean());
        Assert.Matches(@"(?m)^akkakv_reads_sloppy\S* 3\b", (await http.GetAsync("/metrics")).Text);

        await using var client = AkkaKvCluster.Connect(http.Address.ToString());
        Assert.True(await client.GetEntryAsync<int>("cart") is { Exists: false, IsSloppy: true });
        var options = new AkkaKvWriteOptions { Timeout = TimeSpan.FromSeconds(1) };
        await Assert.ThrowsAsync<AkkaKvUnavailableException>(
            () => client.UpdateAsync<int>("cart", (_, update) => update.Delete(), options));

        var cache = new ClusterCache(client, "", time: null);
        Assert.Null(await cache.GetAsync("cart"));
        await cache.SetStringAsync("cart", "new session");
        Assert.Equal("new session", await cache.GetStringAsync("cart"));
    }

    [Fact]
    public async Task Read_should_fail_if_sloppy_reads_are_off()
    {
        await using var cluster = await TestCluster.StartAsync(nodes: 4, $"{FourMembers}\nakkakv.request.sloppy-reads = off");
        var owner = await StopTwoOwnersAsync(cluster);

        Assert.Equal("NotEnoughReplicas", (await owner.Http.GetAsync("/kv/cart")).Error);
    }

    /// <summary>Writes the key, and returns its remaining owner.</summary>
    private static async Task<TestNode> StopTwoOwnersAsync(TestCluster cluster)
    {
        await cluster.Http.PutUntilWrittenAsync("/kv/cart?w=all&strict=true", "1");
        var replicas = (await cluster.Http.GetAsync("/cluster/explain?key=cart")).Json.GetProperty("replicas").EnumerateArray();
        var nodes = replicas.Select(replica => cluster.Nodes.Single(node => node.Name == replica.GetProperty("name").GetString())).ToList();
        await nodes[1].StopAsync();
        await nodes[2].StopAsync();
        foreach (var node in new[] { nodes[0], nodes[3] })
            await Eventually.HoldsAsync(async () => await TestCluster.UpAsync(node) == 2, $"{node.Name} sees that two nodes are down");
        return nodes[0];
    }
}
