using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text.Json;
using System.Text.RegularExpressions;
using AkkaKv.Testing;
using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

/// <summary>Real processes join, leave and are killed during partition moves, without affecting clients.</summary>
[Trait("Category", "Slow")]
public sealed partial class ElasticityTests(ITestOutputHelper output)
{
    private const int Partitions = 64;
    private const int Keys = 1_000;
    private const int ValueBytes = 1_000;

    /// <summary>The overhead of a row: key, version vector, dot, timestamp and write ID.</summary>
    private const int RowBytes = 120;

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);

    private readonly Stopwatch _running = Stopwatch.StartNew();

    [Fact]
    [Soak("processes")]
    public async Task Cluster_should_grow_from_three_to_five_and_shrink_to_three_under_load()
    {
        // Throttle streaming so that each transfer takes several seconds.
        await using var cluster = await StartAsync(spares: 2, bytesPerSecond: 262_144);
        using var http = new HttpClient { Timeout = TimeSpan.FromSeconds(30) };
        await FillAsync(http, cluster);
        await using var load = StartLoad(http, cluster, 0, 1, 2);
        Log("the keys are loaded");
        await load.WaitForRequestsAsync(300);
        var baseline = load.Check();

        var moves = new List<int>();
        foreach (var node in new[] { 3, 4 })
        {
            await JoinAsync(http, cluster, node);
            moves.Add(await CommitAsync(http, cluster));
            await UntilAtRestAsync(http, cluster, $"n{Text(node)} has its share", [.. Enumerable.Range(0, node + 1)]);
            Log($"n{Text(node)} has its share");
        }

        var pulled = await PulledAsync(http, cluster, 3, 4);
        await CommandAsync(cluster, "leave", "n3");
        await CommandAsync(cluster, "leave", "n4");
        moves.Add(await CommitAsync(http, cluster));
        await cluster[3].WaitForExitAsync(Limit);
        await cluster[4].WaitForExitAsync(Limit);
        await UntilAtRestAsync(http, cluster, "three nodes own all partitions again", 0, 1, 2);
        var moving = load.Check();
        Log("n3 and n4 have left");
        pulled += await PulledAsync(http, cluster, 0, 1, 2);

        await load.StopAndVerifyAsync();
        await VerifyKeysAsync(http, cluster, 2);
        output.WriteLine($"moves {string.Join(", ", moves)}; {pulled} bytes pulled\nBefore: {baseline}\nDuring: {moving}");

        // The ideal moves: each joining node's share, then the shares of the two leaving nodes.
        double[] ideal = [Partitions * 3 / 4.0, Partitions * 3 / 5.0, Partitions * 3 * 2 / 5.0];
        Assert.All(moves.Zip(ideal), move => Assert.InRange(move.First, 1, 1.1 * move.Second + 1));
        var bytes = ideal.Sum() / Partitions * Keys * (ValueBytes + RowBytes);
        Assert.InRange(pulled, 0.8 * bytes, 1.1 * bytes);
    }

    [Fact]
    public async Task Node_that_is_killed_while_it_joins_should_join_and_the_first_one_leave_under_load()
    {
        await using var cluster = await StartAsync(spares: 1, bytesPerSecond: 262_144);
        using var http = new HttpClient { Timeout = TimeSpan.FromSeconds(30) };
        await FillAsync(http, cluster);
        await using var load = StartLoad(http, cluster, 1, 2);

        await JoinAsync(http, cluster, 3);
        await CommitAsync(http, cluster);
        await Eventually.HoldsAsync(Limit, async () => await PulledAsync(http, cluster, 3) > 100_000, "n3 has streamed part of its data");
        await cluster.KillAsync(3);
        await cluster.StartAsync(3);
        await UntilAtRestAsync(http, cluster, "n3 has its share", 0, 1, 2, 3);

        await CommandAsync(cluster, "leave", "n0");
        await CommitAsync(http, cluster);
        Assert.Equal(0, await cluster[0].WaitForExitAsync(Limit));
        await UntilAtRestAsync(http, cluster, "n0 is gone and the others have its share", 1, 2, 3);
        await load.StopAndVerifyAsync();
        await VerifyKeysAsync(http, cluster, 3);
        Assert.True(load.Count > 100, $"Only {Text(load.Count)} requests were answered.");
    }

    [Fact]
    [Soak("processes")]
    public async Task Transfer_at_full_speed_should_give_the_new_node_its_share_of_the_rows()
    {
        const int RowLength = 10_000;
        var rows = TestSize.Number("AKKAKV_TRANSFER_MEGABYTES", 50) * 1_000_000 / RowLength;
        await using var cluster = await StartAsync(spares: 1, bytesPerSecond: int.MaxValue);
        using var http = new HttpClient { Timeout = TimeSpan.FromSeconds(30) };
        await MeetAsync(http, cluster);
        await Parallel.ForAsync(0, rows, new ParallelOptions { MaxDegreeOfParallelism = 32 }, async (row, stop) =>
        {
            var value = new byte[RowLength];
            new Random(row).NextBytes(value);
            using var answer = await http.PutAsync(cluster.HttpOf(row % 3, $"/kv/row-{Text(row)}?timeout=20000"), new ByteArrayContent(value), stop);
            Assert.True(answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync(stop));
        });
        Log($"{rows} rows are loaded");

        await JoinAsync(http, cluster, 3);
        await CommitAsync(http, cluster);
        await Eventually.HoldsAsync(Limit, async () => await RingMoves.OfAsync(http, cluster.AddressOf(3)) is { Pending: 0 } && await PulledAsync(http, cluster, 3) > 0, "n3 has pulled everything");
        var pulled = await PulledAsync(http, cluster, 3);
        // The fourth node owns three quarters of the rows.
        Assert.InRange(pulled, 0.5 * rows * RowLength, 1.0 * rows * RowLength);
        await UntilAtRestAsync(http, cluster, "n3 has its share", 0, 1, 2, 3);
        var sample = Enumerable.Range(0, rows / 5).Select(row => $"row-{Text(row * 5)}");
        await ReplicaCheck.UntilOwnersAgreeAsync(http, cluster.AddressOf(3), sample, Eventually.Limit);
    }

    private void Log(string what) => output.WriteLine($"{_running.Elapsed.TotalSeconds:0.0} s: {what}");

    [GeneratedRegex(@"^akkakv_transfer_pulled_bytes_total\S* ([0-9]+)", RegexOptions.Multiline)]
    private static partial Regex Pulled();

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);

    private static string ValueOf(int key) => Text(key).PadLeft(ValueBytes, '.');

    private static Task<ProcessCluster> StartAsync(int spares, int bytesPerSecond) => ProcessCluster.StartAsync(
        $"akkakv.cluster {{ partitions = {Text(Partitions)}, expect = 3 }}\nakkakv.transfer.bytes-per-second = {Text(bytesPerSecond)}\nakkakv.repair.read-bytes-per-second = {Text(bytesPerSecond)}",
        spares, loops: new LoopCounts());

    private static CheckedLoad StartLoad(HttpClient http, ProcessCluster cluster, params int[] nodes) =>
        new(http, LoadOptions.Through([.. nodes.Select(cluster.AddressOf)]) with { PerSecond = 100 });

    private static Task MeetAsync(HttpClient http, ProcessCluster cluster) => Eventually.HoldsAsync(Limit, async () =>
    {
        for (var node = 0; node < 3; node++)
        {
            using var status = JsonDocument.Parse(await http.GetStringAsync(cluster.HttpOf(node, "/cluster/status")));
            if (status.RootElement.GetProperty("members").EnumerateArray().Any(member => member.GetProperty("state").GetString() != "up")) return false;
        }

        return true;
    }, "every node reaches every other one");

    private static async Task FillAsync(HttpClient http, ProcessCluster cluster)
    {
        await MeetAsync(http, cluster);
        await Parallel.ForAsync(0, Keys, async (key, stop) =>
        {
            using var answer = await http.PutAsync(cluster.HttpOf(key % 3, $"/kv/key-{Text(key)}?timeout=20000"), new StringContent(ValueOf(key)), stop);
            Assert.True(answer.StatusCode == HttpStatusCode.NoContent, await answer.Content.ReadAsStringAsync(stop));
        });
    }

    private static Task VerifyKeysAsync(HttpClient http, ProcessCluster cluster, int node) => Parallel.ForAsync(0, Keys, async (key, stop) =>
    {
        using var answer = await http.GetAsync(cluster.HttpOf(node, $"/kv/key-{Text(key)}?r=all"), stop);
        Assert.True(answer.IsSuccessStatusCode, $"key-{Text(key)}: {answer.StatusCode}");
        using var body = JsonDocument.Parse(await answer.Content.ReadAsStringAsync(stop));
        Assert.Equal(ValueOf(key), body.RootElement.GetProperty("value").GetString());
    });

    /// <summary>Starts a node and stages its join.</summary>
    private static async Task JoinAsync(HttpClient http, ProcessCluster cluster, int node)
    {
        cluster.Begin(node);
        await Eventually.HoldsAsync(Limit, async () =>
        {
            using var answer = JsonDocument.Parse(await http.GetStringAsync(cluster.HttpOf(1, "/cluster/plan")));
            return answer.RootElement.GetProperty("waiting").EnumerateArray().Any(item => item.GetString() == $"n{Text(node)}");
        }, $"n{Text(node)} is waiting to join");
        await CommandAsync(cluster, "join", $"n{Text(node)}");
    }

    /// <summary>Sends the command to the second node, because the first one will leave.</summary>
    private static async Task CommandAsync(ProcessCluster cluster, params string[] arguments)
    {
        await using var run = AkkaKvProcess.Start(["cluster", .. arguments, "--server", cluster.AddressOf(1).ToString()]);
        Assert.True(await run.WaitForExitAsync(Limit) == 0, run.Log);
    }

    /// <summary>Commits the staged change and returns the number of partition replicas that it moves.</summary>
    private static async Task<int> CommitAsync(HttpClient http, ProcessCluster cluster)
    {
        using var answer = await http.PostAsync(cluster.HttpOf(1, "/cluster/commit"), null);
        var text = await answer.Content.ReadAsStringAsync();
        Assert.True(answer.IsSuccessStatusCode, text);
        using var body = JsonDocument.Parse(text);
        return body.RootElement.GetProperty("moves").GetInt32();
    }

    private static Task UntilAtRestAsync(HttpClient http, ProcessCluster cluster, string what, params int[] nodes) => Eventually.HoldsAsync(
        Limit, () => RingMoves.AreDoneAsync(http, nodes.Select(cluster.AddressOf)), what,
        async () => string.Join('\n', await Task.WhenAll(nodes.Select(node => http.GetStringAsync(cluster.HttpOf(node, "/cluster/moves"))))));

    /// <summary>The bytes that the nodes have received by streaming since they started.</summary>
    private static async Task<long> PulledAsync(HttpClient http, ProcessCluster cluster, params int[] nodes)
    {
        var sum = 0L;
        foreach (var node in nodes)
        {
            var match = Pulled().Match(await http.GetStringAsync(cluster.HttpOf(node, "/metrics")));
            if (match.Success) sum += long.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture);
        }

        return sum;
    }
}
