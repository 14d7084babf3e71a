using System.Diagnostics;
using System.Net;
using System.Text.Json;
using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

/// <summary>A real process that is killed during writes receives the missed writes after it restarts.</summary>
[Trait("Category", "Slow")]
public sealed class HintTests(ITestOutputHelper output)
{
    private const int Keys = 300;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    [Fact]
    [Trait("Category", "Soak")]
    public async Task Killed_node_should_receive_what_was_written_while_it_was_down()
    {
        // Only hinted handoff may deliver the writes.
        await using var cluster = await ProcessCluster.StartAsync("akkakv.repair.interval = 30d");
        using var http = new HttpClient { Timeout = Limit };
        for (var key = 0; key < Keys; key++)
        {
            if (key == Keys / 10) await cluster.KillAsync(2);
            await PutAsync(cluster, http, key);
        }

        Assert.True(await HintsAsync(cluster, http, 0) + await HintsAsync(cluster, http, 1) >= Keys / 2);
        await cluster.StartAsync(2);
        await AllAreHandedOverAsync(cluster, http);
        for (var key = 0; key < Keys; key++)
        {
            var answer = await http.GetStringAsync(cluster.HttpOf(2, $"/kv/key-{key}?r=1&strict=true"));
            Assert.Equal($"value {key}", JsonDocument.Parse(answer).RootElement.GetProperty("value").GetString());
        }
    }

    /// <summary>Under a closed-loop workload, a node is killed, stays down for a while, and then catches up.</summary>
    [Fact]
    [Trait("Category", "Soak")]
    public async Task Clients_should_notice_neither_that_a_node_is_down_nor_that_it_catches_up()
    {
        await using var cluster = await ProcessCluster.StartAsync("akkakv.repair.interval = 30d");
        using var http = new HttpClient { Timeout = Limit };
        await using var load = new CheckedLoad([cluster.AddressOf(0), cluster.AddressOf(1)], clients: 32) { PerSecond = int.MaxValue };
        await PassAsync(TimeSpan.FromSeconds(30), "what is hot is compiled");
        var quiet = Stopwatch.GetTimestamp();
        await PassAsync(TimeSpan.FromSeconds(10), "there are figures to compare with");
        // A starting process competes for CPU with the other nodes on this machine, so measure that effect alone as a baseline.
        var busy = Stopwatch.GetTimestamp();
        await KeepBusyAsync(TimeSpan.FromSeconds(10));

        var killed = Stopwatch.GetTimestamp();
        await cluster.KillAsync(2);
        await PassAsync(TestSize.Seconds("AKKAKV_AWAY_SECONDS", 10), "the node was away long enough");
        var (started, hints) = (Stopwatch.GetTimestamp(), await HintsAsync(cluster, http, 0) + await HintsAsync(cluster, http, 1));
        await cluster.StartAsync(2);
        var serving = Stopwatch.GetTimestamp();
        await AllAreHandedOverAsync(cluster, http);
        var whole = Stopwatch.GetTimestamp();
        await load.StopAsync();
        output.WriteLine($"{load.Count} requests, {load.AskedAgain} asked again; {hints} hints");
        Show("with all nodes", quiet, busy);
        Show("with all nodes, and a processor less", busy, killed);
        Show("with one away", killed, started);
        Show("while it starts", started, serving);
        Show("while it gets what it missed", serving, whole);
        Assert.Empty(load.Failures);
        Assert.True(hints > 0);
        await load.VerifyAsync();

        void Show(string when, long from, long until) => output.WriteLine(
            $"{when}: {load.Rate(from, until):0} requests/s, p99 {load.P99(from, until):0.0} ms, for {Stopwatch.GetElapsedTime(from, until).TotalSeconds:0.0} s");
    }

    private static Task KeepBusyAsync(TimeSpan time) => Task.Factory.StartNew(
        () =>
        {
            var begun = Stopwatch.GetTimestamp();
            while (Stopwatch.GetElapsedTime(begun) < time) Thread.SpinWait(1_000);
        },
        CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private static Task PassAsync(TimeSpan time, string what)
    {
        var begun = Stopwatch.GetTimestamp();
        return Wait.UntilAsync(time + Limit, () => Stopwatch.GetElapsedTime(begun) >= time, what);
    }

    private static Task AllAreHandedOverAsync(ProcessCluster cluster, HttpClient http) => Wait.UntilAsync(Limit, async () =>
    {
        for (var node = 0; node < 3; node++)
        {
            if (await HintsAsync(cluster, http, node) > 0) return false;
        }

        return true;
    }, "all hints are handed over");

    private static async Task PutAsync(ProcessCluster cluster, HttpClient http, int key)
    {
        // The coordinator may not know yet that the other node is down. It finds out during the request.
        using var content = new StringContent($"value {key}");
        using var answer = await http.PutAsync(cluster.HttpOf(key % 2, $"/kv/key-{key}?timeout=20000"), content);
        Assert.Equal(HttpStatusCode.NoContent, answer.StatusCode);
    }

    private static async Task<int> HintsAsync(ProcessCluster cluster, HttpClient http, int node)
    {
        var shown = JsonDocument.Parse(await http.GetStringAsync(cluster.HttpOf(node, "/cluster/hints"))).RootElement;
        return shown.GetProperty("targets").EnumerateArray().Sum(target => target.GetProperty("hints").GetInt32() + target.GetProperty("ranges").GetInt32());
    }
}
