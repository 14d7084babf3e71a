namespace AkkaKv.Benchmarks;

/// <summary>One user offers five times the cluster's capacity, while another sends 5% of it through the same interface.</summary>
/// <remarks>
/// The capacity is measured on the first system, so that all systems get the same rates. The flood is paced, but the cluster can slow it
/// down once 8,192 of its requests are open.
/// </remarks>
internal static class FairnessSuite
{
    private const string Table = "One user floods";
    private const int CapacityInFlight = 512;
    private const int FloodConnections = 2_048;
    private const int QuietConnections = 256;

    private static readonly ClusterWorkload Mixed = new("mixed", 0.5, 2, 2, CapacityInFlight);
    private static readonly string[] Interfaces = ["lanes", "HTTP", "Redis"];

    public static Task<int> RunAsync(FairnessOptions options)
    {
        List<(string Name, string? Program)> systems = [("AkkaKv", options.Program)];
        if (options.ReleaseProgram is { } release) systems.Add(("AkkaKv release", release));
        var report = new Report(new ReportHead([Table], [.. systems.Select(system => system.Name)], options.Rounds, options));
        var folder = SuiteRun.FolderIn(Path.GetTempPath());
        var capacities = new Dictionary<string, double>();
        return SuiteRun.RunAsync(report, folder, options.JsonFile, async stop =>
        {
            foreach (var (system, program) in systems)
            {
                var launch = new NodeLaunch(program, "") { HasUsers = true, HasRedis = true };
                await using var nodes = await AkkaKvServers.StartAsync(launch, Path.Combine(folder, system), stop);
                foreach (var name in Interfaces.Where(name => name.Contains(options.Only, StringComparison.OrdinalIgnoreCase)))
                {
                    await Console.Error.WriteLineAsync($"{system}, {name}");
                    foreach (var figure in await MeasureAsync(nodes, name, options, capacities, stop)) report.Add(Table, system, figure);
                }
            }
        });
    }

    private static async Task<List<Figure>> MeasureAsync(
        AkkaKvServers nodes, string name, FairnessOptions options, Dictionary<string, double> capacities, CancellationToken stop)
    {
        var rows = new LoadRows(new RowSet(10_000, 100));
        await using var floodDriver = await ConnectAsync(nodes, name, ClusterUsers.Client, FloodConnections);
        await using var quietDriver = await ConnectAsync(nodes, name, ClusterUsers.Admin, QuietConnections);
        var floodTarget = new DriverTarget(floodDriver, rows);
        var flood = new Load(floodTarget, nodes);
        var quiet = new Load(new DriverTarget(quietDriver, rows), nodes);
        await floodTarget.FillAsync(stop);
        var length = new LoadLength(TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(options.Seconds), int.MaxValue);
        var alone = await flood.RunClosedAsync(Mixed, CapacityInFlight, length with { WarmUp = TimeSpan.FromSeconds(30) }, stop);
        capacities.TryAdd(name, alone.Steady.DonePerSecond);
        List<Figure> figures = [new($"{name}: one user alone", alone.Steady.DonePerSecond, "ops/s", MoreIsBetter: true)];
        // The quiet user logs in before the flood, because hashing its password takes much longer than a request.
        await quiet.RunClosedAsync(Mixed, 64, length with { WarmUp = TimeSpan.Zero, Duration = TimeSpan.FromSeconds(3) }, stop);
        // Round 0 warms up the code that runs only under overload.
        for (var round = 0; round <= options.Rounds; round++)
        {
            var flooding = flood.RunPacedAsync(Mixed, 5 * capacities[name], length, stop);
            var result = await quiet.RunPacedAsync(Mixed, 0.05 * capacities[name], length, stop);
            var flooded = await flooding;
            if (result.Failures is { } failures) await Console.Error.WriteLineAsync($"  quiet user: {failures}");
            // A paced load assigns a request to the window in which it was due, and the flood falls behind its schedule.
            var served = (flooded.Start.Done + flooded.Steady.Done) / ((flooded.Start.Used.At + flooded.Steady.Used.At) / 1e9);
            await Console.Error.WriteLineAsync($"  round {round}: {served:0} ops/s, p99 {result.Steady.Latencies.MillisecondsAt(0.99):0} ms");
            if (round == 0) continue;
            figures.Add(new($"{name}: flood served", served, "ops/s", MoreIsBetter: true));
            figures.Add(new($"{name}: quiet user's p50", result.Steady.Latencies.MillisecondsAt(0.5), "ms", MoreIsBetter: false));
            figures.Add(new($"{name}: quiet user's p99", result.Steady.Latencies.MillisecondsAt(0.99), "ms", MoreIsBetter: false));
            figures.Add(new($"{name}: quiet user's errors", result.Start.Failed + result.Steady.Failed, "requests", MoreIsBetter: false));
        }

        return figures;
    }

    private static async Task<IClusterDriver> ConnectAsync(AkkaKvServers nodes, string name, string user, int httpConnections) => name switch
    {
        "lanes" => new AkkaKvDriver(nodes, clients: 4, user),
        "HTTP" => await HttpDriver.ConnectAsync(nodes, httpConnections, user),
        _ => await MultiplexerDriver.ConnectAsync(nodes, user),
    };
}
