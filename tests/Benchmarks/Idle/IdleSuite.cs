using System.Diagnostics;

namespace AkkaKv.Benchmarks;

/// <summary>Measures the CPU time and network traffic of an idle node, and how they grow with the cluster.</summary>
internal static class IdleSuite
{
    private const string Heartbeats = "akkakv_heartbeat_sent";
    private const string VerdictChanges = "akkakv_liveness_changes";

    public static async Task<int> RunAsync(IdleOptions options)
    {
        List<(string Name, string Program)> systems = [("AkkaKv", Path.Combine(AppContext.BaseDirectory, "akkakv.dll"))];
        if (options.ReleaseProgram is { } release) systems.Add(("AkkaKv release", release));
        var report = new Report(new ReportHead(
            [.. options.Sizes.Select(SizeTable), .. options.Sizes.Skip(1).Select(GrowthTable)],
            [.. systems.Select(system => system.Name)],
            options.Rounds,
            new { options.Sizes, options.SettleSeconds, options.Seconds, options.Rounds }));
        report.AddNote("Figures are per node. Bytes and packets cover all TCP payload, and are omitted if 'ss' is not installed.");

        using var stop = new CancellationTokenSource();
        Console.CancelKeyPress += (_, press) =>
        {
            press.Cancel = true;
            stop.Cancel();
        };
        for (var round = 1; round <= options.Rounds; round++)
        {
            foreach (var (name, program) in systems)
            {
                List<Figure>? baseline = null;
                foreach (var nodes in options.Sizes)
                {
                    await Console.Error.WriteLineAsync($"Round {round}: {name}, {nodes} nodes");
                    var (figures, wasStable) = await MeasureAsync(nodes, program, options, stop.Token);
                    if (!wasStable) report.AddFailure(SizeTable(nodes), name, "idle", "members were suspected; the machine may be overloaded");
                    foreach (var figure in figures) report.Add(SizeTable(nodes), name, figure);
                    foreach (var (figure, first) in figures.Zip(baseline ?? []))
                        report.Add(GrowthTable(nodes), name, figure with { Value = figure.Value / first.Value, Unit = "times" });
                    baseline ??= figures;
                }
            }
        }

        report.Print(Console.Out);
        if (options.JsonFile is { } file) report.WriteJson(file);
        return report.HasFailures ? 1 : 0;

        static string SizeTable(int nodes) => $"{nodes} idle nodes";
        string GrowthTable(int nodes) => $"{nodes} nodes / {options.Sizes[0]} nodes";
    }

    private static async Task<(List<Figure> Figures, bool WasStable)> MeasureAsync(
        int nodes, string program, IdleOptions options, CancellationToken stop)
    {
        var folder = Directory.CreateDirectory(Path.Combine(options.Directory, $"akkakv-idle-{Guid.NewGuid():N}"));
        try
        {
            await using var cluster = await IdleCluster.StartAsync(nodes, folder.FullName, program, stop);
            await PassAsync(options.SettleSeconds, stop);

            var changesBefore = await cluster.CounterAsync(VerdictChanges, stop);
            var heartbeatsBefore = await cluster.CounterAsync(Heartbeats, stop);
            var sinceScrape = Stopwatch.StartNew();
            var socketsBefore = await SocketCounters.ReadAsync(cluster.ProcessIds, stop);
            var (cpuBefore, elapsed) = (cluster.CpuSeconds, Stopwatch.StartNew());
            await PassAsync(options.Seconds, stop);
            cluster.CheckAlive();
            var (cpu, nodeSeconds) = (cluster.CpuSeconds - cpuBefore, nodes * elapsed.Elapsed.TotalSeconds);
            var sockets = await SocketCounters.ReadAsync(cluster.ProcessIds, stop);
            var heartbeats = await cluster.CounterAsync(Heartbeats, stop) - heartbeatsBefore;

            List<Figure> figures = [new("CPU", 100 * cpu / nodeSeconds, "% of a core", MoreIsBetter: false)];
            if (socketsBefore is not null && sockets?.Since(socketsBefore) is var (bytes, segments))
            {
                figures.Add(new("bytes sent", bytes / nodeSeconds, "B/s", MoreIsBetter: false));
                figures.Add(new("packets sent", segments / nodeSeconds, "1/s", MoreIsBetter: false));
            }

            if (heartbeats is { } sent)
                figures.Add(new("heartbeats sent", sent / nodes / sinceScrape.Elapsed.TotalSeconds, "1/s", MoreIsBetter: false));
            return (figures, await cluster.CounterAsync(VerdictChanges, stop) == changesBefore && await cluster.AreAllUpAsync(stop));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static async Task PassAsync(int seconds, CancellationToken stop)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(seconds));
        await timer.WaitForNextTickAsync(stop);
    }
}
