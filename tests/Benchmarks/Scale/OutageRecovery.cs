using System.Diagnostics;

namespace AkkaKv.Benchmarks;

/// <summary>Kills a node under saturating writes, restarts it, and measures the clients until no node has hints.</summary>
internal sealed class OutageRecovery(LargeCluster cluster, ScaleOptions options, FigureLog log)
{
    private static readonly TimeSpan Downtime = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan BaselineTime = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);
    private static readonly ClusterWorkload Writes = new("writes", 1, 2, 2, ClusterWorkloads.PlainConnections);

    private NodeSlot Victim => cluster.Servers.Nodes[^1];

    public async Task RunAsync()
    {
        var before = await MeasureAsync("before", new LoadLength(options.WarmUp, BaselineTime, int.MaxValue));
        await cluster.Servers.KillAsync(Victim);
        await MeasureAsync("outage", new LoadLength(TimeSpan.Zero, Downtime, int.MaxValue));
        log.Cost("outage: hints", await CountHintsAsync(), "hints");

        var clock = Stopwatch.StartNew();
        cluster.Servers.Start(Victim);
        var caughtUp = cluster.PollAsync(async () => await CountHintsAsync() == 0, options.Limit, PollInterval);
        var during = await MeasureAsync("catching up", new LoadLength(TimeSpan.Zero, options.Limit, int.MaxValue) { Until = caughtUp });
        log.Cost("catching up: time from the restart", clock.Elapsed.TotalSeconds, "s", !await caughtUp);
        log.Rate("catching up: share of the earlier rate", 100 * during / before, "%");
    }

    private async Task<double> MeasureAsync(string phase, LoadLength length)
    {
        log.Progress(phase);
        var readBytes = cluster.Processes.Sum(process => process.ReadBytes);
        var load = await cluster.WatchAsync(cluster.Load.RunClosedAsync(Writes, Writes.Concurrency, length, cluster.Stop));
        if (load.Failures is { } failures)
            log.Note($"{phase}: {failures}");
        log.Rate($"{phase}: clients", load.Steady.DonePerSecond, "ops/s");
        log.Cost($"{phase}: disk reads", (cluster.Processes.Sum(process => process.ReadBytes) - readBytes) / 1e6, "MB");
        return load.Steady.DonePerSecond;
    }

    private async Task<double> CountHintsAsync() =>
        (await cluster.Api.MetricsAsync([.. cluster.Servers.Nodes.Where(node => node != Victim)])).GetValueOrDefault("akkakv_hints_count");
}
