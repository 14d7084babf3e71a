using System.Diagnostics.Metrics;
using System.Reflection;
using System.Text.RegularExpressions;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

[Collection(SharedCluster.Name)]
public sealed partial class MetricsTests(SharedCluster shared)
{
    [Fact]
    public async Task Scrape_should_parse_and_reflect_load()
    {
        var before = await ScrapeAllAsync();
        var context = (await shared.Http.PutAsync("/kv/metrics", "0")).Context;
        for (var i = 0; i < 200; i++) await shared.Http.PutAsync($"/kv/metrics-{i}", "value");
        for (var i = 0; i < 200; i++) await shared.Http.GetAsync($"/kv/metrics-{i}");
        await shared.Http.DeleteAsync("/kv/metrics-0");
        await shared.Http.GetAsync("/kv?limit=1");

        // Two writes with one context are concurrent, and a read finds both.
        foreach (var value in new[] { "a", "b" }) await shared.Http.PutAsync("/kv/metrics", value, ("X-AkkaKv-Context", context));
        await shared.Http.GetAsync("/kv/metrics");

        foreach (var kind in new[] { "get", "put", "delete", "scan" })
            await MovesAsync("akkakv_request_duration_seconds_count", before, ("kind", kind), ("outcome", "done"));
        await MovesAsync("akkakv_replica_duration_seconds_count", before, ("replica", "own"));
        await MovesAsync("akkakv_replica_duration_seconds_count", before, ("replica", "peer"));
        await MovesAsync("akkakv_siblings_found_count", before);
        await MovesAsync("akkakv_storage_log_sync_duration_seconds_count", before);
        await MovesAsync("akkakv_heartbeat_lateness_milliseconds_count", before);
        var scrape = await ScrapeAsync();
        Assert.Equal(1, scrape.Total("akkakv_lane_open_ratio", ("peer", "n2")) + scrape.Total("akkakv_lane_open", ("peer", "n2")));
        Assert.Equal(1, scrape.Total("akkakv_ring_failures_survivable"));
        Assert.Equal(2, scrape.Total("akkakv_liveness_members", ("verdict", "up")));

        // Stores of other tests have the same labels, so the values of these series may be theirs.
        Assert.Contains(scrape.Samples, sample => sample.Name == "akkakv_storage_log_written_bytes_total");
        Assert.Contains(scrape.Samples, sample => sample.Name == "akkakv_storage_memtable_size_bytes");
    }

    [Fact]
    public async Task Node_should_not_export_metrics_of_other_nodes_in_its_process()
    {
        // All three nodes run in this process, and each has a lane to the other two.
        var scrape = await ScrapeAsync();
        Assert.Equal(2, scrape.Samples.Count(sample => sample.Name.StartsWith("akkakv_lane_open", StringComparison.Ordinal)));
    }

    [Fact]
    public void Docs_should_list_exactly_the_existing_instruments()
    {
        var page = File.ReadAllText(ConfigFile.RepositoryFile("docs/reference/metrics.md"))
            + File.ReadAllText(ConfigFile.RepositoryFile("docs/reference/storage.md"));
        var documented = Row().Matches(page).Select(match => match.Groups[1].Value).ToHashSet(StringComparer.Ordinal);
        var there = new HashSet<string>(StringComparer.Ordinal);
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter.Name is NodeMeters.Name or "AkkaKv.Storage") lock (there) there.Add(instrument.Name);
        };
        listener.Start();

        // Most instruments are created on first use.
        using var node = new LoneNode();
        foreach (var property in typeof(NodeMeters).GetProperties(BindingFlags.Public | BindingFlags.Instance)) property.GetValue(node.Parts.Context.Meters);
        _ = new RedisMeters(node.Parts.Context.Meters.Meter, () => 0, () => 0, new ByteBudget(MemoryAccount.Standalone(0)), new ByteBudget(MemoryAccount.Standalone(0)));

        lock (there)
        {
            var bare = string.Join(", ", there.Except(documented).Order());
            Assert.True(bare.Length == 0, $"docs/reference/metrics.md has no line for {bare}");
            var invented = string.Join(", ", documented.Except(there).Order());
            Assert.True(invented.Length == 0, $"docs/reference/metrics.md lists metrics that do not exist: {invented}");
        }
    }

    [Fact]
    public void Request_should_be_measured_without_allocation()
    {
        using var meters = new NodeMeters("allocation");
        var requests = meters.Requests;
        var counted = 0;
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, self) =>
        {
            if (instrument.Name == "akkakv.request.duration" && instrument.Meter.Tags?.Any(tag => tag.Value is "allocation") == true) self.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<double>((_, _, _, _) => counted++);
        listener.Start();
        var load = new RecentLoad(TimeProvider.System).NewPart();
        var reply = new NotFound(ReadOnlyMemory<byte>.Empty);
        Measure(1_000);
        var before = GC.GetAllocatedBytesForCurrentThread();
        Measure(10_000);
        // Tolerate one-time runtime allocations, such as tiered compilation. A per-request allocation would occur 10,000 times.
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1_000);
        Assert.Equal(11_000, counted);

        void Measure(int times)
        {
            for (var i = 0; i < times; i++)
            {
                requests.Record(RequestKind.Get, reply, TimeSpan.FromMilliseconds(1));
                load.Add(isWrite: false, 0, TimeProvider.System.GetTimestamp());
            }
        }
    }

    /// <summary>Checks all nodes, because the key determines which one coordinates a request.</summary>
    private async Task MovesAsync(string name, PrometheusText[] before, params (string, string)[] labels) => await Eventually.HoldsAsync(
        async () => (await ScrapeAllAsync()).Sum(scrape => scrape.Total(name, labels)) > before.Sum(scrape => scrape.Total(name, labels)),
        $"{name} {string.Join(' ', labels)} moves");

    private Task<PrometheusText[]> ScrapeAllAsync() => Task.WhenAll(shared.Cluster.Nodes.Select(node => ScrapeAsync(node.Http)));

    private Task<PrometheusText> ScrapeAsync() => ScrapeAsync(shared.Http);

    private static async Task<PrometheusText> ScrapeAsync(KvHttp http)
    {
        var answer = await http.GetAsync("/metrics");
        Assert.StartsWith("text/plain", answer.Header("Content-Type"), StringComparison.Ordinal);
        return PrometheusText.Parse(answer.Text);
    }

    [GeneratedRegex(@"^\| `(akkakv\.[a-z_.]+)` \|", RegexOptions.Multiline)]
    private static partial Regex Row();
}
