using System.Net;
using System.Text.Json;
using AkkaKv.Testing;
using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

/// <summary>A real process that is killed during writes receives the missed writes after it restarts.</summary>
[Trait("Category", "Slow")]
public sealed class HintTests(ITestOutputHelper output)
{
    private const int Keys = 300;
    private const int Rate = 2_000;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Killed_node_should_receive_what_was_written_while_it_was_down()
    {
        // Only hinted handoff may deliver the writes.
        await using var cluster = await ProcessCluster.StartAsync("akkakv.repair.interval = 30d", loops: new LoopCounts());
        using var http = new HttpClient { Timeout = Limit };
        for (var key = 0; key < Keys; key++)
        {
            if (key == Keys / 10) await cluster.KillAsync(2);
            await PutAsync(cluster, http, key);
        }

        Assert.True(await HintsAsync(cluster, http, 0) + await HintsAsync(cluster, http, 1) >= Keys / 2);
        await cluster.StartAsync(2);
        await UntilHintsAreDeliveredAsync(cluster, http);
        for (var key = 0; key < Keys; key++)
        {
            var answer = await http.GetStringAsync(cluster.HttpOf(2, $"/kv/key-{key}?r=1&strict=true"));
            Assert.Equal($"value {key}", JsonElement.Parse(answer).GetProperty("value").GetString());
        }
    }

    [Fact]
    [Soak("processes")]
    public async Task Killed_node_should_catch_up_under_load_without_failing_a_request()
    {
        await using var cluster = await ProcessCluster.StartAsync("akkakv.repair.interval = 30d", loops: new LoopCounts());
        using var http = new HttpClient { Timeout = TimeSpan.FromSeconds(30) };
        await using var load = new CheckedLoad(http, LoadOptions.Through(cluster.AddressOf(0), cluster.AddressOf(1)) with
        {
            Clients = 32,
            PerSecond = Rate,
            // Every tenth key is written and read only once, so neither a later write nor read repair can hide a lost hint.
            KeyOf = (client, number) => $"client-{client}-{(number % 10 == 0 ? number : number % 100)}",
        });
        await load.WaitForRequestsAsync(8_000);
        output.WriteLine($"All nodes up: {load.Check()}");

        await cluster.KillAsync(2);
        await load.WaitForRequestsAsync(Rate * TestSize.Number("AKKAKV_AWAY_SECONDS", 10));
        output.WriteLine($"One node down: {load.Check()}");
        Assert.True(await HintsAsync(cluster, http, 0) + await HintsAsync(cluster, http, 1) > 0, "No hints were stored.");

        await cluster.StartAsync(2);
        await UntilHintsAreDeliveredAsync(cluster, http);
        await load.StopAsync();
        output.WriteLine($"Catching up: {load.Check()}");
        await ReplicaCheck.UntilOwnersAgreeAsync(http, cluster.AddressOf(2), load.Acknowledged.Keys, Limit);
        await load.StopAndVerifyAsync();
    }

    private static Task UntilHintsAreDeliveredAsync(ProcessCluster cluster, HttpClient http) => Eventually.HoldsAsync(Limit, async () =>
    {
        for (var node = 0; node < 3; node++)
        {
            if (await HintsAsync(cluster, http, node) > 0) return false;
        }

        return true;
    }, "all hints are delivered");

    private static async Task PutAsync(ProcessCluster cluster, HttpClient http, int key)
    {
        // The coordinator may not know yet that the other node is down. It finds out during the request.
        using var content = new StringContent($"value {key}");
        using var answer = await http.PutAsync(cluster.HttpOf(key % 2, $"/kv/key-{key}?timeout=20000"), content);
        Assert.Equal(HttpStatusCode.NoContent, answer.StatusCode);
    }

    private static async Task<int> HintsAsync(ProcessCluster cluster, HttpClient http, int node)
    {
        var shown = JsonElement.Parse(await http.GetStringAsync(cluster.HttpOf(node, "/cluster/hints")));
        return shown.GetProperty("targets").EnumerateArray().Sum(target => target.GetProperty("hints").GetInt32() + target.GetProperty("ranges").GetInt32());
    }
}
