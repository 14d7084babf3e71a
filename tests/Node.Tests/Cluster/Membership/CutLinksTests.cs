using System.Net;

namespace AkkaKv.Node.Tests;

[Collection(SharedCluster.Name)]
public sealed class CutLinksTests(SharedCluster shared)
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Both_sides_of_a_cut_should_accept_writes_and_keep_both_versions_after_it_heals()
    {
        await using var cluster = await TestCluster.StartAsync(3, "akkakv.trials.cut-links = on");
        await cluster.Http.PutAsync("/kv/feed", "before");
        foreach (var (node, others) in new[] { (0, "n3"), (1, "n3"), (2, "n1,n2") })
            Assert.Equal(HttpStatusCode.OK, (await cluster[node].Http.PostAsync($"/cluster/links:cut?node={others}", "")).Status);
        await Eventually.HoldsAsync(
            async () => await TestCluster.UpAsync(cluster[0]) == 2 && await TestCluster.UpAsync(cluster[2]) == 1, "n3 is alone");

        Assert.Equal(HttpStatusCode.NoContent, (await cluster[0].Http.PutAsync("/kv/feed", "of two")).Status);
        Assert.Equal(HttpStatusCode.NoContent, (await cluster[2].Http.PutAsync("/kv/feed?w=1", "of one")).Status);
        Assert.Equal("of two", (await cluster[1].Http.GetAsync("/kv/feed")).Json.GetProperty("value").GetString());

        foreach (var node in cluster.Nodes) await node.Http.PostAsync("/cluster/links:restore", "");
        await cluster.ConnectedAsync();
        await Eventually.HoldsAsync(
            async () => (await cluster.Http.GetAsync("/kv/feed")).Status == HttpStatusCode.MultipleChoices, "both versions are there");
        var siblings = (await cluster.Http.GetAsync("/kv/feed")).Json.GetProperty("siblings").EnumerateArray();
        Assert.Equal(["of one", "of two"], siblings.Select(sibling => sibling.GetProperty("value").GetString()).Order());
    }

    [Fact]
    public async Task No_link_should_be_cut_unless_the_settings_allow_it() =>
        Assert.Equal(HttpStatusCode.NotFound, (await shared.Http.PostAsync("/cluster/links:cut?node=n2", "")).Status);
}
