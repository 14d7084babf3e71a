using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text;
using AkkaKv.Protocol;
using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

/// <summary>
/// Prints the latency in each of two data centers, with and without the delay between them (docs/benchmarks.md#data-centers). It asserts
/// only that local replicas answer.
/// </summary>
[Soak("data-centers")]
public sealed class WanLatencyTests(ITestOutputHelper output)
{
    private const int Rounds = 3;
    private const int PutsPerRound = 500;
    private const int PutsPerSecond = 100;
    private const int WarmUpPuts = 4_000;

    private static readonly string Value = new('x', 1_000);

    private readonly ConcurrentQueue<Sample> _samples = new();
    private int _keys;

    [WanFact]
    public async Task Default_puts_and_gets_should_wait_only_for_local_replicas()
    {
        await using var cluster = new WanCluster(output, "east west east west east west");
        await cluster.FoundAsync();
        await using var east = cluster.Connect("east");
        await using var west = cluster.Connect("west");
        (string DataCenter, IAkkaKvClient Client)[] clients = [("east", east), ("west", west)];
        foreach (var (dataCenter, client) in clients)
        {
            await Parallel.ForAsync(
                0, WarmUpPuts, new ParallelOptions { MaxDegreeOfParallelism = 4 },
                async (_, _) => await PutAndGetAsync(cluster, client, dataCenter, isDelayed: true));
        }

        cluster.Log("the nodes are warm");
        _samples.Clear();
        for (var round = 0; round < Rounds; round++)
        {
            foreach (var (dataCenter, client) in clients)
            {
                cluster.Wan.MoveTestsTo(dataCenter);
                await RunRoundAsync(cluster, client, dataCenter, isDelayed: round % 2 == 0);
                await RunRoundAsync(cluster, client, dataCenter, isDelayed: round % 2 != 0);
            }
        }

        cluster.Log($"milliseconds\n{Table()}");
    }

    private async Task RunRoundAsync(WanCluster cluster, IAkkaKvClient client, string dataCenter, bool isDelayed)
    {
        cluster.Wan.SetRoundTrip(isDelayed ? WideAreaNetwork.DefaultRoundTrip : TimeSpan.Zero);
        using var pace = new PeriodicTimer(TimeSpan.FromSeconds(1.0 / PutsPerSecond));
        var requests = new List<Task>();
        while (requests.Count < PutsPerRound && await pace.WaitForNextTickAsync())
            requests.Add(PutAndGetAsync(cluster, client, dataCenter, isDelayed));
        await Task.WhenAll(requests);
    }

    private async Task PutAndGetAsync(WanCluster cluster, IAkkaKvClient client, string dataCenter, bool isDelayed)
    {
        var key = $"key-{Interlocked.Increment(ref _keys)}";
        var written = await TimeAsync<Written>(new Put(key, Value) { WantsReplicas = true });
        var found = await TimeAsync<Found>(new Get(key) { WantsReplicas = true });
        var local = cluster.NamesIn(dataCenter);
        Assert.True(written.Replicas.Intersect(local).Count() >= 2, $"{key} was acknowledged by {string.Join(", ", written.Replicas)}.");
        Assert.Empty(found.Replicas.Except(local));

        async Task<T> TimeAsync<T>(ClientRequest request)
        {
            var started = Stopwatch.GetTimestamp();
            // The test framework's synchronization context would add its own queue to the latency.
            var reply = await client.SendAsync(request).ConfigureAwait(false);
            _samples.Enqueue(new Sample($"{request.GetType().Name} in {dataCenter}", isDelayed, Stopwatch.GetElapsedTime(started)));
            return Assert.IsType<T>(reply);
        }
    }

    private string Table()
    {
        var table = new StringBuilder("| Request | Percentile | No delay | 80 ms | Ratio |\n");
        foreach (var samples in _samples.GroupBy(sample => sample.Request).OrderBy(group => group.Key, StringComparer.Ordinal))
        {
            foreach (var percentile in (int[])[50, 99])
            {
                var plain = MillisecondsAt(percentile, samples.Where(sample => !sample.IsDelayed));
                var delayed = MillisecondsAt(percentile, samples.Where(sample => sample.IsDelayed));
                table.AppendLine(
                    CultureInfo.InvariantCulture,
                    $"| {samples.Key} | {percentile} | {plain:0.00} | {delayed:0.00} | {delayed / plain:0.00} |");
            }
        }

        return table.ToString();
    }

    private static double MillisecondsAt(int percentile, IEnumerable<Sample> samples)
    {
        var sorted = samples.Select(sample => sample.Latency).Order().ToList();
        return sorted[sorted.Count * percentile / 100].TotalMilliseconds;
    }

    private sealed record Sample(string Request, bool IsDelayed, TimeSpan Latency);
}
