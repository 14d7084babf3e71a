using System.Diagnostics;
using System.Net;
using System.Text.Json;
using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

/// <summary>Bootstraps clusters whose processes start in two random groups, under 30% packet loss.</summary>
[Soak("network")]
public sealed class FirstStartTests(ITestOutputHelper output)
{
    private const int LostPercent = 30;
    private const int ClustersAtOnce = 4;

    private static readonly int[] Sizes = [3, 5, 9];
    private static readonly int Starts = TestSize.Number("AKKAKV_FIRST_STARTS", Sizes.Length);
    private static readonly TimeSpan RingLimit = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan RecoveryLimit = TimeSpan.FromMinutes(2);

    [NetworkFact("nft")]
    public async Task Nodes_should_form_one_cluster_despite_packet_loss()
    {
        // The clusters spend most of their time waiting for retransmissions.
        var options = new ParallelOptions { MaxDegreeOfParallelism = ClustersAtOnce };
        await Parallel.ForAsync(1, Starts + 1, options, async (seed, _) =>
        {
            var nodes = Sizes[seed % Sizes.Length];
            var took = await StartAsync(seed, nodes);
            output.WriteLine($"Seed {seed}: {nodes} nodes formed one cluster {took.TotalSeconds:0.0} s after the last was started.");
        });
    }

    private static async Task<TimeSpan> StartAsync(int seed, int nodes)
    {
        var random = new Random(seed);
        await using var cluster = NamespaceCluster.Prepare(nodes);
        cluster.Network.LosePackets(LostPercent);
        var order = Enumerable.Range(0, nodes).ToArray();
        random.Shuffle(order);
        var early = random.Next(1, nodes);
        foreach (var node in order[..early]) cluster.Begin(node);
        // The first group is already looking for its peers when the second one starts.
        await cluster[order[0]].WaitForLineAsync($"n{order[0]} started", RingLimit);
        foreach (var node in order[early..]) cluster.Begin(node);

        var watch = Stopwatch.StartNew();
        using var http = NamespaceCluster.NewClient(TimeSpan.FromSeconds(30));
        var ids = await Task.WhenAll(order.Select(node => ClusterIdAsync(cluster, http, node)));
        var took = watch.Elapsed;
        Assert.True(ids.Distinct().Count() == 1, $"Seed {seed}: {nodes} nodes formed several clusters: {string.Join(", ", ids)}.");
        cluster.Network.LosePackets(0);
        await cluster.UntilAllAreUpAsync(http, RecoveryLimit);
        await Eventually.HoldsAsync(
            RecoveryLimit,
            async () =>
            {
                using var put = await http.PutAsync(cluster.HttpOf(order[0], "/kv/first?w=all&value=x"), null);
                return put.StatusCode == HttpStatusCode.NoContent;
            },
            "all owners accept a write");
        return took;
    }

    /// <summary>The cluster that a node belongs to, once it has a ring.</summary>
    private static async Task<string> ClusterIdAsync(NamespaceCluster cluster, HttpClient http, int node)
    {
        var id = "";
        await Eventually.HoldsAsync(RingLimit, HasRingAsync, $"n{node} has a ring");
        return id;

        async Task<bool> HasRingAsync()
        {
            try
            {
                using var answer = await http.GetAsync(cluster.HttpOf(node, "/cluster/ring"));
                if (answer.StatusCode != HttpStatusCode.OK) return false;
                using var ring = JsonDocument.Parse(await answer.Content.ReadAsStringAsync());
                id = ring.RootElement.GetProperty("clusterId").GetString()!;
                return true;
            }
            catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
            {
                // The listener is not open yet, or too many packets were lost.
                return false;
            }
        }
    }
}
