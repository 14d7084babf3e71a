using System.Diagnostics;

namespace AkkaKv.Benchmarks;

/// <summary>Lets the autoscaler add a fourth node to three, and measures the join. Moved bytes are those of keys and values.</summary>
internal sealed class ScaleOut(LargeCluster cluster, ScaleProvider provider, ScaleOptions options, FigureLog log)
{
    private const double IdleCores = 0.3;

    private static readonly TimeSpan Window = TimeSpan.FromSeconds(5);

    private readonly ClusterWorkload _workload = new("load", options.WritePercent / 100.0, 2, 2, ClusterWorkloads.PlainConnections);
    private double _estimatedSeconds;

    private NodeSlot Admin => cluster.Servers.Nodes[0];

    /// <summary>Stops the load once the autoscaler has decided, so that the nodes' CPU time is that of the move.</summary>
    public async Task RunIdleAsync()
    {
        await UnderLoadAsync(AwaitDecisionAsync());
        await cluster.StartWaitingNodeAsync();
        await cluster.RequireAsync("become idle", async () => await ObserveAsync(Window / 2) < IdleCores);
        PageCache.Fill(cluster.Tables);
        var moves = await AdmitNodeAsync();
        var cpuBefore = cluster.Servers.CpuSeconds;
        var megabytes = await AwaitBalanceAsync(moves);
        log.Cost("CPU until balanced", 1e3 * (cluster.Servers.CpuSeconds - cpuBefore) / megabytes, "ms/MB");

        // Deferred work counts too: the previous owners compact their tables and sweep their key indexes.
        await ObserveAsync(options.Cleanup);
        log.Cost("CPU with cleanup", 1e3 * (cluster.Servers.CpuSeconds - cpuBefore) / megabytes, "ms/MB");
        log.Cost("CPU afterward", await ObserveAsync(Window), "cores");
    }

    public async Task RunLoadedAsync()
    {
        PageCache.Fill(cluster.Tables);
        var before = await LoadAsync(new LoadLength(options.WarmUp, 2 * Window, int.MaxValue));
        Record("before", before);
        var (clock, moves) = (Stopwatch.StartNew(), 0);
        await UnderLoadAsync(GrowAsync());
        log.Cost("time until the move starts", clock.Elapsed.TotalSeconds, "s");

        var during = await UnderLoadAsync(AwaitBalanceAsync(moves));
        Record("during", during);
        log.Rate("throughput kept", 100 * during.DonePerSecond / before.DonePerSecond, "%");
        Record("afterward", await LoadAsync(new LoadLength(options.Cleanup, Window, int.MaxValue)));

        async Task GrowAsync()
        {
            await AwaitDecisionAsync();
            await cluster.StartWaitingNodeAsync();
            moves = await AdmitNodeAsync();
        }
    }

    private Task AwaitDecisionAsync()
    {
        provider.Report(nodes: 3);
        return cluster.RequireAsync("request a node", () => Task.FromResult(provider.IsNodeRequested));
    }

    /// <summary>Previews the join for its estimate, and waits for the autoscaler to commit it. Returns the number of moves.</summary>
    private async Task<int> AdmitNodeAsync()
    {
        var plan = await cluster.Api.PostAsync(Admin, $"cluster/plan:join?node={cluster.Servers.Nodes[^1].Name}");
        await cluster.Api.PostAsync(Admin, "cluster/plan:clear");
        _estimatedSeconds = plan.GetProperty("seconds").GetDouble();
        provider.Report(nodes: 4);
        await cluster.RequireAsync("admit the new node", async () => (await cluster.RingAsync()).Members == 4);
        return plan.GetProperty("moves").GetInt32();
    }

    /// <summary>Returns the megabytes that have moved.</summary>
    private async Task<double> AwaitBalanceAsync(int moves)
    {
        log.Progress("moving");
        var (clock, readBefore) = (Stopwatch.StartNew(), cluster.Processes.Sum(process => process.ReadBytes));
        var isPartial = !await cluster.PollAsync(async () => (await cluster.RingAsync()).Moving == 0, options.Limit);
        var (seconds, ring) = (clock.Elapsed.TotalSeconds, await cluster.RingAsync());
        var megabytes = cluster.LiveBytes / 1e6 * (moves - ring.Moving) / ring.Partitions;
        log.Cost("time until balanced", seconds, "s", isPartial);
        log.Rate("move rate", megabytes / seconds, "MB/s", isPartial);
        log.Cost("time over the plan's estimate", seconds * moves / (moves - ring.Moving) / _estimatedSeconds, "x", isPartial);
        log.Cost("disk reads", (cluster.Processes.Sum(process => process.ReadBytes) - readBefore) / 1e6, "MB", isPartial);
        return megabytes;
    }

    /// <summary>Returns the cores that the nodes use during a period.</summary>
    private async Task<double> ObserveAsync(TimeSpan period)
    {
        var (clock, before) = (Stopwatch.StartNew(), cluster.Servers.CpuSeconds);
        await cluster.PollAsync(() => Task.FromResult(false), period);
        return (cluster.Servers.CpuSeconds - before) / clock.Elapsed.TotalSeconds;
    }

    private async Task<LoadWindow> UnderLoadAsync(Task step)
    {
        var window = await LoadAsync(new LoadLength(TimeSpan.Zero, options.Limit + ServerGroup.StartLimit, int.MaxValue) { Until = step });
        await step;
        return window;
    }

    private Task<LoadWindow> LoadAsync(LoadLength length) =>
        cluster.MeasureAsync("load", cluster.Load.RunClosedAsync(_workload, _workload.Concurrency, length, cluster.Stop));

    private void Record(string period, LoadWindow window)
    {
        log.Rate($"clients {period}", window.DonePerSecond, "ops/s");
        log.Cost($"clients {period}: p99", window.Latencies.MillisecondsAt(0.99), "ms");
    }
}
