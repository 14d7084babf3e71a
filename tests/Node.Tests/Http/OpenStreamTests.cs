namespace AkkaKv.Node.Tests;

[Trait("Category", "Slow")]
public sealed class OpenStreamTests
{
    /// <summary>If the host's shutdown timeout aborted the stream instead, the client would see an error.</summary>
    [Fact]
    public async Task Stream_of_events_should_end_cleanly_when_its_node_stops()
    {
        await using var cluster = await TestCluster.StartAsync(nodes: 1, "akkakv.cluster { expect = 1, replicas = 1, write-quorum = 1, read-quorum = 1 }");
        using var http = new HttpClient();
        using var response = await http.GetAsync(new Uri(cluster[0].Running.HttpAddress, "/cluster/akka/events"), HttpCompletionOption.ResponseHeadersRead);
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync());
        Assert.NotNull(await Eventually.CompletesAsync(lines.ReadLineAsync(), "the first event"));

        var stop = cluster[0].StopAsync();
        while (await Eventually.CompletesAsync(lines.ReadLineAsync(), "an event, or the end of the stream") is not null)
        {
        }

        await Eventually.CompletesAsync(stop, "the node has stopped");
    }
}
