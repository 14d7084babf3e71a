namespace AkkaKv.Benchmarks;

/// <summary>Reports the latency and the first node's resources once a minute, to show whether they level off.</summary>
internal sealed class SteadyState(Report report, string table, string system, AkkaKvServers nodes, CancellationToken stop)
{
    /// <summary>By default, the first purge of a strong key comes after 70 minutes, and a large machine's caches take hours to fill.</summary>
    public const string Settings = "reclaim.expiry-delay = 1s, memory = 512MiB";

    private const long BudgetBytes = 512L << 20;

    private double _cpuSeconds;

    public async Task RecordAsync(int minute, double p50, double p99, string? failures)
    {
        using var api = new NodeApi(stop);
        var (node, process) = (nodes.Nodes[0], nodes.ProcessOf(nodes.Nodes[0]));
        (var cpuBefore, _cpuSeconds) = (_cpuSeconds, process.CpuSeconds);
        var metrics = await api.MetricsAsync([node]);
        Figure[] figures =
        [
            new("p50", p50, "ms", MoreIsBetter: false),
            new("p99", p99, "ms", MoreIsBetter: false),
            new("CPU", _cpuSeconds - cpuBefore, "s", MoreIsBetter: false),
            new("memory", process.MemoryBytes / 1e6, "MB", MoreIsBetter: false),
            new("peak memory", process.PeakMemoryBytes / 1e6, "MB", MoreIsBetter: false),
            new("block cache", metrics["akkakv_memory_cache_used_bytes"] / 1e6, "MB", MoreIsBetter: false),
            new("heap", metrics.GetValueOrDefault("dotnet_gc_last_collection_memory_committed_size_bytes") / 1e6, "MB", MoreIsBetter: false),
            new("tables", LargeCluster.FileBytes(node, "*.sst") / 1e6, "MB", MoreIsBetter: false),
            new("disk", LargeCluster.FileBytes(node, "*") / 1e6, "MB", MoreIsBetter: false),
            new("purged", metrics.GetValueOrDefault("akkakv_purge_removed_total"), "records", MoreIsBetter: true),
        ];
        await Console.Error.WriteLineAsync($"Minute {minute}: {string.Join(", ", figures.Select(one => $"{one.Work} {Report.Text(one.Value)} {one.Unit}"))}");
        foreach (var figure in figures) report.Add(table, system, figure with { Work = $"minute {minute}: {figure.Work}" });
        if (process.PeakMemoryBytes >= BudgetBytes) report.AddFailure(table, system, $"minute {minute}: peak", "the node exceeded its budget");
        if (failures is not null) report.AddFailure(table, system, $"minute {minute}", failures);
    }
}
