using System.Diagnostics;
using System.Globalization;
using System.Text;
using AkkaKv.Protocol;
using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

/// <summary>Holds the request path to its allocation budget, summed over three node processes.</summary>
/// <remarks>
/// The budget is for requests that are sent once. A resent write keeps its key off the fast path, so the client and the nodes have timeouts
/// that a busy machine does not reach, and so has the slow log. All other settings are the defaults.
/// </remarks>
[Soak("processes")]
[Collection(nameof(AllocationTests))]
[CollectionDefinition(nameof(AllocationTests), DisableParallelization = true)]
public sealed class AllocationTests(ITestOutputHelper output)
{
    private const int WriteBudgetBytes = 1_675;
    private const int ReadBudgetBytes = 725;
    private const int Keys = 5_000;
    private const int RequestsPerRound = 40_000;
    private const int RoundLimit = 12;
    private const int InFlight = 1_024;

    /// <summary>What three idle nodes allocate for heartbeats and gossip. A slow machine spreads more of it over the same requests.</summary>
    private const int IdleBytesPerSecond = 450_000;

    private const string LongTimeouts = """
        akkakv.request { timeout = 60s, hedge-after = 60s, failover-after = 60s }
        akkakv { limits.queue-time = 60s, lanes.silence-limit = 60s, liveness.suspect-after = 60s }
        akkakv.metrics.slow-request = 60s
        """;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    private readonly byte[][] _keys =
        [.. Enumerable.Range(0, Keys).Select(key => Encoding.ASCII.GetBytes(key.ToString("d16", CultureInfo.InvariantCulture)))];

    [Fact]
    public async Task Requests_should_stay_within_their_allocation_budget()
    {
        await using var cluster = await ProcessCluster.StartAsync(LongTimeouts);
        var options = new AkkaKvClientOptions { Timeout = Limit, AnswerLimit = Limit, SilenceLimit = Limit };
        await using var client = AkkaKvClient.Connect(cluster.Contacts, options);
        var value = new byte[100];

        await HoldAsync(cluster, "write", WriteBudgetBytes, key => SendAsync<Written>(client, new Put(key, value)));
        await HoldAsync(cluster, "read", ReadBudgetBytes, key => SendAsync<Found>(client, new Get(key)));
    }

    /// <summary>Nodes on a slow machine may reject some requests, whose bytes then count toward the others.</summary>
    private static async Task SendAsync<TReply>(AkkaKvClient client, ClientRequest request)
    {
        ClientReply reply;
        do reply = await client.SendAsync(request);
        while (reply is Overloaded);
        Assert.IsType<TReply>(reply);
    }

    /// <summary>Reads each node's counter once it has passed its earlier value, because nodes cache their metrics briefly.</summary>
    private static async Task<long[]> AllocatedBytesAsync(ProcessCluster cluster, long[] earlier)
    {
        const string Metric = "dotnet_gc_heap_total_allocated_bytes_total";
        using var http = new HttpClient();
        var counters = new long[earlier.Length];
        foreach (var node in Enumerable.Range(0, counters.Length))
        {
            await Eventually.HoldsAsync(Limit, async () =>
            {
                var lines = (await http.GetStringAsync(cluster.HttpOf(node, "/metrics"))).Split('\n');
                var line = lines.Single(line => line.StartsWith(Metric, StringComparison.Ordinal));
                return (counters[node] = (long)double.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture)) > earlier[node];
            }, "the allocation counter has advanced");
        }

        return counters;
    }

    /// <summary>
    /// The counter includes everything else that the nodes do, such as starting up and filling their pools. That only adds bytes, so one round
    /// within the budget is proof. The costs of reading the counter and of an idle cluster are subtracted.
    /// </summary>
    private async Task HoldAsync(ProcessCluster cluster, string request, int budget, Func<byte[], Task> send)
    {
        List<long> rounds = [];
        var (counters, overhead) = (new long[3], long.MaxValue);
        while (rounds.Count < RoundLimit && !rounds.Exists(bytes => bytes <= budget))
        {
            for (var reading = 0; reading < 3; reading++) overhead = Math.Min(overhead, await AllocatedSinceLastReadingAsync());
            var clock = Stopwatch.StartNew();
            await Task.WhenAll(Enumerable.Range(0, InFlight).Select(async first =>
            {
                for (var next = first; next < RequestsPerRound; next += InFlight) await send(_keys[next % Keys]);
            }));
            var idleBytes = (long)(clock.Elapsed.TotalSeconds * IdleBytesPerSecond);
            rounds.Add((await AllocatedSinceLastReadingAsync() - overhead - idleBytes) / RequestsPerRound);
        }

        output.WriteLine($"Bytes per {request}: {string.Join(", ", rounds)}; per reading: {overhead}");
        Assert.True(rounds[^1] <= budget, $"A {request} allocated {string.Join(", ", rounds)} bytes; the budget is {budget}.");

        async Task<long> AllocatedSinceLastReadingAsync()
        {
            var before = counters.Sum();
            counters = await AllocatedBytesAsync(cluster, counters);
            return counters.Sum() - before;
        }
    }
}
