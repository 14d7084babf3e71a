using System.Net;

namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class AutoscalerStatusTests
{
    [Fact]
    public async Task Every_node_should_show_the_decision_and_one_should_export_it()
    {
        await using var cluster = await TestCluster.StartAsync(hocon: "akkakv.autoscale { mode = dry-run, least = 4, interval = 100ms }");

        foreach (var node in cluster.Nodes)
        {
            await Eventually.HoldsAsync(
                async () => (await node.Http.GetAsync("/cluster/status")).Json.TryGetProperty("autoscaler", out var autoscaler)
                    && autoscaler.GetProperty("state").GetString() == "grow" && autoscaler.GetProperty("isDryRun").GetBoolean(),
                $"{node.Name} shows the decision");
        }

        var scrapes = await Task.WhenAll(
            cluster.Nodes.Select(async node => PrometheusText.Parse((await node.Http.GetAsync("/metrics")).Text)));
        Assert.Equal(4, scrapes.Sum(scrape => scrape.Total("akkakv_autoscale_desired_nodes")));
        Assert.Equal(1, scrapes.Sum(scrape => scrape.Total("akkakv_autoscale_state")));
        Assert.Equal(1, scrapes.Sum(scrape => scrape.Total("akkakv_autoscale_state", ("state", "grow"))));
    }

    [Fact]
    public async Task Another_node_should_take_over_with_the_stored_limits_when_the_leader_dies()
    {
        await using var cluster = await TestCluster.StartAsync(hocon: "akkakv.autoscale { mode = dry-run, interval = 100ms }");
        Assert.Equal(HttpStatusCode.BadRequest, (await cluster.Http.PostAsync("/cluster/autoscale:limit?least=2&most=7", "")).Status);
        Assert.Equal(HttpStatusCode.BadRequest, (await cluster.Http.PostAsync("/cluster/autoscale:limit?least=5&most=4", "")).Status);
        Assert.Equal(HttpStatusCode.OK, (await cluster.Http.PostAsync("/cluster/autoscale:limit?least=5&most=7", "")).Status);
        await Eventually.HoldsAsync(() => cluster.Nodes.Count(HasDecided) == 1, "one node decides");
        var leader = cluster.Nodes.Single(HasDecided);

        await leader.DieAsync();

        await Eventually.HoldsAsync(
            () => cluster.Nodes.Where(node => node != leader).Count(HasDecided) == 1, "another node decides");

        static bool HasDecided(TestNode node) => node.Running.Parts.Autoscaler.Latest is { Least: 5, Most: 7, DesiredNodes: 5 };
    }

    [Fact]
    public void Docs_should_list_every_state()
    {
        var page = File.ReadAllText(ConfigFile.RepositoryFile("docs/reference/automation.md"));
        Assert.All(
            Enum.GetValues<ScaleVerdict>(),
            verdict => Assert.Contains($"`{AutoscalerStatus.NameOf(verdict)}`", page, StringComparison.Ordinal));
    }
}
