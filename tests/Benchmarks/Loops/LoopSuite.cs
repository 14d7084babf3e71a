namespace AkkaKv.Benchmarks;

/// <summary>Measures how evenly a node spreads its work over its threads, and its throughput, by the number of event loops.</summary>
/// <remarks>
/// A node whose busiest thread has a share s of its CPU time can use at most 1/s cores. The share can be measured on any machine. The
/// throughput shows a gain only on one that has a core for every loop of all three nodes, and more for the clients.
/// </remarks>
internal static class LoopSuite
{
    private const int CpusPerLoop = 4;
    private const int Rows = 10_000;
    private const int ValueBytes = 100;
    private const int InFlight = 256;
    private const int Quorum = 2;

    /// <param name="Name">The label in the report.</param>
    /// <param name="RunAsync">Loads the cluster for a number of seconds, and returns its operations per second.</param>
    private sealed record Workload(string Name, Func<int, Task<double>> RunAsync)
    {
        /// <summary>Writes the keys that the workload uses. Workloads that share keys share this delegate.</summary>
        public required Func<Task> FillAsync { get; init; }
    }

    /// <summary>Where the results of one cluster go.</summary>
    private sealed record Column(Report Report, string Table, string System);

    public static Task<int> RunAsync(LoopOptions options)
    {
        List<(string Name, string? Program)> systems = [("AkkaKv", options.Program)];
        if (options.ReleaseProgram is { } release) systems.Add(("AkkaKv release", release));
        var report = new Report(new ReportHead(
            [.. options.LoopCounts.Select(TableOf)], [.. systems.Select(system => system.Name)], options.Rounds, options));
        report.AddNote("The busiest thread is that of the first node, which also has all Redis clients. Server CPU covers all nodes.");
        report.AddNote("Both figures exclude the JIT compiler's thread.");
        var folder = SuiteRun.FolderIn(options.Directory);
        return SuiteRun.RunAsync(report, folder, options.JsonFile, async stop =>
        {
            foreach (var loops in options.LoopCounts)
            {
                foreach (var (name, program) in systems)
                {
                    await Console.Error.WriteLineAsync($"{name}, {TableOf(loops)}", stop);
                    var launch = new NodeLaunch(program, $"loops = {loops}", options.FirstPort) { Processors = CpusPerLoop * loops };
                    await using var nodes = await RespSuite.StartNodesAsync(launch, Path.Combine(folder, $"{name} {loops}"), stop);
                    await MeasureAsync(nodes, options, new Column(report, TableOf(loops), name), stop);
                }
            }
        });
    }

    private static string TableOf(int loops) => loops == 1 ? "1 loop" : $"{loops} loops";

    private static async Task MeasureAsync(AkkaKvServers nodes, LoopOptions options, Column column, CancellationToken stop)
    {
        await using var driver = new AkkaKvDriver(nodes, options.Clients);
        var workloads = ClientWorkloads(nodes, driver, stop).Concat(RedisWorkloads(nodes.Nodes[0].RedisPort!.Value, stop))
            .Where(workload => workload.Name.Contains(options.Only, StringComparison.Ordinal)).ToList();
        HashSet<Func<Task>> filled = [];
        foreach (var workload in workloads)
        {
            try
            {
                if (filled.Add(workload.FillAsync)) await workload.FillAsync();
                await workload.RunAsync(options.WarmUpSeconds);
                for (var round = 0; round < options.Rounds; round++)
                {
                    foreach (var figure in await RunRoundAsync(nodes, workload, options.Seconds))
                        column.Report.Add(column.Table, column.System, figure);
                }
            }
            catch (InvalidOperationException e)
            {
                column.Report.AddFailure(column.Table, column.System, workload.Name, e.Message);
            }
        }
    }

    private static async Task<Figure[]> RunRoundAsync(AkkaKvServers nodes, Workload workload, int seconds)
    {
        var meter = new ThreadMeter(nodes);
        var rate = await workload.RunAsync(seconds);
        var (thread, share) = meter.BusiestOf(nodes.ProcessOf(nodes.Nodes[0]));
        var elapsed = meter.Elapsed();
        var cpuSeconds = elapsed.Total - elapsed.Jit;
        await Console.Error.WriteLineAsync($"  {workload.Name}: {Report.Text(rate)} ops/s; {thread} has {100 * share:0}%");
        return
        [
            new Figure($"{workload.Name}: busiest thread", 100 * share, "%", MoreIsBetter: false),
            new Figure(workload.Name, rate, "ops/s", MoreIsBetter: true),
            new Figure($"{workload.Name}: server CPU", 1e6 * cpuSeconds / (rate * seconds), "µs/op", MoreIsBetter: false),
        ];
    }

    private static Workload[] ClientWorkloads(AkkaKvServers nodes, AkkaKvDriver driver, CancellationToken stop)
    {
        var target = new DriverTarget(driver, new LoadRows(new RowSet(Rows, ValueBytes)));
        var load = new Load(target, nodes);
        var fill = () => target.FillAsync(stop);
        return [Of(".NET writes", writeShare: 1), Of(".NET reads", writeShare: 0)];

        Workload Of(string name, double writeShare) =>
            new(name, seconds => RunAsync(new ClusterWorkload(name, writeShare, Quorum, Quorum, InFlight), seconds)) { FillAsync = fill };

        async Task<double> RunAsync(ClusterWorkload workload, int seconds)
        {
            var length = new LoadLength(TimeSpan.Zero, TimeSpan.FromSeconds(seconds), int.MaxValue);
            var result = await load.RunClosedAsync(workload, InFlight, length, stop);
            if (result.Failures is { } failures) await Console.Error.WriteLineAsync($"  {workload.Name}: {failures}", stop);
            return result.Steady.DonePerSecond;
        }
    }

    private static Workload[] RedisWorkloads(int port, CancellationToken stop)
    {
        var fill = () => ValkeyBenchmark.RepeatAsync(port, Rows, ValkeyBenchmark.Set, stop, depth: 1);
        return
        [
            Of("Redis SET, 64 connections", ValkeyBenchmark.Set, connections: 64, depth: 1),
            Of("Redis GET, 64 connections", ValkeyBenchmark.Get, connections: 64, depth: 1),
            Of("Redis GET, 16 connections x 16", ValkeyBenchmark.Get, connections: 16, depth: 16),
            Of("Redis SET, 16 connections x 16", ValkeyBenchmark.Set, connections: 16, depth: 16),
        ];

        Workload Of(string name, string[] command, int connections, int depth) =>
            new(name, seconds => ValkeyBenchmark.RunAsync(port, connections, seconds, command, stop, depth, Rows)) { FillAsync = fill };
    }
}
