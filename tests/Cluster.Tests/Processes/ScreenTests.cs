using System.Diagnostics;
using System.Text.Json;
using System.Text.RegularExpressions;
using AkkaKv.Cli.Tests;

namespace AkkaKv.Cluster.Tests;

/// <summary>The complete CLI output for a real cluster, healthy and degraded, with run-specific values masked.</summary>
[Soak("tools")]
public sealed partial class ScreenTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Screens_should_show_a_healthy_and_a_broken_cluster()
    {
        await using var cluster = await ProcessCluster.StartAsync("akkakv.cluster.partitions = 64");
        using var http = new HttpClient { Timeout = Limit };
        await StatesAsync(cluster, http, "up");
        using (await http.PutAsync(cluster.HttpOf(0, "/kv/name?value=john&w=all"), null))
        {
        }

        Assert.Equal(
            """
            All keys are available. 3 nodes up; every key has 3 replicas.
            Cluster ID, ring epoch 1, 64 partitions (pinned)
            3 replicas of each key; W=2, R=2 by default
            1 more node can fail without making any key unavailable.
            n0 has no pending hints
            No partitions are moving
            ╭──────┬───────┬─────────┬────────────┬─────────┬────────┬────────────────╮
            │ Node │ State │    Owns │ Partitions │ DC/rack │ Weight │ Address        │
            ├──────┼───────┼─────────┼────────────┼─────────┼────────┼────────────────┤
            │ n0 * │ up    │ 100.0 % │         64 │ dc1/r1  │      1 │ 127.0.0.1:PORT │
            │ n1   │ up    │ 100.0 % │         64 │ dc1/r1  │      1 │ 127.0.0.1:PORT │
            │ n2   │ up    │ 100.0 % │         64 │ dc1/r1  │      1 │ 127.0.0.1:PORT │
            ╰──────┴───────┴─────────┴────────────┴─────────┴────────┴────────────────╯
            * responding node (127.0.0.1:PORT); n0 is serving

            """,
            await ScreenAsync(cluster, "status"));
        Assert.Equal(
            """
            Cluster ID, ring epoch 1: 64 partitions, 3 replicas of each key
            ╭──────┬────────┬─────────┬────────┬────────────┬─────────╮
            │ Node │ State  │ DC/rack │ Weight │ Partitions │    Owns │
            ├──────┼────────┼─────────┼────────┼────────────┼─────────┤
            │ n0   │ member │ dc1/r1  │      1 │         64 │ 100.0 % │
            │ n1   │ member │ dc1/r1  │      1 │         64 │ 100.0 % │
            │ n2   │ member │ dc1/r1  │      1 │         64 │ 100.0 % │
            ╰──────┴────────┴─────────┴────────┴────────────┴─────────╯

            """,
            await ScreenAsync(cluster, "ring"));
        var explained = await ScreenAsync(cluster, "explain", "name");
        Assert.StartsWith($"'name': token {Protocol.Token.Of("name"u8)}, partition ", explained, StringComparison.Ordinal);
        Assert.Contains("All replicas are in sync.", explained, StringComparison.Ordinal);
        Assert.Equal(3, Regex.Count(explained, @"│ n\d +│ owner │ a record │ +\d+ │ \[n\d,1\] │ \[n\d,1\] value of 4 B, TIME │"));
        Assert.Equal(
            """
            akka.tcp://akkakv@127.0.0.1:PORT | [akkakv] | up |  | VERSION | n2
            akka.tcp://akkakv@127.0.0.1:PORT | [akkakv] | up |  | VERSION | n1
            akka.tcp://akkakv@127.0.0.1:PORT | [akkakv] | up |  | VERSION | n0
            Count: 3 nodes
            """,
            await ShownAsync(cluster, "akka.tcp://akkakv@127.0.0.1:PORT | [akkakv] | up |  | VERSION | n2"));

        await cluster.KillAsync(2);
        await StatesAsync(cluster, http, "down");
        // All three nodes own every key, so the coordinator stores a hint for the node that is down.
        for (var key = 0; key < 32; key++)
        {
            using var put = await http.PutAsync(cluster.HttpOf(0, $"/kv/missed-{key}?value=john"), null);
            put.EnsureSuccessStatusCode();
        }

        Assert.DoesNotContain("   at Akka.", cluster[0].Log, StringComparison.Ordinal);
        Assert.Equal(
            """
            Cannot tolerate another node failure. All keys are still available; all partitions are under-replicated.
            Cluster ID, ring epoch 1, 64 partitions (pinned)
            3 replicas of each key; W=2, R=2 by default
            n2 is down (reported by n0 and n1): WHY
              Restart it; other nodes keep hints for it. If it is permanently lost, replace it: akkakv cluster replace n2 NODE --lost.
            Another node failure would leave some keys without a quorum of owners. Since TIME UTC.
              Restart n2.
            Purges are blocked: n2 is unreachable
            n0 has pending hints: n2 SOME
            No partitions are moving
            ╭──────┬───────┬─────────┬────────────┬─────────┬────────┬────────────────╮
            │ Node │ State │    Owns │ Partitions │ DC/rack │ Weight │ Address        │
            ├──────┼───────┼─────────┼────────────┼─────────┼────────┼────────────────┤
            │ n0 * │ up    │ 100.0 % │         64 │ dc1/r1  │      1 │ 127.0.0.1:PORT │
            │ n1   │ up    │ 100.0 % │         64 │ dc1/r1  │      1 │ 127.0.0.1:PORT │
            │ n2   │ down  │ 100.0 % │         64 │ dc1/r1  │      1 │ 127.0.0.1:PORT │
            ╰──────┴───────┴─────────┴────────────┴─────────┴────────┴────────────────╯
            * responding node (127.0.0.1:PORT); n0 is serving

            """,
            await ScreenAsync(cluster, "status"));
        Assert.Equal(
            """
            Cluster ID, ring epoch 1: 64 partitions, 3 replicas of each key
            ╭──────┬─────────────────────┬─────────┬────────┬────────────┬─────────╮
            │ Node │ State               │ DC/rack │ Weight │ Partitions │    Owns │
            ├──────┼─────────────────────┼─────────┼────────┼────────────┼─────────┤
            │ n0   │ member              │ dc1/r1  │      1 │         64 │ 100.0 % │
            │ n1   │ member              │ dc1/r1  │      1 │         64 │ 100.0 % │
            │ n2   │ member, unreachable │ dc1/r1  │      1 │         64 │ 100.0 % │
            ╰──────┴─────────────────────┴─────────┴────────┴────────────┴─────────╯

            """,
            await ScreenAsync(cluster, "ring"));
        Assert.Matches(
            @"\An0 has pending hints:\n╭─+┬─+┬─+┬─+┬─+╮\n│ For │ Hints │ +Bytes │ Ranges │ Oldest │\n├.+\n│ n2  │ +\d+ │ +[\d.]+ K?B │      0 │ +\d+ s │\n╰.+\n\z",
            await ScreenAsync(cluster, "hints"));
        explained = await ScreenAsync(cluster, "explain", "name");
        Assert.Contains("Some replicas are out of sync or did not respond", explained, StringComparison.Ordinal);
        Assert.Matches(@"│ n2 +│ owner │ refused +│ +- │ - +│ the lane to n2 is closed +│", explained);
        Assert.Equal(
            """
            akka.tcp://akkakv@127.0.0.1:PORT | [akkakv] | up | unreachable | VERSION | n2
            akka.tcp://akkakv@127.0.0.1:PORT | [akkakv] | up |  | VERSION | n1
            akka.tcp://akkakv@127.0.0.1:PORT | [akkakv] | up |  | VERSION | n0
            Count: 3 nodes
            """,
            await ShownAsync(cluster, "akka.tcp://akkakv@127.0.0.1:PORT | [akkakv] | up | unreachable | VERSION | n2"));
    }

    /// <summary>Akka detects the failure separately, slightly later. The lines are ordered independently of port numbers.</summary>
    private static async Task<string> ShownAsync(ProcessCluster cluster, string line)
    {
        var watch = Stopwatch.StartNew();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(250));
        while (true)
        {
            var screen = (await ScreenAsync(cluster, "cluster", "show")).TrimEnd('\n').Split('\n');
            if (screen.Contains(line)) return string.Join('\n', screen.SkipLast(1).OrderByDescending(shown => shown, StringComparer.Ordinal).Append(screen[^1]));
            Assert.True(watch.Elapsed < Limit, $"'{line}' is not shown:\n{string.Join('\n', screen)}");
            await timer.WaitForNextTickAsync();
        }
    }

    private static async Task<string> ScreenAsync(ProcessCluster cluster, params string[] command)
    {
        var run = await CliRun.Of([.. command, "--server", cluster.AddressOf(0).ToString()]);
        Assert.Equal("", run.Error);
        var text = Times().Replace(Versions().Replace(Ports().Replace(Ids().Replace(run.Text, "Cluster ID,"), "127.0.0.1:PORT"), "| VERSION"), "TIME");
        text = Held().Replace(Reason().Replace(text, "n0 and n1): WHY"), "n2 SOME");
        // This part depends on the node's state at that moment.
        return string.Join('\n', Padded(text).Split('\n').Where(line => !Condition().IsMatch(line)));
    }

    /// <summary>A five-digit port makes its column as wide as its placeholder does.</summary>
    private static string Padded(string text) => text
        .Replace("Address         ", "Address        ", StringComparison.Ordinal)
        .Replace("┬─────────────────╮", "┬────────────────╮", StringComparison.Ordinal)
        .Replace("┼─────────────────┤", "┼────────────────┤", StringComparison.Ordinal)
        .Replace("┴─────────────────╯", "┴────────────────╯", StringComparison.Ordinal);

    private static async Task StatesAsync(ProcessCluster cluster, HttpClient http, string ofThird)
    {
        var watch = Stopwatch.StartNew();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        while (true)
        {
            using var status = JsonDocument.Parse(await http.GetStringAsync(cluster.HttpOf(0, "/cluster/status")));
            var members = status.RootElement.GetProperty("members").EnumerateArray().ToDictionary(member => member.GetProperty("name").GetString()!);
            if (members["n1"].GetProperty("state").GetString() == "up" && members["n2"].GetProperty("state").GetString() == ofThird) return;
            Assert.True(watch.Elapsed < Limit, $"n2 did not become {ofThird}: {status.RootElement}");
            await timer.WaitForNextTickAsync();
        }
    }

    [GeneratedRegex("Cluster [0-9a-f-]{36},")]
    private static partial Regex Ids();

    [GeneratedRegex(@"127\.0\.0\.1:\d+")]
    private static partial Regex Ports();

    [GeneratedRegex(@"\| [0-9]+\.[0-9.]+(?= \|)")]
    private static partial Regex Versions();

    [GeneratedRegex(@"\d{4}-\d\d-\d\d \d\d:\d\d:\d\dZ?")]
    private static partial Regex Times();

    [GeneratedRegex(@"n0 and n1\): .*")]
    private static partial Regex Reason();

    [GeneratedRegex(@"n2 \d+ keys \(.*\)")]
    private static partial Regex Held();

    [GeneratedRegex("^n0 (coordinates|holds) |^Every partition of n0 was compared|^Purges are blocked: a majority has not confirmed")]
    private static partial Regex Condition();
}
