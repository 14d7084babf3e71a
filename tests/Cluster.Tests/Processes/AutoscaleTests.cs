using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using AkkaKv.Testing;
using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

/// <summary>A local cluster that scales with its load, without affecting clients.</summary>
[Trait("Category", "Slow")]
public sealed class AutoscaleTests(ITestOutputHelper output)
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    /// <summary>
    /// Scales by request rate, with short windows. Utilization must be reported, but its thresholds allow for a busy test machine.
    /// </summary>
    private static readonly string[] Settings =
    [
        "akkakv.cluster.partitions = 64",
        "akkakv.cluster.consistency.strong = [\"strong/\"]",
        "akkakv.autoscale.requests-per-second { high = 60, low = 48 }",
        "akkakv.autoscale.cpu-percent { high = 100, low = 80 }",
        "akkakv.autoscale.loop-percent { high = 100, low = 80 }",
        "akkakv.autoscale.p99.high = 0s",
        "akkakv.autoscale.space-percent.high = 0",
        "akkakv.autoscale { interval = 500ms, grow-after = 2s, shrink-after = 2s, cool-down = 1s }",
    ];

    [Fact]
    public async Task Dev_should_add_nodes_as_the_load_rises_and_remove_them_as_it_falls_and_lose_nothing()
    {
        var folder = Directory.CreateTempSubdirectory("akkakv-autoscale-");
        var (http, akka) = DevPorts.Find(5);
        var address = new Uri($"http://127.0.0.1:{Text(http)}");
        await using (var dev = AkkaKvProcess.Start(
        [
            "dev", "--autoscale", "3..5", "--redis-port", "off",
            "--data", folder.FullName, "--http-port", Text(http), "--remote-port", Text(akka),
            .. Settings.SelectMany(setting => new[] { "--set", setting }),
        ]))
        {
            await dev.WaitForLineAsync("curl -X PUT", Limit);
            using var client = new HttpClient { Timeout = TimeSpan.FromSeconds(30) };
            var nodes = LoadOptions.Through([.. Enumerable.Range(http, 3).Select(port => new Uri($"http://127.0.0.1:{Text(port)}"))]);
            await using var load = new CheckedLoad(client, nodes with
            {
                Clients = 16,
                PerSecond = 400,
                // Each key is written once, so that a later write cannot hide a lost one.
                KeyOf = (writer, number) => $"{(writer % 4 == 0 ? "strong" : "ordinary")}/{writer}-{number}",
                ReadAfter = number => number / 2,
            });
            await dev.WaitForLineAsync("n4: starting: ", Limit);
            await dev.WaitForLineAsync("n5: starting: ", Limit);
            await Eventually.HoldsAsync(Limit, () => IsAtRestAsync(address, 5), "five nodes have their shares");

            output.WriteLine($"Growing: {load.Check()}");
            load.SetRate(120);
            await Eventually.HoldsAsync(Limit, () => ShowsActionAsync(client, address, "low enough"), "the cluster begins to shrink");
            var acknowledged = load.Acknowledged.Count;
            await dev.WaitForLineAsync("n5: stopped: n5 has left the ring", Limit);
            await dev.WaitForLineAsync("n4: stopped: n4 has left the ring", Limit);
            await Eventually.HoldsAsync(Limit, () => IsAtRestAsync(address, 3), "three nodes own all partitions again");

            Assert.True(load.Acknowledged.Count > acknowledged, "No write was acknowledged while the cluster was shrinking.");
            output.WriteLine($"Shrinking: {load.Check()}; {load.Acknowledged.Count - acknowledged} of {load.Acknowledged.Count} writes");
            foreach (var node in Enumerable.Range(0, 3).Select(nodes.NodeOf))
                await Eventually.HoldsAsync(Limit, () => ShowsActionAsync(client, node, "from 4 to 3 nodes"), $"{node} shows the action");

            await load.StopAndVerifyAsync();
            Assert.True(Directory.Exists(Path.Combine(folder.FullName, "n5", "data-left-1")));
            Assert.False(Directory.Exists(Path.Combine(folder.FullName, "n4", "data")));
            var decisions = Enumerable.Range(1, 5).SelectMany(node => File.ReadLines(Path.Combine(folder.FullName, $"n{Text(node)}", "node.log")))
                .Where(line => line.Contains("Autoscaler: ", StringComparison.Ordinal)).ToList();
            Assert.Contains(decisions, line => Regex.IsMatch(line, "Scaling from 3 to [45] nodes: the request rate per node [(][0-9]+/s[)] is above 60/s, sustained for 00:00:02"));
            Assert.Contains(decisions, line => Regex.IsMatch(line, "Removing n5 from the ring: the load is low enough for 4 nodes, sustained for [0-9:]+"));
            dev.Interrupt();
            Assert.Equal(0, await dev.WaitForExitAsync(Limit));
        }

        folder.Delete(recursive: true);
    }

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);

    private static async Task<bool> ShowsActionAsync(HttpClient http, Uri node, string text)
    {
        using var status = JsonDocument.Parse(await http.GetStringAsync(new Uri(node, "/cluster/status")));
        return status.RootElement.TryGetProperty("autoscaler", out var autoscaler)
            && autoscaler.TryGetProperty("lastAction", out var action) && action.GetString()!.Contains(text, StringComparison.Ordinal);
    }

    private static async Task<bool> IsAtRestAsync(Uri address, int members)
    {
        using var http = new HttpClient { BaseAddress = address };
        using var status = JsonDocument.Parse(await http.GetStringAsync("/cluster/status"));
        using var moves = JsonDocument.Parse(await http.GetStringAsync("/cluster/moves"));
        return status.RootElement.GetProperty("members").GetArrayLength() == members
            && moves.RootElement.GetProperty("pending").GetInt32() + moves.RootElement.GetProperty("moved").GetInt32() == 0;
    }
}
