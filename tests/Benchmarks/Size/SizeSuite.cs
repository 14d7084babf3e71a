namespace AkkaKv.Benchmarks;

/// <summary>Measures how the cost of a write grows with the cluster, while each node has the same load and amount of data.</summary>
internal static class SizeSuite
{
    private const int RowsPerNode = 10_000;
    private const int ValueBytes = 100;
    private const string GrowthTable = "growth";

    public static async Task<int> RunAsync(SizeOptions options)
    {
        List<(string Name, string? Program)> systems = [("AkkaKv", options.Program)];
        if (options.ReleaseProgram is { } release) systems.Add(("AkkaKv release", release));
        var report = new Report(new ReportHead(
            [.. options.Sizes.Select(SizeTable), GrowthTable], [.. systems.Select(system => system.Name)], options.Windows, options));
        report.AddNote("Figures are summed over the nodes. Socket writes are TCP data segments, and are omitted if 'ss' is not installed.");

        using var stop = new CancellationTokenSource();
        Console.CancelKeyPress += (_, press) =>
        {
            press.Cancel = true;
            stop.Cancel();
        };
        var baselines = new Dictionary<string, double>();
        foreach (var nodes in options.Sizes)
        {
            foreach (var (name, program) in systems)
            {
                await Console.Error.WriteLineAsync($"{name}, {nodes} nodes");
                var (figures, failures) = await MeasureAsync(nodes, program, options, stop.Token);
                if (failures is not null) report.AddFailure(SizeTable(nodes), name, "writes", failures);
                foreach (var figure in figures) report.Add(SizeTable(nodes), name, figure);
                var cpu = Report.Median(figures.Where(figure => figure.Work == WriteCosts.Cpu).Select(figure => figure.Value));
                if (baselines.TryAdd(name, cpu)) continue;
                var work = $"{WriteCosts.Cpu}, {nodes} / {options.Sizes[0]} nodes";
                report.Add(GrowthTable, name, new Figure(work, cpu / baselines[name], "times", MoreIsBetter: false));
            }
        }

        report.Print(Console.Out);
        if (options.JsonFile is { } file) report.WriteJson(file);
        return report.HasFailures ? 1 : 0;

        static string SizeTable(int nodes) => $"{nodes} nodes";
    }

    private static async Task<(IReadOnlyList<Figure> Figures, string? Failures)> MeasureAsync(
        int nodes, string? program, SizeOptions options, CancellationToken stop)
    {
        var folder = Directory.CreateDirectory(Path.Combine(options.Directory, $"akkakv-size-{Guid.NewGuid():N}"));
        try
        {
            var launch = new NodeLaunch(program, $"cluster.expect = {nodes}", options.FirstPort) { Nodes = nodes };
            await using var servers = await AkkaKvServers.StartAsync(launch, folder.FullName, stop);
            await servers.WaitUntilHealthyAsync(stop);
            await using var driver = new AkkaKvDriver(servers, clients: 1);
            var target = new DriverTarget(driver, new LoadRows(new RowSet(RowsPerNode * nodes, ValueBytes)));
            await target.FillAsync(stop);
            return await new WriteCosts(servers, target, options, stop).MeasureAsync();
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}
