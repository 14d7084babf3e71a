using System.Diagnostics;
using System.Net;
using System.Text.Json;
using AkkaKv.Testing;
using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

/// <summary>
/// Network partitions between real processes: both sides keep serving, no node shuts itself down, and the cluster fully recovers.
/// </summary>
[Soak("network")]
public sealed class PartitionTests(ITestOutputHelper output)
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    /// <summary>The time allowed for all owners to converge after the network heals.</summary>
    private static readonly TimeSpan ConvergenceLimit = TimeSpan.FromSeconds(60);

    [NetworkFact]
    public async Task Both_sides_of_a_two_three_split_should_write_at_w_2_and_converge()
    {
        await using var cluster = await NamespaceCluster.StartAsync(5, loops: new LoopCounts());
        using var http = NamespaceCluster.NewClient(TimeSpan.FromSeconds(30));
        await cluster.UntilAllAreUpAsync(http, Limit);
        cluster.Network.Separate([0, 1], [2, 3, 4]);

        // A write that is forwarded into a cut connection can arrive after the healing, and may then replace an earlier or concurrent
        // write of the other side. The sides therefore share keys only once they have noticed the partition.
        var early = await Task.WhenAll(
            WriteAsync(cluster, http, "early-left", [0, 1], w: 2, clients: 4, sharesKeys: false),
            WriteAsync(cluster, http, "early-right", [2, 3, 4], w: 2, clients: 4, sharesKeys: false));
        foreach (var (node, sideSize) in new[] { (0, 2), (1, 2), (2, 3), (3, 3), (4, 3) })
        {
            await Eventually.HoldsAsync(
                Limit,
                async () => (await cluster.MembersAsync(http, node)).Values.Count(member => member.GetProperty("state").GetString() == "up") == sideSize,
                $"n{node} has noticed the partition");
        }

        var sides = await Task.WhenAll(
            WriteAsync(cluster, http, "left", [0, 1], w: 2, clients: 4), WriteAsync(cluster, http, "right", [2, 3, 4], w: 2, clients: 4));
        var (left, right) = (sides[0], sides[1]);

        var acknowledged = early.Concat(sides).SelectMany(writes => writes).ToList();
        await HealAsync(cluster, http, acknowledged.Select(write => write.Key).Distinct());
        foreach (var (key, value) in acknowledged)
            Assert.Contains(value, await ValuesAsync(cluster, http, key));
        Assert.Contains(left.Keys, right.ContainsKey);
        for (var node = 0; node < cluster.Count; node++) Assert.True(cluster[node].IsRunning, $"n{node} has stopped itself:\n{cluster[node].Log}");
    }

    [NetworkFact]
    public async Task Isolated_node_should_serve_w_1_and_reject_w_2_without_storing_it()
    {
        await using var cluster = await NamespaceCluster.StartAsync(3, loops: new LoopCounts());
        using var http = NamespaceCluster.NewClient(TimeSpan.FromSeconds(30));
        await cluster.UntilAllAreUpAsync(http, Limit);
        cluster.Network.Separate([0], [1, 2]);
        await Eventually.HoldsAsync(
            Limit, async () => (await cluster.MembersAsync(http, 0)).Values.Count(member => member.GetProperty("state").GetString() == "up") == 1, "n0 is alone");

        var sides = await Task.WhenAll(
            WriteAsync(cluster, http, "alone", [0], w: 1, clients: 2), WriteAsync(cluster, http, "others", [1, 2], w: 2, clients: 2));
        var (alone, others) = (sides[0], sides[1]);

        // The request's timeout exceeds the HTTP client's, so the node must not wait for the unreachable replicas.
        using var refused = await http.PutAsync(cluster.HttpOf(0, "/kv/two?value=x&w=2&timeout=60000"), null);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, refused.StatusCode);
        Assert.Contains("NotEnoughReplicas", await refused.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        using var local = await http.GetAsync(cluster.HttpOf(0, "/kv/two?r=1&strict=true"));
        Assert.Equal(HttpStatusCode.NotFound, local.StatusCode);

        await HealAsync(cluster, http, alone.Keys.Union(others.Keys));
        foreach (var (key, value) in alone.Concat(others))
            Assert.Contains(value, await ValuesAsync(cluster, http, key));
    }

    [NetworkFact]
    public async Task One_way_link_failure_should_be_routed_around_without_flapping()
    {
        await using var cluster = await NamespaceCluster.StartAsync(5, loops: new LoopCounts());
        using var http = NamespaceCluster.NewClient(TimeSpan.FromSeconds(30));
        await cluster.UntilAllAreUpAsync(http, Limit);
        cluster.Network.Cut(0, 1);
        await Eventually.HoldsAsync(
            Limit, async () => (await cluster.MembersAsync(http, 0))["n1"].GetProperty("state").GetString() == "suspected", "n0 suspects n1");
        var suspectedSince = (await cluster.MembersAsync(http, 0))["n1"].GetProperty("since").GetString();

        var written = await WriteAsync(cluster, http, "any", [0, 1, 2, 3, 4], w: 3, clients: 4);
        Assert.Equal(suspectedSince, (await cluster.MembersAsync(http, 0))["n1"].GetProperty("since").GetString());
        for (var node = 2; node < cluster.Count; node++)
        {
            var members = await cluster.MembersAsync(http, node);
            Assert.All(members.Values, member => Assert.Equal("up", member.GetProperty("state").GetString()));
        }

        await HealAsync(cluster, http, written.Keys);
    }

    /// <summary>
    /// Simulates a 20-minute partition in seconds, by removing unreachable nodes from the Akka cluster after two seconds.
    /// </summary>
    [NetworkFact]
    public async Task Long_partition_should_stop_no_node_and_heal_completely()
    {
        await using var cluster = await NamespaceCluster.StartAsync(
            3,
            """
            akkakv.downing.after = 2s
            akkakv.rejoin.stagger = 500ms
            akka.cluster.failure-detector.acceptable-heartbeat-pause = 2s
            """, loops: new LoopCounts());
        using var http = NamespaceCluster.NewClient(TimeSpan.FromSeconds(30));
        await cluster.UntilAllAreUpAsync(http, Limit);
        cluster.Network.Separate([0], [1, 2]);
        await await Task.WhenAny(
            cluster[1].WaitForLineAsync("from the Akka cluster: ", Limit), cluster[2].WaitForLineAsync("from the Akka cluster: ", Limit));
        var sides = await Task.WhenAll(
            WriteAsync(cluster, http, "alone", [0], w: 1, clients: 2), WriteAsync(cluster, http, "others", [1, 2], w: 2, clients: 2));
        var (alone, others) = (sides[0], sides[1]);

        await HealAsync(cluster, http, alone.Keys.Union(others.Keys));
        foreach (var (key, value) in alone.Concat(others))
            Assert.Contains(value, await ValuesAsync(cluster, http, key));
        for (var node = 0; node < cluster.Count; node++) Assert.True(cluster[node].IsRunning, $"n{node} has stopped itself:\n{cluster[node].Log}");
    }

    /// <summary>
    /// Heals the network and waits until every key's owners hold the same record. No keys are read, so read repair plays no part.
    /// </summary>
    private async Task HealAsync(NamespaceCluster cluster, HttpClient http, IEnumerable<string> keys)
    {
        cluster.Network.Heal();
        var healed = Stopwatch.StartNew();
        await cluster.UntilAllAreUpAsync(http, ConvergenceLimit);
        output.WriteLine($"All nodes were up {healed.Elapsed.TotalSeconds:0.0} s after healing.");
        // Owners may agree on one side's write while the other side's write is still held as a hint.
        for (var node = 0; node < cluster.Count; node++)
        {
            await Eventually.HoldsAsync(
                ConvergenceLimit - healed.Elapsed,
                async () =>
                {
                    using var held = JsonDocument.Parse(await http.GetStringAsync(cluster.HttpOf(node, "/cluster/hints")));
                    return held.RootElement.GetProperty("targets").GetArrayLength() == 0;
                },
                $"n{node} has delivered its hints");
        }

        output.WriteLine($"All hints were delivered {healed.Elapsed.TotalSeconds:0.0} s after healing.");
        await ReplicaCheck.UntilOwnersAgreeAsync(http, cluster.HttpOf(0, "/"), keys, ConvergenceLimit - healed.Elapsed);
    }

    /// <summary>
    /// Writes distinct keys through one side of a partition, and returns them with their values. No write may fail or need a retry.
    /// By default, every other key is one that the other side writes too.
    /// </summary>
    private static async Task<IReadOnlyDictionary<string, string>> WriteAsync(
        NamespaceCluster cluster, HttpClient http, string side, int[] nodes, int w, int clients, bool sharesKeys = true)
    {
        using var stop = new CancellationTokenSource(NetworkNamespaces.PartitionTime);
        await using var load = new CheckedLoad(http, LoadOptions.Through([.. nodes.Select(node => cluster.HttpOf(node, "/"))]) with
        {
            Clients = clients,
            KeyOf = (client, number) => $"{(sharesKeys && number % 2 == 0 ? "both" : side)}-{client}-{number}",
            ValuePrefix = side,
            ReadAfter = null,
            Query = $"w={w}",
            RetryLimit = TimeSpan.Zero,
        }, stop.Token);
        await load.Completion;
        await load.StopAsync();
        return load.Acknowledged;
    }

    /// <summary>The values returned by a read at R = all.</summary>
    private static async Task<List<string>> ValuesAsync(NamespaceCluster cluster, HttpClient http, string key)
    {
        using var answer = await http.GetAsync(cluster.HttpOf(0, $"/kv/{key}?r=all&strict=true"));
        using var body = JsonDocument.Parse(await answer.Content.ReadAsStringAsync());
        return body.RootElement.TryGetProperty("siblings", out var siblings)
            ? [.. siblings.EnumerateArray().Select(sibling => sibling.GetProperty("value").GetString()!)]
            : body.RootElement.TryGetProperty("value", out var value) ? [value.GetString()!] : [];
    }
}
