using System.Net;
using Akka.Cluster;

namespace AkkaKv.Node.Tests;

/// <summary>An isolated node keeps running. It serves requests that need one replica and rejects the rest immediately.</summary>
[Trait("Category", "Slow")]
public sealed class MinorityTests
{
    [Fact]
    public async Task Node_in_a_minority_should_keep_serving()
    {
        await using var cluster = await TestCluster.StartAsync();
        await cluster.Http.PutAsync("/kv/before?w=all", "x");
        Assert.Equal(
            "AkkaKv.Node.RingMajorityDowningProvider", Cluster.Get(cluster[0].Running.ActorSystem).DowningProvider.GetType().FullName);

        await cluster[1].StopAsync();
        await cluster[2].StopAsync();
        await Eventually.HoldsAsync(async () => await TestCluster.UpAsync(cluster[0]) == 1, "n1 knows that it is alone");

        Assert.Equal("x", (await cluster.Http.GetAsync("/kv/before?r=1")).Json.GetProperty("value").GetString());
        Assert.Equal(HttpStatusCode.NoContent, (await cluster.Http.PutAsync("/kv/alone?w=1", "y")).Status);
        // The rejection is immediate. Otherwise the error would be a timeout.
        var refused = await cluster.Http.PutAsync("/kv/alone", "z");
        Assert.Equal(("NotEnoughReplicas", HttpStatusCode.ServiceUnavailable), (refused.Error, refused.Status));
        Assert.Contains("Not enough replicas: 2 required, 1 reachable", refused.Message, StringComparison.Ordinal);
        Assert.Equal("NotEnoughReplicas", (await cluster.Http.GetAsync("/kv/before")).Error);
        await Eventually.HoldsAsync(
            async () => (await cluster.Http.GetAsync("/kv/before")).Message.Contains("n2 and n3 are down", StringComparison.Ordinal),
            "the error names the owners that are down");

        await cluster[1].StartAsync();
        await cluster[2].StartAsync();
        await cluster.ConnectedAsync();
        Assert.Equal("y", (await cluster.Http.GetAsync("/kv/alone")).Json.GetProperty("value").GetString());
        Assert.Equal("y", (await cluster[1].Http.GetAsync("/kv/alone?r=all")).Json.GetProperty("value").GetString());
    }
}
