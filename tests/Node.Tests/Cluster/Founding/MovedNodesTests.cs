namespace AkkaKv.Node.Tests;

/// <summary>Nodes that restart with the same data directories on different ports.</summary>
[Soak("nodes")]
public sealed class MovedNodesTests
{
    [Fact]
    public async Task Nodes_should_reconnect_after_one_or_all_change_ports()
    {
        await using var cluster = await TestCluster.StartAsync();
        await cluster.Http.PutAsync("/kv/before?w=all", "x");

        await cluster.StopAllAsync();
        await using var moved = cluster.Moved(0, 1, 2);
        await moved.StartAllAsync();
        await ServesAsync(moved);

        await moved[2].StopAsync();
        await using var again = moved.Moved(2);
        await again[2].StartAsync();
        await again.ConnectedAsync();
        await ServesAsync(again);
    }

    [Fact]
    public async Task Single_node_should_serve_on_a_new_port_and_stop_despite_a_watcher()
    {
        await using var cluster = await OneNode.StartAsync();
        await cluster.Http.PutAsync("/kv/before", "x");
        using var http = new HttpClient();
        using var events = await http.GetAsync(
            new Uri(cluster.Http.Address, "/cluster/akka/events"), HttpCompletionOption.ResponseHeadersRead);
        using var lines = new StreamReader(await events.Content.ReadAsStreamAsync());
        Assert.NotNull(await Eventually.CompletesAsync(lines.ReadLineAsync(), "an event"));
        await cluster.StopAllAsync();
        // The node stops cleanly before the host's shutdown timeout.
        await Eventually.CompletesAsync(lines.ReadToEndAsync(), "the end of the events");

        await using var moved = cluster.Moved(0);
        await moved.StartAllAsync();
        await ServesAsync(moved);
    }

    private static async Task ServesAsync(TestCluster cluster)
    {
        foreach (var node in cluster.Nodes)
        {
            Assert.Equal("x", (await node.Http.GetAsync("/kv/before?r=all")).Json.GetProperty("value").GetString());
            Assert.Equal(204, (int)(await node.Http.PutAsync($"/kv/at-{node.Name}?w=all", "x")).Status);
            await Eventually.HoldsAsync(() => IsWhereTheRingSays(node), $"the ring of {node.Name} knows where everybody is");
            await Eventually.HoldsAsync(
                async () => (int)(await node.Http.GetAsync("/health/ready")).Status == 200, $"{node.Name} is ready");
        }

        bool IsWhereTheRingSays(TestNode node) => node.Running.Parts.Context.Ring!.Members.All(
            member => cluster.Nodes.Single(other => other.Name == member.Name).Port == member.Port);
    }
}
