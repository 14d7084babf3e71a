using System.Diagnostics;

namespace AkkaKv.Benchmarks;

/// <summary>Measures what a write costs in one running cluster.</summary>
internal sealed class WriteCosts(AkkaKvServers servers, ILoadTarget rows, SizeOptions options, CancellationToken stop)
{
    /// <summary>The figure that clusters are compared by. It excludes JIT compilation, which ends once the nodes are warm.</summary>
    public const string Cpu = "CPU per write";

    private static readonly (string Metric, string Work)[] Counters =
    [
        ("akkakv_lane_messages_total", "messages between nodes"),
        ("akkakv_storage_log_syncs_total", "syncs"),
    ];

    private readonly CountingTarget _target = new(rows);
    private readonly List<Figure> _figures = [];

    private TimeSpan Window => TimeSpan.FromSeconds(options.Seconds);

    /// <summary>Returns the figures of all windows, and a summary of the failed writes if there were any.</summary>
    public async Task<(IReadOnlyList<Figure> Figures, string? Failures)> MeasureAsync()
    {
        var failures = await MeasureLoadedAsync();
        var single = await RunAsync(1, new LoadLength(Window / 4, Window, int.MaxValue));
        Add("one write in flight: p50", single.Steady.Latencies.MillisecondsAt(0.5), "ms");
        Add("one write in flight: p99", single.Steady.Latencies.MillisecondsAt(0.99), "ms");
        await MeasureIdleAsync();
        return (_figures, failures ?? single.Failures);
    }

    private async Task<string?> MeasureLoadedAsync()
    {
        var measured = new TaskCompletionSource();
        var length = new LoadLength(TimeSpan.Zero, TimeSpan.FromHours(1), int.MaxValue) { Until = measured.Task };
        var load = RunAsync(options.InFlightPerNode * servers.Nodes.Count, length);
        try
        {
            await PassAsync(TimeSpan.FromSeconds(options.WarmUpSecondsPerNode * servers.Nodes.Count));
            await MeasureWindowsAsync();
        }
        finally
        {
            measured.SetResult();
            await load;
        }

        return (await load).Failures;
    }

    /// <summary>Counters are read around all windows, so that the cost of a scrape stays out of them.</summary>
    private async Task MeasureWindowsAsync()
    {
        using var api = new NodeApi(stop);
        int[] processes = [.. servers.Running.Select(process => process.Id)];
        var (metricsBefore, atMetrics) = (await api.MetricsAsync(servers.Nodes), _target.Completed);
        var (socketsBefore, atSockets) = (await SocketCounters.ReadAsync(processes, stop), _target.Completed);
        for (var window = 0; window < options.Windows; window++) await MeasureWindowAsync();

        if (socketsBefore is not null && await SocketCounters.ReadAsync(processes, stop) is { } sockets)
            Add("socket writes", (double)sockets.Since(socketsBefore).Segments / (_target.Completed - atSockets), "per write");
        var metrics = await api.MetricsAsync(servers.Nodes);
        foreach (var (metric, work) in Counters.Where(counter => metrics.ContainsKey(counter.Metric)))
            Add(work, (metrics[metric] - metricsBefore.GetValueOrDefault(metric)) / (_target.Completed - atMetrics), "per write");
    }

    private async Task MeasureWindowAsync()
    {
        var (meter, before, elapsed) = (new ThreadMeter(servers), _target.Completed, Stopwatch.StartNew());
        await PassAsync(Window);
        var (writes, seconds) = (_target.Completed - before, elapsed.Elapsed.TotalSeconds);
        var (total, loops, logs, jit) = meter.Elapsed();
        _figures.Add(new Figure("writes", writes / seconds, "ops/s", MoreIsBetter: true));
        Add(Cpu, 1e6 * (total - jit) / writes, "us");
        Add("  event loops", 1e6 * loops / writes, "us");
        Add("  commit logs", 1e6 * logs / writes, "us");
        Add("  other threads", 1e6 * (total - jit - loops - logs) / writes, "us");
        Add("JIT per write, in addition", 1e6 * jit / writes, "us");
    }

    private async Task MeasureIdleAsync()
    {
        var (meter, elapsed) = (new ThreadMeter(servers), Stopwatch.StartNew());
        await PassAsync(Window);
        var (total, _, _, jit) = meter.Elapsed();
        var writesPerSecond = _figures.Where(figure => figure.MoreIsBetter).Average(figure => figure.Value);
        Add("CPU without load, per write", 1e6 * (total - jit) / elapsed.Elapsed.TotalSeconds / writesPerSecond, "us");
    }

    private Task<LoadResult> RunAsync(int inFlight, LoadLength length) =>
        new Load(_target, servers).RunClosedAsync(ClusterWorkloads.SyncedWrites(inFlight), inFlight, length, stop);

    private void Add(string work, double value, string unit) => _figures.Add(new Figure(work, value, unit, MoreIsBetter: false));

    private async Task PassAsync(TimeSpan time)
    {
        using var timer = new PeriodicTimer(time);
        await timer.WaitForNextTickAsync(stop);
    }
}
