using System.Text.Json.Nodes;

namespace AkkaKv.Cluster.Tests;

/// <summary>Node processes are killed, and restart first with fewer and then with more event loops (<see cref="LoopCounts"/>).</summary>
[Soak("processes")]
public sealed class LoopChangeTests : IDisposable
{
    private const int KeysPerRound = 100;
    private const int Counters = 32;
    private const int ValueBytes = 10_000;

    /// <summary>Without anti-entropy, only hints and moves can deliver missed writes.</summary>
    private const string Settings = """
        akkakv.cluster { partitions = 8, expect = 3, consistency.strong = ["counter/"] }
        akkakv.disks.confirm-within = 1s
        akkakv { log-level = info, request.timeout = 30s, repair.interval = 30d, transfer { bytes-per-second = 131072, parallel = 1 } }
        """;

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    private readonly HttpClient _http = new();
    private readonly LoopCounts _loops = new();
    private int _rounds;

    private IEnumerable<string> Keys => Enumerable.Range(0, _rounds * KeysPerRound).Select(number => $"key-{number}");

    public void Dispose() => _http.Dispose();

    [Fact]
    public async Task Hints_strong_keys_and_a_move_should_survive_changes_of_the_loop_count()
    {
        await using var cluster = await ProcessCluster.StartAsync(Settings, spares: 1, loops: _loops);
        await WriteRoundAsync(cluster);

        // n2 restarts while it holds hints and is needed for every quorum. n1 stays up, because it must verify the disk of n2.
        await cluster.KillAsync(0);
        for (var restart = 0; restart < 2; restart++)
        {
            await Eventually.HoldsAsync(Limit, async () => await UpAsync(1) == "n1 n2" && await UpAsync(2) == "n1 n2", "only n0 is down");
            await WriteRoundAsync(cluster);
            await RestartAsync(cluster, 2);
        }

        await cluster.StartAsync(0);
        await cluster.UntilReadyAsync(0, 1, 2);
        await ReplicaCheck.UntilOwnersAgreeAsync(_http, cluster.AddressOf(0), Keys, Limit);

        // The receiver of a move and one of the old owners restart.
        await JoinAsync(cluster);
        for (var restart = 0; restart < 2; restart++)
        {
            await Eventually.HoldsAsync(
                Limit, async () => await RingMoves.OfAsync(_http, cluster.AddressOf(3)) is { PulledBytes: > 0, Pending: > 0 }, "n3 is streaming");
            await RestartAsync(cluster, 1, 3);
        }

        await cluster.UntilReadyAsync(0, 1, 2);
        await WriteRoundAsync(cluster);
        await Eventually.HoldsAsync(Limit, () => RingMoves.AreDoneAsync(_http, Enumerable.Range(0, 4).Select(cluster.AddressOf)), "n3 has joined");
        await WriteRoundAsync(cluster);
        await ReplicaCheck.UntilOwnersAgreeAsync(_http, cluster.AddressOf(3), Keys, Limit);
        foreach (var key in Keys) Assert.Equal(ValueOf(key), (string?)(await GetAsync(cluster, 3, $"/kv/{key}?r=all"))["value"]);

        async Task<string> UpAsync(int node) => string.Join(' ', (await GetAsync(cluster, node, "/cluster/status"))["members"]!.AsArray()
            .Where(member => (string?)member!["state"] == "up").Select(member => (string?)member!["name"]).Order(StringComparer.Ordinal));
    }

    private static string ValueOf(string key) => key.PadLeft(ValueBytes, '.');

    private async Task RestartAsync(ProcessCluster cluster, params int[] nodes)
    {
        await cluster.KillAsync(nodes);
        await cluster.StartAsync(nodes);
        foreach (var node in nodes)
        {
            var line = $"Event loops: {_loops.Of(node)}";
            await Eventually.HoldsAsync(Limit, () => cluster[node].Log.Contains(line, StringComparison.Ordinal), $"n{node} logs '{line}'");
        }
    }

    /// <summary>Writes new ordinary keys, and increments each counter, which must have counted all earlier rounds.</summary>
    private async Task WriteRoundAsync(ProcessCluster cluster)
    {
        _rounds++;
        await using var client = AkkaKvCluster.Connect(new AkkaKvOptions { Endpoints = [cluster.AddressOf(1).ToString()], Timeout = Limit });
        await Task.WhenAll(Keys.TakeLast(KeysPerRound).Select(async key => await client.PutAsync(key, ValueOf(key))));
        for (var counter = 0; counter < Counters; counter++) Assert.Equal(_rounds, await client.AddAsync($"counter/{counter}", 1));
    }

    private async Task JoinAsync(ProcessCluster cluster)
    {
        cluster.Begin(3);
        await Eventually.HoldsAsync(Limit, async () => (await GetAsync(cluster, 1, "/cluster/plan"))["waiting"]!.AsArray().Count > 0, "n3 waits to join");
        using var staged = await _http.PostAsync(cluster.HttpOf(1, "/cluster/plan:join?node=n3"), null);
        using var committed = await _http.PostAsync(cluster.HttpOf(1, "/cluster/commit"), null);
        Assert.True(committed.IsSuccessStatusCode, await committed.Content.ReadAsStringAsync());
    }

    private async Task<JsonNode> GetAsync(ProcessCluster cluster, int node, string path) =>
        JsonNode.Parse(await _http.GetStringAsync(cluster.HttpOf(node, path)))!;
}
