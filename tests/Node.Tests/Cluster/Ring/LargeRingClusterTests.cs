using System.Net;

namespace AkkaKv.Node.Tests;

/// <summary>Nodes can exchange rings that are far larger than Akka's default message size limit.</summary>
[Soak("nodes")]
public sealed class LargeRingClusterTests
{
    [Fact]
    public async Task Ring_of_16384_partitions_should_form_and_become_one_of_32768()
    {
        await using var cluster = await TestCluster.StartAsync(
            nodes: 2, "akkakv.cluster { partitions = 16384, replicas = 2, expect = 2 }");
        Assert.Equal(HttpStatusCode.NoContent, (await cluster[0].Http.PutAsync("/kv/k", "v")).Status);

        var plan = await cluster[0].Http.PostAsync("/cluster/plan:partitions?count=32768", "");
        Assert.True(plan.Status == HttpStatusCode.OK, plan.Text);
        var commit = await cluster[0].Http.PostAsync("/cluster/commit", "");
        Assert.True(commit.Status == HttpStatusCode.OK, commit.Text);
        await Eventually.HoldsAsync(
            async () => (await TestCluster.StatusAsync(cluster[1])).GetProperty("partitions")
                .GetInt32() == 32768, "the other node has the larger ring");
        Assert.Equal("v", (await cluster[1].Http.GetAsync("/kv/k")).Json.GetProperty("value").GetString());
    }
}
