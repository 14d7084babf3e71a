using System.Diagnostics;

namespace AkkaKv.Benchmarks;

/// <summary>
/// Measures a move without the fixed costs of new processes. A fourth node first joins with a small share, and the measured move then gives
/// it all other partitions. Moved bytes are those of keys and values.
/// </summary>
internal sealed class WarmMove(LargeCluster cluster, ScaleOptions options, FigureLog log)
{
    private const double IdleCores = 0.15;

    private static readonly TimeSpan Window = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly ClusterWorkload _workload = new("load", options.WritePercent / 100.0, 2, 2, ClusterWorkloads.PlainConnections);

    private NodeSlot Admin => cluster.Servers.Nodes[0];

    public async Task RunIdleAsync()
    {
        await JoinAsync();
        await cluster.RequireAsync("become idle", async () => await ObserveAsync(TimeSpan.FromSeconds(1)) < IdleCores);
        var plan = await PlanAsync();
        var cpuBefore = cluster.Servers.CpuSeconds;
        var megabytes = await MoveAsync(plan);
        log.Cost("CPU until balanced", 1e3 * (cluster.Servers.CpuSeconds - cpuBefore) / megabytes, "ms/MB");
        await ObserveAsync(options.Cleanup);
        log.Cost("CPU with cleanup", 1e3 * (cluster.Servers.CpuSeconds - cpuBefore) / megabytes, "ms/MB");
    }

    /// <summary>Sends requests at a quarter of the peak rate, and measures their latency from the time at which they were due.</summary>
    public async Task RunAtQuarterLoadAsync()
    {
        await JoinAsync();
        var peakLength = new LoadLength(options.WarmUp, Window, int.MaxValue);
        var saturating = cluster.Load.RunClosedAsync(_workload, _workload.Concurrency, peakLength, cluster.Stop);
        var peak = await cluster.MeasureAsync("peak", saturating);
        log.Rate("clients at their peak", peak.DonePerSecond, "ops/s");

        var rate = peak.DonePerSecond / 4;
        var before = await PaceAsync(rate, new LoadLength(Window, Window, int.MaxValue));
        var moving = PlanAndMoveAsync();
        var during = await PaceAsync(rate, new LoadLength(TimeSpan.Zero, options.Limit, int.MaxValue) { Until = moving });
        await moving;
        Record("before", before);
        Record("during", during);
        log.Cost("median over that before", during.Latencies.MillisecondsAt(0.5) / before.Latencies.MillisecondsAt(0.5), "x");

        async Task PlanAndMoveAsync() => await MoveAsync(await PlanAsync());
    }

    private async Task JoinAsync()
    {
        var founders = cluster.Servers.Nodes.ToList();
        var node = await cluster.StartWaitingNodeAsync();
        await cluster.Api.PostAsync(Admin, $"cluster/plan:join?node={node.Name}");
        foreach (var founder in founders)
            await cluster.Api.PostAsync(Admin, $"cluster/plan:weight?node={founder.Name}&weight=3");
        log.Progress("warming up");
        await cluster.Api.PostAsync(Admin, "cluster/commit");
        await cluster.RequireAsync("finish the first move", IsBalancedAsync, options.Limit);
        await cluster.SettleAsync();
        PageCache.Fill(cluster.Tables);
    }

    private async Task<(int Moves, double Seconds)> PlanAsync()
    {
        var plan = await cluster.Api.PostAsync(Admin, $"cluster/plan:weight?node={cluster.Servers.Nodes[^1].Name}&weight=100");
        return (plan.GetProperty("moves").GetInt32(), plan.GetProperty("seconds").GetDouble());
    }

    /// <summary>Commits the plan, and returns the megabytes that have moved.</summary>
    private async Task<double> MoveAsync((int Moves, double Seconds) plan)
    {
        log.Progress("moving");
        var clock = Stopwatch.StartNew();
        await cluster.Api.PostAsync(Admin, "cluster/commit");
        var isPartial = !await cluster.PollAsync(IsBalancedAsync, options.Limit, PollInterval);
        var seconds = clock.Elapsed.TotalSeconds;
        var ring = await cluster.RingAsync();
        var megabytes = cluster.LiveBytes / 1e6 * (plan.Moves - ring.Moving) / ring.Partitions;
        log.Rate("moved", megabytes, "MB", isPartial);
        log.Rate("move rate", megabytes / seconds, "MB/s", isPartial);
        log.Cost("time over the plan's estimate", seconds / plan.Seconds, "x", isPartial);
        return megabytes;
    }

    private async Task<bool> IsBalancedAsync() => await cluster.RingAsync() is { Members: 4, Moving: 0 };

    /// <summary>Returns the cores that the nodes use during a period.</summary>
    private async Task<double> ObserveAsync(TimeSpan period)
    {
        var clock = Stopwatch.StartNew();
        var before = cluster.Servers.CpuSeconds;
        await cluster.PollAsync(() => Task.FromResult(false), period);
        return (cluster.Servers.CpuSeconds - before) / clock.Elapsed.TotalSeconds;
    }

    private Task<LoadWindow> PaceAsync(double perSecond, LoadLength length) =>
        cluster.MeasureAsync("load", cluster.Load.RunPacedAsync(_workload, perSecond, length, cluster.Stop));

    private void Record(string period, LoadWindow window)
    {
        log.Cost($"clients {period}: median", window.Latencies.MillisecondsAt(0.5), "ms");
        log.Cost($"clients {period}: p99", window.Latencies.MillisecondsAt(0.99), "ms");
    }
}
