using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using AkkaKv.Testing;
using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

/// <summary>A large ring change across real processes, with crashes and a network partition while it runs.</summary>
[Soak("network")]
public sealed class RingChangeTests(ITestOutputHelper output)
{
    private const int Racks = 3;
    private const int Keys = 3_000;
    private const int ValueBytes = 9_000;
    private const int Rate = 50;

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(5);

    /// <summary>n0 and n1 stay, n2 to n4 leave, and n5 to n9 join. The change is submitted to n1.</summary>
    [NetworkFact]
    public async Task Five_joins_and_three_leaves_at_once_should_survive_kills_and_a_partition()
    {
        await using var cluster = await NamespaceCluster.StartAsync(
            5, "akkakv.cluster.partitions = 64\nakkakv.transfer.bytes-per-second = 65536", spares: 5, racks: Racks, loops: new LoopCounts());
        using var http = NamespaceCluster.NewClient(TimeSpan.FromSeconds(30));
        await cluster.UntilAllAreUpAsync(http, Limit);
        await FillAsync(http, cluster);
        await using var load = new CheckedLoad(http, LoadOptions.Through(cluster.HttpOf(0, "/")) with { PerSecond = Rate });
        var running = Stopwatch.StartNew();

        for (var node = 5; node < 10; node++) cluster.Begin(node);
        for (var node = 5; node < 10; node++)
        {
            var name = Name(node);
            await Eventually.HoldsAsync(
                Limit, async () => (await PlanAsync(http, cluster, 1)).GetProperty("waiting").EnumerateArray().Any(item => item.GetString() == name), $"{name} is waiting to join");
            await PostAsync(http, cluster, $"/cluster/plan:join?node={name}");
        }

        for (var node = 2; node < 5; node++) await PostAsync(http, cluster, $"/cluster/plan:leave?node={Name(node)}");
        var begun = await PostAsync(http, cluster, "/cluster/commit");
        Log($"{begun.GetProperty("moves").GetInt32()} moves begin");

        // Kill the proposer before any partition has moved, and again after the first ones have.
        await RestartAsync(1);
        await Eventually.HoldsAsync(Limit, async () => await MovesAsync(0) is { Moved: > 0 } or { Pending: 0 }, "the first partitions have moved");
        Assert.True(await MovesAsync(0) is { Pending: > 0 }, "All moves finished before the second kill.");
        await RestartAsync(1);
        await Eventually.HoldsAsync(Limit, async () => await MovesAsync(5) is { PulledBytes: > 0 }, "n5 pulls");
        await RestartAsync(5);

        Assert.True(await MovesAsync(0) is { Pending: > 0 }, "Everything had moved before the network was cut.");
        // Isolate a whole rack: a third of both the old and the new owners.
        cluster.Network.Separate([2, 5, 8], [0, 1, 3, 4, 6, 7, 9]);
        await load.WaitForRequestsAsync(Rate * (int)NetworkNamespaces.PartitionTime.TotalSeconds);
        Log($"the network heals; {await MovesAsync(0)}");
        cluster.Network.Heal();

        for (var node = 2; node < 5; node++) Assert.Equal(0, await cluster[node].WaitForExitAsync(Limit));
        int[] members = [0, 1, 5, 6, 7, 8, 9];
        await Eventually.HoldsAsync(Limit, () => RingMoves.AreDoneAsync(http, members.Select(node => cluster.HttpOf(node, "/"))), "every member holds its share");
        Log("all moves are complete");
        await load.StopAndVerifyAsync();
        foreach (var node in members) await HasDistinctOwnersAsync(http, cluster, node);
        for (var key = 0; key < Keys; key++)
        {
            using var found = JsonDocument.Parse(await http.GetStringAsync(cluster.HttpOf(0, $"/kv/key-{Text(key)}?r=all&strict=true")));
            Assert.Equal(ValueOf(key), found.RootElement.GetProperty("value").GetString());
        }

        Log(load.Check());

        Task<(int Pending, int Moved, long PulledBytes, bool HoldsOnlyItsOwn)?> MovesAsync(int node) => RingMoves.OfAsync(http, cluster.HttpOf(node, "/"));

        async Task RestartAsync(int node)
        {
            await cluster[node].KillAsync();
            cluster.Begin(node);
            await cluster.IsServingAsync(node);
            Log($"{Name(node)} was killed and is back; {await MovesAsync(0)}");
        }

        void Log(string what) => output.WriteLine($"{running.Elapsed.TotalSeconds:0.0} s: {what}");
    }

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);

    private static string Name(int node) => $"n{Text(node)}";

    private static string ValueOf(int key) => Text(key).PadLeft(ValueBytes, '.');

    private static Task FillAsync(HttpClient http, NamespaceCluster cluster) => Parallel.ForAsync(0, Keys, async (key, stop) =>
    {
        using var answer = await http.PutAsync(cluster.HttpOf(key % cluster.Count, $"/kv/key-{Text(key)}"), new StringContent(ValueOf(key)), stop);
        Assert.True(answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync(stop));
    });

    private static async Task<JsonElement> PlanAsync(HttpClient http, NamespaceCluster cluster, int node)
    {
        using var plan = JsonDocument.Parse(await http.GetStringAsync(cluster.HttpOf(node, "/cluster/plan")));
        return plan.RootElement.Clone();
    }

    private static async Task<JsonElement> PostAsync(HttpClient http, NamespaceCluster cluster, string target)
    {
        using var answer = await http.PostAsync(cluster.HttpOf(1, target), null);
        var text = await answer.Content.ReadAsStringAsync();
        Assert.True(answer.IsSuccessStatusCode, text);
        using var body = JsonDocument.Parse(text);
        return body.RootElement.Clone();
    }

    /// <summary>Asserts that each partition has three owners on three racks.</summary>
    private static async Task HasDistinctOwnersAsync(HttpClient http, NamespaceCluster cluster, int node)
    {
        using var ring = JsonDocument.Parse(await http.GetStringAsync(cluster.HttpOf(node, "/cluster/ring")));
        foreach (var partition in ring.RootElement.GetProperty("partitions").EnumerateArray())
        {
            var owners = partition.GetProperty("owners").EnumerateArray().Select(owner => owner.GetString()!).ToList();
            Assert.Equal(3, owners.Select(owner => int.Parse(owner[1..], CultureInfo.InvariantCulture) % Racks).Distinct().Count());
        }
    }
}
