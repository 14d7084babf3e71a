using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using AkkaKv.Protocol;
using Xunit.Abstractions;

namespace AkkaKv.Cluster.Tests;

/// <summary>
/// Writes at a fixed rate while one of three nodes is cut off from its peers and its clients. No write may fail. The longest write is
/// printed rather than asserted, because it depends on the machine.
/// </summary>
[Soak("network")]
public sealed class WriteStallTests(ITestOutputHelper output)
{
    private const int WarmUpWrites = 5_000;
    private const int WritesPerTick = 2;
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    [NetworkFact]
    public async Task Http_writes_at_the_majority_should_succeed_while_a_node_is_cut_off()
    {
        await using var cluster = await NamespaceCluster.StartAsync(3);
        using var http = NamespaceCluster.NewClient(TimeSpan.FromSeconds(30));
        await cluster.UntilAllAreUpAsync(http, Limit);
        await MeasureAsync(cluster, async number =>
        {
            using var response = await http.PutAsync(cluster.HttpOf(1 + number % 2, $"/kv/{KeyOf(number)}?value=x"), null);
            Assert.True(response.StatusCode == HttpStatusCode.NoContent, $"Write {number}: {await response.Content.ReadAsStringAsync()}");
        });
    }

    [NetworkFact]
    public async Task Client_writes_should_succeed_while_a_node_is_cut_off()
    {
        await using var cluster = await NamespaceCluster.StartAsync(3);
        using var http = NamespaceCluster.NewClient(TimeSpan.FromSeconds(30));
        await cluster.UntilAllAreUpAsync(http, Limit);
        await using var client = AkkaKvClient.Connect(cluster.Contacts, new AkkaKvClientOptions());
        await MeasureAsync(cluster, number => client.PutAsync(KeyOf(number), "x"));
    }

    private static string KeyOf(int number) => string.Create(CultureInfo.InvariantCulture, $"key-{number}");

    private async Task MeasureAsync(NamespaceCluster cluster, Func<int, Task> write)
    {
        await Parallel.ForAsync(0, WarmUpWrites, new ParallelOptions { MaxDegreeOfParallelism = 32 }, async (number, _) => await write(number));

        var (latencies, writes) = (new ConcurrentQueue<TimeSpan>(), new List<Task>());
        var cut = Task.Run(() =>
        {
            cluster.Network.Separate([0], [1, 2]);
            cluster.Network.CutFromTests(0);
        });
        using var timer = new PeriodicTimer(Tick);
        for (var tick = 0; tick < NetworkNamespaces.PartitionTime / Tick; tick++)
        {
            await timer.WaitForNextTickAsync();
            for (var i = 0; i < WritesPerTick; i++) writes.Add(TimeAsync(WarmUpWrites + writes.Count));
        }

        await Task.WhenAll([cut, .. writes]);
        output.WriteLine($"The longest of {latencies.Count:N0} writes took {latencies.Max().TotalMilliseconds:0} ms.");

        async Task TimeAsync(int number)
        {
            var began = Stopwatch.GetTimestamp();
            await write(number);
            latencies.Enqueue(Stopwatch.GetElapsedTime(began));
        }
    }
}
