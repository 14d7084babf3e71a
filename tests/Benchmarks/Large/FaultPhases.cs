using System.Diagnostics;

namespace AkkaKv.Benchmarks;

/// <summary>The phases that kill a node under a paced load, and the comparison of all rows afterward.</summary>
internal sealed class FaultPhases(LargeCluster cluster, LargeOptions options, FigureLog log)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);
    private static readonly ClusterWorkload Mixed = ClusterWorkloads.Mixed(ClusterWorkloads.PlainConnections);

    /// <summary>Keeps a node down, and then waits until it has received all hints.</summary>
    public async Task OutageAsync()
    {
        var node = cluster.Servers.Nodes[^1];
        await cluster.SettleAsync();
        await MeasureAsync("before the outage", TimeSpan.FromSeconds(2 * options.Seconds));
        await cluster.Servers.KillAsync(node);
        await MeasureAsync("outage", options.LimitOf(LargePhase.Outage));
        log.Cost("outage: hints", (await MetricsExceptAsync(node)).GetValueOrDefault("akkakv_hints_count"), "hints");
        cluster.RecordResources("outage");
        await RecoverAsync("outage", node, options.LimitOf(LargePhase.Recover));
    }

    /// <summary>Kills a node during saturating writes, and starts it again at once with an empty page cache.</summary>
    public async Task CrashAsync()
    {
        var node = cluster.Servers.Nodes[^2];
        var writes = ClusterWorkloads.SyncedWrites(ClusterWorkloads.PlainConnections);
        var duration = TimeSpan.FromSeconds(options.Seconds);
        var load = cluster.Load.RunClosedAsync(writes, writes.Concurrency, new LoadLength(duration, duration, int.MaxValue), cluster.Stop);
        await cluster.PollAsync(() => Task.FromResult(false), 1.5 * duration);
        await cluster.Servers.KillAsync(node);
        await cluster.MeasureAsync("crash", load);

        PageCache.Evict(LargeCluster.Files(node, "*"));
        await RecoverAsync("crash", node, options.LimitOf(LargePhase.Crash));
    }

    /// <summary>Reads every row from all of its replicas.</summary>
    /// <remarks>A write whose coordinator crashed may have missed a replica without leaving a hint, so that is not an error.</remarks>
    public async Task CompareAsync()
    {
        var disagreements = cluster.Client.Disagreements;
        await cluster.VerifyAsync("compare", options.LimitOf(LargePhase.Compare), mustAgree: _ => false);
        log.Cost("compare: rows with an outdated replica", cluster.Client.Disagreements - disagreements, "rows");
        cluster.RecordResources("compare");
    }

    private async Task RecoverAsync(string phase, NodeSlot node, TimeSpan limit)
    {
        var clock = Stopwatch.StartNew();
        var readBytes = cluster.Processes.Sum(process => process.ReadBytes);
        cluster.Servers.Start(node);
        var recovered = WaitAsync();
        await MeasureAsync($"after the {phase}", limit, recovered);
        var isRecovered = await recovered;
        log.Cost($"{phase}: from the start until no hints remain", clock.Elapsed.TotalSeconds, "s", !isRecovered);
        log.Cost($"{phase}: disk reads meanwhile", (cluster.Processes.Sum(process => process.ReadBytes) - readBytes) / 1e6, "MB");

        async Task<bool> WaitAsync()
        {
            var isReady = await cluster.PollAsync(() => cluster.Api.IsReadyAsync(node), limit);
            log.Cost($"{phase}: from the start until ready", clock.Elapsed.TotalSeconds, "s", !isReady);
            return await cluster.PollAsync(() => HasAllHintsAsync(node), limit - clock.Elapsed, PollInterval);
        }
    }

    private async Task MeasureAsync(string name, TimeSpan duration, Task? until = null)
    {
        log.Progress(name);
        var length = new LoadLength(TimeSpan.Zero, duration, int.MaxValue) { Until = until };
        var window = await cluster.MeasureAsync(name, cluster.Load.RunPacedAsync(Mixed, options.FaultRequestsPerSecond, length, cluster.Stop));
        log.Cost($"{name}: p50", window.Latencies.MillisecondsAt(0.5), "ms");
        log.Cost($"{name}: p99.9", window.Latencies.MillisecondsAt(0.999), "ms");
    }

    /// <summary>The age covers range hints too, which the count of hints does not.</summary>
    private async Task<bool> HasAllHintsAsync(NodeSlot target) =>
        (await MetricsExceptAsync(target)).GetValueOrDefault("akkakv_hints_oldest_seconds") == 0;

    private Task<Dictionary<string, double>> MetricsExceptAsync(NodeSlot target) =>
        cluster.Api.MetricsAsync(cluster.Servers.Nodes.Where(node => node != target));
}
