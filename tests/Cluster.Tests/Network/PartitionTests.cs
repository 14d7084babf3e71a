using System.Diagnostics;
using System.Net;
using System.Text.Json;
using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

/// <summary>
/// Network partitions between real processes: both sides keep serving, no node shuts itself down, and the cluster fully recovers.
/// </summary>
[Trait("Category", "Slow")]
[Trait("Category", "Soak")]
[Trait("Category", "Network")]
public sealed class PartitionTests(ITestOutputHelper output)
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    /// <summary>The time allowed for all owners to converge after the network heals.</summary>
    private static readonly TimeSpan ToBeEqual = TimeSpan.FromSeconds(60);

    [NetworkFact]
    public async Task Both_sides_of_a_two_three_split_should_write_at_w_2_and_converge()
    {
        await using var cluster = await NamespaceCluster.StartAsync(5);
        using var http = NamespaceCluster.NewClient(TimeSpan.FromSeconds(30));
        await cluster.UntilAllAreUpAsync(http, Limit);
        cluster.Network.Separate([0, 1], [2, 3, 4]);
        var left = new SideWriter(cluster, http, "left", [0, 1], "&w=2");
        var right = new SideWriter(cluster, http, "right", [2, 3, 4], "&w=2");
        using (var stop = new CancellationTokenSource(NetworkNamespaces.PartitionTime))
            await Task.WhenAll(left.RunAsync(4, stop.Token), right.RunAsync(4, stop.Token));

        left.ShouldHaveNoFailures();
        right.ShouldHaveNoFailures();
        Assert.NotEmpty(left.Acknowledged);
        Assert.NotEmpty(right.Acknowledged);

        await HealAsync(cluster, http, left.Acknowledged.Keys.Union(right.Acknowledged.Keys));
        foreach (var (key, value) in left.Acknowledged.Concat(right.Acknowledged))
            Assert.Contains(value, await ValuesAsync(cluster, http, key));
        Assert.Contains(left.Acknowledged.Keys, right.Acknowledged.ContainsKey);
        for (var node = 0; node < cluster.Count; node++) Assert.True(cluster[node].IsRunning, $"n{node} has stopped itself:\n{cluster[node].Log}");
    }

    [NetworkFact]
    public async Task Isolated_node_should_serve_w_1_and_reject_w_2_immediately()
    {
        await using var cluster = await NamespaceCluster.StartAsync(3);
        using var http = NamespaceCluster.NewClient(TimeSpan.FromSeconds(90));
        await cluster.UntilAllAreUpAsync(http, Limit);
        cluster.Network.Separate([0], [1, 2]);
        await Wait.UntilAsync(
            Limit, async () => (await cluster.MembersAsync(http, 0)).Values.Count(member => member.GetProperty("state").GetString() == "up") == 1, "n0 is alone");

        var alone = new SideWriter(cluster, http, "alone", [0], "&w=1");
        var others = new SideWriter(cluster, http, "others", [1, 2], "&w=2");
        using (var stop = new CancellationTokenSource(NetworkNamespaces.PartitionTime))
            await Task.WhenAll(alone.RunAsync(2, stop.Token), others.RunAsync(2, stop.Token));
        alone.ShouldHaveNoFailures();
        others.ShouldHaveNoFailures();

        // The request's timeout is a minute, but the rejection must not wait for it.
        var watch = Stopwatch.StartNew();
        using var refused = await http.PutAsync(cluster.HttpOf(0, "/kv/two?value=x&w=2&timeout=60000"), null);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, refused.StatusCode);
        Assert.Contains("NotEnoughReplicas", await refused.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        Assert.True(watch.Elapsed < TimeSpan.FromSeconds(30), $"It was refused after {watch.Elapsed}.");

        await HealAsync(cluster, http, alone.Acknowledged.Keys.Union(others.Acknowledged.Keys));
        foreach (var (key, value) in alone.Acknowledged.Concat(others.Acknowledged))
            Assert.Contains(value, await ValuesAsync(cluster, http, key));
    }

    [NetworkFact]
    public async Task One_way_link_failure_should_be_routed_around_without_flapping()
    {
        await using var cluster = await NamespaceCluster.StartAsync(5);
        using var http = NamespaceCluster.NewClient(TimeSpan.FromSeconds(30));
        await cluster.UntilAllAreUpAsync(http, Limit);
        cluster.Network.Cut(0, 1);
        await Wait.UntilAsync(
            Limit, async () => (await cluster.MembersAsync(http, 0))["n1"].GetProperty("state").GetString() == "suspected", "n0 suspects n1");
        var suspectedSince = (await cluster.MembersAsync(http, 0))["n1"].GetProperty("since").GetString();

        var writer = new SideWriter(cluster, http, "any", [0, 1, 2, 3, 4], "&w=3");
        using (var stop = new CancellationTokenSource(NetworkNamespaces.PartitionTime)) await writer.RunAsync(4, stop.Token);
        writer.ShouldHaveNoFailures();
        Assert.Equal(suspectedSince, (await cluster.MembersAsync(http, 0))["n1"].GetProperty("since").GetString());
        for (var node = 2; node < cluster.Count; node++)
        {
            var members = await cluster.MembersAsync(http, node);
            Assert.All(members.Values, member => Assert.Equal("up", member.GetProperty("state").GetString()));
        }

        await HealAsync(cluster, http, writer.Acknowledged.Keys);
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
            """);
        using var http = NamespaceCluster.NewClient(TimeSpan.FromSeconds(30));
        await cluster.UntilAllAreUpAsync(http, Limit);
        cluster.Network.Separate([0], [1, 2]);
        await await Task.WhenAny(
            cluster[1].WaitForLineAsync("from the Akka cluster: ", Limit), cluster[2].WaitForLineAsync("from the Akka cluster: ", Limit));
        var alone = new SideWriter(cluster, http, "alone", [0], "&w=1");
        var others = new SideWriter(cluster, http, "others", [1, 2], "&w=2");
        using (var stop = new CancellationTokenSource(NetworkNamespaces.PartitionTime))
            await Task.WhenAll(alone.RunAsync(2, stop.Token), others.RunAsync(2, stop.Token));
        alone.ShouldHaveNoFailures();
        others.ShouldHaveNoFailures();

        await HealAsync(cluster, http, alone.Acknowledged.Keys.Union(others.Acknowledged.Keys));
        foreach (var (key, value) in alone.Acknowledged.Concat(others.Acknowledged))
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
        await cluster.UntilAllAreUpAsync(http, ToBeEqual);
        output.WriteLine($"All were up for all {healed.Elapsed.TotalSeconds:0.0} s after healing.");
        // Owners may agree on one side's write while the other side's write is still held as a hint.
        for (var node = 0; node < cluster.Count; node++)
        {
            await Wait.UntilAsync(
                ToBeEqual - healed.Elapsed,
                async () =>
                {
                    using var held = JsonDocument.Parse(await http.GetStringAsync(cluster.HttpOf(node, "/cluster/hints")));
                    return held.RootElement.GetProperty("targets").GetArrayLength() == 0;
                },
                $"n{node} has handed over what it held for others");
        }

        output.WriteLine($"Nothing was held for others any more {healed.Elapsed.TotalSeconds:0.0} s after healing.");
        // Checking every key takes longer than the limit, so only a difference observed after the limit is a failure.
        var (asked, lastDifferent) = (keys.ToList(), 0L);
        await Parallel.ForEachAsync(asked, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (key, cancellation) => await Wait.UntilAsync(
            ToBeEqual - healed.Elapsed,
            async () =>
            {
                using var answer = JsonDocument.Parse(await http.GetStringAsync(cluster.HttpOf(0, $"/cluster/explain?key={key}"), cancellation));
                var agree = answer.RootElement.GetProperty("ownersAgree").GetBoolean();
                if (!agree) Interlocked.Exchange(ref lastDifferent, healed.ElapsedMilliseconds);
                return agree;
            },
            $"the owners of {key} hold the same"));
        output.WriteLine($"Of {asked.Count} keys the last that differed did so {lastDifferent} ms after healing.");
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
