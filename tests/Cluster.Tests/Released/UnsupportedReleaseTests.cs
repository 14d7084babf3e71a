using System.Net;
using System.Text.Json;

namespace AkkaKv.Cluster.Tests;

/// <summary>Upgrades a cluster of the release before the latest one, first by mistake node by node, and then by stopping it.</summary>
[Soak("upgrades")]
public sealed class UnsupportedReleaseTests
{
    private const int Keys = 20;
    private const string Settings = """akkakv.cluster { partitions = 16, consistency.strong = ["strong/"] }""";

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    [ReleaseFact]
    public async Task Rolling_upgrade_should_stop_at_the_first_node_and_harm_nothing()
    {
        await using var cluster = await ProcessCluster.StartReleasedAsync(ReleasedBuild.Unsupported, Settings);
        using var http = new HttpClient { Timeout = Limit };
        await cluster.UntilReadyAsync(0, 1, 2);
        await WriteAsync(node: 0, "before");
        var ring = await File.ReadAllBytesAsync(cluster.PathOf("n0/ring"));

        await cluster.StopAsync(0);
        cluster.UseCurrentBuild(0);
        cluster.Begin(0);
        await cluster[0].WaitForLineAsync("n1 runs an earlier release; n2 runs an earlier release. Stop all nodes", Limit);
        foreach (var target in (string[])["/health/ready", "/kv/plain/0", "/kv/strong/0"])
        {
            using var refused = await http.GetAsync(cluster.HttpOf(0, target));
            Assert.Equal(HttpStatusCode.ServiceUnavailable, refused.StatusCode);
            Assert.Contains("roll this node back", await refused.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        }

        using (var forced = await http.PostAsync(cluster.HttpOf(0, "/cluster/finalize?without=n1&without=n2"), null))
            Assert.Equal(HttpStatusCode.Conflict, forced.StatusCode);
        await WriteAsync(node: 1, "during");

        await cluster.StopAsync(0);
        await cluster.UseReleaseAsync(0, ReleasedBuild.Unsupported);
        await cluster.StartAsync(0);
        await cluster.UntilReadyAsync(0, 1, 2);
        await VerifyAsync("during");
        Assert.Equal(ring, await File.ReadAllBytesAsync(cluster.PathOf("n0/ring")));
        Assert.Empty(Directory.GetDirectories(cluster.PathOf("n0"), "aside-*"));

        for (var node = 0; node < 3; node++) await cluster.StopAsync(node);
        for (var node = 0; node < 3; node++)
        {
            cluster.UseCurrentBuild(node);
            cluster.Begin(node);
        }

        for (var node = 0; node < 3; node++) await cluster[node].WaitForLineAsync($"n{node} serves", Limit);
        await cluster.UntilReadyAsync(0, 1, 2);
        await VerifyAsync("during");

        async Task WriteAsync(int node, string value)
        {
            foreach (var key in AllKeys())
            {
                await Eventually.HoldsAsync(Limit, async () =>
                {
                    using var response = await http.PutAsync(cluster.HttpOf(node, $"/kv/{key}"), new StringContent(value));
                    return response.IsSuccessStatusCode;
                }, $"n{node} accepts {key}");
            }
        }

        async Task VerifyAsync(string value)
        {
            foreach (var key in AllKeys())
            {
                using var found = JsonDocument.Parse(await http.GetStringAsync(cluster.HttpOf(0, $"/kv/{key}?r=all&timeout=30000")));
                Assert.Equal(value, found.RootElement.GetProperty("value").GetString());
            }
        }
    }

    private static IEnumerable<string> AllKeys() => Enumerable.Range(0, Keys).SelectMany(key => new[] { $"plain/{key}", $"strong/{key}" });
}
