using System.Collections.Concurrent;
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
        var published = new ConcurrentDictionary<string, Instrument>();
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter.Name is NodeMeters.Name or "AkkaKv.Storage") published[instrument.Name] = instrument;
        };
        listener.Start();

        // Most instruments are created on first use.
        using var node = new LoneNode();
        foreach (var property in typeof(NodeMeters).GetProperties(BindingFlags.Public | BindingFlags.Instance)) property.GetValue(node.Parts.Context.Meters);
        _ = new RedisMeters(node.Parts.Context.Meters.Meter, () => 0, () => 0, new ByteBudget(MemoryAccount.Standalone(0)), new ByteBudget(MemoryAccount.Standalone(0)));

        // OTLP receivers append _ratio to the name of a gauge with this unit, so the alerts would not find it.
        Assert.DoesNotContain(published.Values, instrument => instrument.Unit == "1");

        // Each section of the page names the second parts of its instruments' names.
        ReferencePage.AssertCurrent("metrics.md", groups => ReferencePage.Table(
            ["Instrument", "Unit", "Type", "Meaning"],
            published.Values.Where(instrument => instrument.Meter.Name == NodeMeters.Name && groups.Contains(instrument.Name.Split('.')[1]))
                .OrderBy(instrument => instrument.Name, StringComparer.Ordinal)
                .Select(instrument => new[] { $"`{instrument.Name}`", $"`{instrument.Unit}`", TypeOf(instrument), instrument.Description! })));

        var pages = File.ReadAllText(ConfigFile.RepositoryFile("docs/reference/metrics.md"))
            + File.ReadAllText(ConfigFile.RepositoryFile("docs/reference/storage.md"));
        var documented = Row().Matches(pages).Select(match => match.Groups[1].Value).ToList();
        var missing = string.Join(", ", published.Keys.Except(documented).Order());
        Assert.True(missing.Length == 0, $"No section of docs/reference/metrics.md or storage.md lists {missing}.");
        Assert.Empty(documented.Except(published.Keys));

        static string TypeOf(Instrument instrument) => instrument.GetType().Name switch
        {
            "Counter`1" or "ObservableCounter`1" => "counter",
            "Histogram`1" => "histogram",
            _ => "gauge",
        };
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
