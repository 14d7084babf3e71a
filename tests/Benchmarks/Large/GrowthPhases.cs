using System.Diagnostics;
using System.Text;

namespace AkkaKv.Benchmarks;

/// <summary>The phases that load the cluster and measure how its speed and resource usage depend on its size.</summary>
internal sealed class GrowthPhases(LargeCluster cluster, LargeOptions options, FigureLog log)
{
    private const int InFlight = ClusterWorkloads.PlainConnections;
    private const int WarmUpRows = 5_000;
    private const int Listings = 21;

    public static ClusterWorkload Reads { get; } = new("quorum reads", 0, 2, 2, InFlight);

    public static ClusterWorkload Overwrites { get; } = ClusterWorkloads.SyncedWrites(InFlight);

    public static void Record(FigureLog log, string name, LoadWindow window, long diskReadBytes)
    {
        log.Rate(name, window.DonePerSecond, "ops/s");
        log.Cost($"{name}: server CPU", window.Used.ServerCpuSeconds * 1e6 / window.Done, "us/op");
        log.Cost($"{name}: p99", window.Latencies.MillisecondsAt(0.99), "ms");
        log.Cost($"{name}: p99.9", window.Latencies.MillisecondsAt(0.999), "ms");
        log.Cost($"{name}: disk reads", diskReadBytes / 1e6, "MB");
    }

    /// <summary>Loads a few rows, and then reads and overwrites them until the JIT has optimized the request path.</summary>
    public async Task WarmUpAsync()
    {
        log.Progress("warming up");
        await InsertAsync(Math.Min(WarmUpRows, options.Sizes[0].Rows / 2));
        var length = new LoadLength(TimeSpan.Zero, TimeSpan.FromSeconds(options.WarmUpSeconds), int.MaxValue);
        await cluster.MeasureAsync("warm-up", cluster.Load.RunClosedAsync(ClusterWorkloads.WarmUp, 4 * InFlight, length, cluster.Stop));
    }

    /// <summary>Adds rows until the cluster has this many. The figures cover only the added rows and their compaction.</summary>
    public async Task LoadAsync(int rows)
    {
        log.Progress("loading");
        var (before, cpuSeconds) = (await cluster.CountersAsync(), cluster.Servers.CpuSeconds);
        var sweep = await InsertAsync(rows);
        log.Rate("load", sweep.PerSecond, "rows/s", sweep.IsPartial);
        log.Cost("load: server CPU", (cluster.Servers.CpuSeconds - cpuSeconds) * 1e6 / sweep.Done, "us/op", sweep.IsPartial);
        if (sweep.IsPartial)
            log.Note($"Only {cluster.Client.Count} rows were loaded within the time limit. All later figures are for that size.");

        var (seconds, isPartial) = await cluster.SettleAsync();
        log.Cost("load: time until compaction settles", seconds, "s", isPartial);
        (await cluster.CountersAsync() - before).Record(log, "load", ReplicatedBytes(sweep.Done), isPartial);
        log.Cost("load: table size per node", cluster.TableBytes / 1e6, "MB", isPartial);
        log.Cost("load: tables over live bytes", cluster.TableBytes / cluster.LiveBytes, "x", isPartial);
    }

    /// <summary>Measures reads with the tables in the OS page cache. At full size, first measures them without.</summary>
    public async Task ReadAsync()
    {
        await MeasureColdAsync("quorum reads", Reads);
        await MeasureWarmAsync("quorum reads", Reads);
    }

    /// <summary>Measures overwrites with the tables in the OS page cache. At full size, then measures them without.</summary>
    public async Task OverwriteAsync()
    {
        await MeasureWarmAsync("overwrites", Overwrites);
        await MeasureColdAsync("overwrites", Overwrites);
    }

    /// <summary>Lists prefixes of ten keys over HTTP. Earlier releases cannot list in key order.</summary>
    public async Task ListAsync()
    {
        await ListAsync("list 10 keys", isOrdered: false);
        if (!cluster.System.IsRelease)
            await ListAsync("list 10 keys in order", isOrdered: true);
    }

    /// <summary>Overwrites random rows as fast as possible, to measure write and space amplification.</summary>
    public async Task SteadyAsync()
    {
        log.Progress("steady overwrites");
        await cluster.SettleAsync();
        var (before, tablesBefore) = (await cluster.CountersAsync(), cluster.TableBytes);
        var (peakTables, peakFiles) = (0.0, 0);
        var length = new LoadLength(TimeSpan.Zero, options.LimitOf(LargePhase.Steady), int.MaxValue);
        var concurrency = Math.Min(options.Concurrency, cluster.Client.Count / 4);
        var window = await cluster.MeasureAsync("steady", cluster.Load.RunClosedAsync(Overwrites, concurrency, length, cluster.Stop), () =>
        {
            peakTables = Math.Max(peakTables, cluster.TableBytes);
            peakFiles = Math.Max(peakFiles, cluster.Processes.Max(process => process.OpenFiles));
        });
        log.Rate("steady: overwrites", window.DonePerSecond, "ops/s");
        log.Rate("steady: overwrites per row", (double)window.Done / cluster.Client.Count, "x");
        log.Cost("steady: peak tables over live bytes", peakTables / cluster.LiveBytes, "x");
        log.Cost("steady: peak open files", peakFiles, "files");

        var (seconds, isPartial) = await cluster.SettleAsync(includesDeferred: true);
        log.Cost("steady: time until compaction settles", seconds, "s", isPartial);
        log.Cost("steady: settled tables over live bytes", cluster.TableBytes / cluster.LiveBytes, "x", isPartial);
        log.Cost("steady: settled tables over tables before", cluster.TableBytes / tablesBefore, "x", isPartial);
        (await cluster.CountersAsync() - before).Record(log, "steady", ReplicatedBytes(window.Done), isPartial);
        cluster.RecordResources("steady");
    }

    /// <summary>Stops a node with SIGTERM and starts it again.</summary>
    public async Task RestartAsync()
    {
        var node = cluster.Servers.Nodes[^1];
        var clock = Stopwatch.StartNew();
        await cluster.Servers.StopAsync(node);
        log.Cost("restart: shutdown", clock.Elapsed.TotalSeconds, "s");

        clock.Restart();
        var process = cluster.Servers.Start(node);
        var limit = options.LimitOf(LargePhase.Restart);
        // A node prints its addresses once its stores are open.
        await process.WaitForLineAsync(node.HttpAddress.Authority, limit, cluster.Stop);
        log.Cost("restart: until the stores are open", clock.Elapsed.TotalSeconds, "s");
        var isReady = await cluster.PollAsync(() => cluster.Api.IsReadyAsync(node), limit - clock.Elapsed);
        log.Cost("restart: until ready", clock.Elapsed.TotalSeconds, "s", !isReady);
        log.Cost("restart: CPU until ready", process.CpuSeconds, "s", !isReady);
        log.Cost("restart: resident memory", process.MemoryBytes / 1e6, "MB", !isReady);
        log.Cost("restart: open files", process.OpenFiles, "files", !isReady);
    }

    /// <summary>Follows each listing's cursors to the end. Slow listings are repeated less often.</summary>
    private async Task ListAsync(string name, bool isOrdered)
    {
        var clock = Stopwatch.StartNew();
        var times = new List<double>();
        var requests = 0;
        while (times.Count < Listings && (times.Count == 0 || clock.Elapsed.TotalSeconds < options.Seconds / 2))
        {
            var keys = Enumerable.Range(times.Count * LargeRows.KeysPerPrefix, LargeRows.KeysPerPrefix)
                .Select(row => Encoding.ASCII.GetString(LargeRows.Key(row))).ToList();
            var node = cluster.Servers.Nodes[times.Count % cluster.Servers.Replicas];
            var query = $"prefix={keys[0][..^1]}&values=false{(isOrdered ? "&order=key" : "")}";
            var started = clock.Elapsed;
            var (found, cursor) = await cluster.Api.ListAsync(node, query);
            for (requests++; cursor is not null; requests++)
            {
                if (clock.Elapsed - started > options.LimitOf(LargePhase.List))
                {
                    log.Cost(name, (clock.Elapsed - started).TotalMilliseconds, "ms", isPartial: true);
                    return;
                }

                (var more, cursor) = await cluster.Api.ListAsync(node, $"{query}&cursor={Uri.EscapeDataString(cursor)}");
                found.AddRange(more);
            }

            times.Add((clock.Elapsed - started).TotalMilliseconds);
            if (!keys.SequenceEqual(isOrdered ? found : found.Order(StringComparer.Ordinal)))
                log.Failure("list", $"Listing {query} returned [{string.Join(", ", found)}] instead of its 10 keys.");
        }

        times.Sort();
        log.Cost(name, times[(times.Count - 1) / 2], "ms");
        log.Cost($"{name}: slowest", times[^1], "ms");
        log.Cost($"{name}: HTTP requests", (double)requests / times.Count, "requests");
    }

    private double ReplicatedBytes(long writes) => (double)writes * cluster.Rows.RowBytes * cluster.Servers.Replicas;

    private async Task<Sweep> InsertAsync(int rows)
    {
        var first = cluster.Client.Count;
        var limit = options.LimitOf(LargePhase.Load);
        var sweep = await cluster.SweepAsync(rows - first, limit, number => cluster.Client.InsertAsync(first + number));
        cluster.Client.Count += sweep.Done;
        return sweep;
    }

    private Task MeasureWarmAsync(string name, ClusterWorkload workload)
    {
        PageCache.Fill(cluster.Tables);
        return MeasureAsync(name, workload);
    }

    private Task MeasureColdAsync(string name, ClusterWorkload workload)
    {
        if (cluster.Client.Count < options.Rows)
            return Task.CompletedTask;
        PageCache.Evict(cluster.Tables);
        return MeasureAsync($"cold {name}", workload);
    }

    private async Task MeasureAsync(string name, ClusterWorkload workload)
    {
        var duration = TimeSpan.FromSeconds(options.Seconds);
        var readBefore = cluster.Processes.Sum(process => process.ReadBytes);
        var length = new LoadLength(duration / 5, duration, int.MaxValue);
        var blocksBefore = await CountBlockReadsAsync();
        var running = cluster.Load.RunClosedAsync(workload, InFlight, length, cluster.Stop);
        var window = await cluster.MeasureAsync(name, running);
        var requests = (await running).Start.Done + window.Done;
        Record(log, name, window, cluster.Processes.Sum(process => process.ReadBytes) - readBefore);
        log.Cost($"{name}: block reads by all nodes", (await CountBlockReadsAsync() - blocksBefore) / requests, "per op");
    }

    private async Task<double> CountBlockReadsAsync() =>
        (await cluster.Api.MetricsAsync(cluster.Servers.Nodes))["akkakv_storage_block_cache_misses_total"];
}
