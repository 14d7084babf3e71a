using System.Globalization;
using System.Text;
using AkkaKv.Protocol;
using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

/// <summary>Holds the request path to its allocation budget, summed over three node processes with default settings.</summary>
/// <remarks>Runs alone, because nodes that are short of CPU hedge and resend writes, which allocates more.</remarks>
[Trait("Category", "Slow")]
[Collection(nameof(AllocationTests))]
[CollectionDefinition(nameof(AllocationTests), DisableParallelization = true)]
public sealed class AllocationTests(ITestOutputHelper output)
{
    private const int WriteBudgetBytes = 1_500;
    private const int ReadBudgetBytes = 700;
    private const int Keys = 5_000;
    private const int RequestsPerRound = 40_000;
    private const int RoundLimit = 12;
    private const int RoundsPerKeySet = 4;
    private const int InFlight = 1_024;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    private byte[][] _keys = [];

    [Fact]
    public async Task Requests_should_stay_within_their_allocation_budget()
    {
        await using var cluster = await ProcessCluster.StartAsync();
        await using var client = AkkaKvClient.Connect(cluster.Contacts, new AkkaKvClientOptions { Timeout = Limit });
        var value = new byte[100];

        await HoldAsync(cluster, "write", WriteBudgetBytes, key => SendAsync<Written>(client, new Put(key, value)));
        await HoldAsync(cluster, "read", ReadBudgetBytes, key => SendAsync<Found>(client, new Get(key)));
    }

    private static byte[][] KeysFrom(int first) =>
        [.. Enumerable.Range(first, Keys).Select(key => Encoding.ASCII.GetBytes(key.ToString("d16", CultureInfo.InvariantCulture)))];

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
    /// within the budget is proof. The cost of reading the counter is subtracted.
    /// </summary>
    private async Task HoldAsync(ProcessCluster cluster, string request, int budget, Func<byte[], Task> send)
    {
        List<long> rounds = [];
        var (counters, overhead) = (new long[3], long.MaxValue);
        while (rounds.Count < RoundLimit && !rounds.Exists(bytes => bytes <= budget))
        {
            // A pause causes hedged writes, and their keys then stay off the fast path until the next purge.
            if (request == "write" && rounds.Count % RoundsPerKeySet == 0) _keys = KeysFrom(rounds.Count * Keys);
            for (var reading = 0; reading < 3; reading++) overhead = Math.Min(overhead, await AllocatedSinceLastReadingAsync());
            await Task.WhenAll(Enumerable.Range(0, InFlight).Select(async first =>
            {
                for (var next = first; next < RequestsPerRound; next += InFlight) await send(_keys[next % Keys]);
            }));
            rounds.Add((await AllocatedSinceLastReadingAsync() - overhead) / RequestsPerRound);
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
