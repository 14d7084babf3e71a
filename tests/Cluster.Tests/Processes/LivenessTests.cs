using System.Diagnostics;
using System.Net;
using System.Text.Json;

namespace AkkaKv.Cluster.Tests;

/// <summary>Real processes that are paused, routed around, removed and readmitted.</summary>
[Soak("processes")]
public sealed class LivenessTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    [Fact]
    public async Task Paused_node_should_be_routed_around_and_come_back()
    {
        await using var cluster = await ProcessCluster.StartAsync();
        using var http = new HttpClient { Timeout = Limit };
        await StatesAsync(cluster, http, 0, ["up", "up", "up"]);
        cluster[2].Pause();
        foreach (var node in new[] { 0, 1 })
        {
            var members = await StatesAsync(cluster, http, node, ["up", "up", "down"]);
            Assert.Equal(["n0", "n1"], members[2].GetProperty("witnesses").EnumerateArray().Select(witness => witness.GetString()!).Order());
        }

        for (var key = 0; key < 50; key++) Assert.Equal(HttpStatusCode.NoContent, await PutAsync(cluster, http, key % 2, $"held-{key}", ""));
        var toAll = await PutAsync(cluster, http, 0, "all", "&w=all");
        if (toAll != HttpStatusCode.ServiceUnavailable)
        {
            var status = await http.GetStringAsync(cluster.HttpOf(0, "/cluster/status"));
            Assert.Fail($"A write to all replicas returned {toAll}. The process of n2 is {cluster[2].State}.\n{status}\n{cluster[0].Log}\n{cluster[2].Log}");
        }

        cluster[2].Continue();
        for (var node = 0; node < 3; node++) await StatesAsync(cluster, http, node, ["up", "up", "up"]);
        Assert.Equal(HttpStatusCode.NoContent, await PutAsync(cluster, http, 2, "all", "&w=all"));
        for (var key = 0; key < 50; key++)
            Assert.Equal("x", JsonElement.Parse(await http.GetStringAsync(new Uri(cluster.AddressOf(2), $"kv/held-{key}"))).GetProperty("value").GetString());
    }

    [Fact]
    public async Task Node_should_rejoin_after_a_long_pause()
    {
        // Simulate 20 minutes in 20 seconds: remove unreachable nodes after two seconds instead of ten minutes.
        await using var cluster = await ProcessCluster.StartAsync(
            """
            akkakv.downing.after = 2s
            akkakv.rejoin.stagger = 500ms
            akka.cluster.failure-detector.acceptable-heartbeat-pause = 2s
            """);
        using var http = new HttpClient { Timeout = Limit };
        await StatesAsync(cluster, http, 0, ["up", "up", "up"]);
        Assert.Equal(HttpStatusCode.NoContent, await PutAsync(cluster, http, 0, "before", "&w=all"));
        cluster[2].Pause();
        // Either node may act first. The other then has nothing to do.
        await await Task.WhenAny(
            cluster[0].WaitForLineAsync("from the Akka cluster: ", Limit), cluster[1].WaitForLineAsync("from the Akka cluster: ", Limit));
        Assert.Equal(HttpStatusCode.NoContent, await PutAsync(cluster, http, 1, "meanwhile", ""));

        cluster[2].Continue();
        await cluster[2].WaitForLineAsync("Restarting the actor system", Limit);
        for (var node = 0; node < 3; node++) await StatesAsync(cluster, http, node, ["up", "up", "up"]);
        Assert.Equal(HttpStatusCode.NoContent, await PutAsync(cluster, http, 2, "after", "&w=all"));
        foreach (var key in new[] { "before", "meanwhile", "after" })
            Assert.Equal("x", JsonElement.Parse(await http.GetStringAsync(new Uri(cluster.AddressOf(2), $"kv/{key}"))).GetProperty("value").GetString());
    }

    private static async Task<HttpStatusCode> PutAsync(ProcessCluster cluster, HttpClient http, int node, string key, string parameters)
    {
        using var answer = await http.PutAsync(new Uri(cluster.AddressOf(node), $"kv/{key}?value=x{parameters}"), null);
        return answer.StatusCode;
    }

    /// <summary>Waits until a node reports these member states.</summary>
    private static async Task<List<JsonElement>> StatesAsync(ProcessCluster cluster, HttpClient http, int node, string[] expected)
    {
        var watch = Stopwatch.StartNew();
        using var polls = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        while (true)
        {
            using var status = JsonDocument.Parse(await http.GetStringAsync(new Uri(cluster.AddressOf(node), "cluster/status")));
            var members = status.RootElement.GetProperty("members").Clone().EnumerateArray()
                .OrderBy(member => member.GetProperty("name").GetString(), StringComparer.Ordinal).ToList();
            if (members.Select(member => member.GetProperty("state").GetString()!).SequenceEqual(expected)) return members;
            for (var member = 0; member < expected.Length; member++)
                Assert.True(cluster[member].IsRunning, $"n{member} has exited. Output:\n{cluster[member].Log}");
            Assert.True(watch.Elapsed < Limit, $"n{node} did not report {string.Join(' ', expected)}: {status.RootElement}\n{cluster[node].Log}");
            await polls.WaitForNextTickAsync();
        }
    }
}
