namespace AkkaKv.Benchmarks;

/// <summary>One user offers five times the cluster's capacity, while another sends 5% of it through the same interface.</summary>
/// <remarks>
/// The capacity is measured on the first system, so that all systems get the same rates. The flood is paced, but the cluster can slow it
/// down once 8,192 of its requests are open.
/// </remarks>
internal static class FairnessSuite
{
    private const string Table = "One user floods";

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
                foreach (var name in options.Interfaces)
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
        await using var flood = await FairnessClient.ConnectAsync(name, ClusterAccess.Of(nodes), nodes);
        await flood.FillAsync(stop);
        await flood.SaturateAsync(options.WarmUpSeconds, stop);
        var alone = (await flood.SaturateAsync(options.Seconds, stop)).Steady.DonePerSecond;
        capacities.TryAdd(name, alone);
        List<Figure> figures = [new($"{name}: one user alone", alone, "ops/s", MoreIsBetter: true)];
        var plan = new QuietUser.Plan(name, ClusterAccess.Of(nodes, ClusterUsers.Admin), 0.05 * capacities[name], options.Seconds);
        await using var quiet = await QuietUser.StartAsync(plan, stop);
        var errors = 0L;
        for (var round = 1; round <= options.Rounds; round++)
        {
            var flooding = flood.OfferAsync(5 * capacities[name], options.Seconds, stop);
            var result = await quiet.RunRoundAsync(stop);
            var flooded = await flooding;
            // A paced load assigns a request to the window in which it was due, and the flood falls behind its schedule.
            var served = (flooded.Start.Done + flooded.Steady.Done) / ((flooded.Start.Used.At + flooded.Steady.Used.At) / 1e9);
            await Console.Error.WriteLineAsync($"  round {round}: {served:0} ops/s, p99 {result.P99Milliseconds:0} ms {result.Failures}");
            figures.Add(new($"{name}: flood served", served, "ops/s", MoreIsBetter: true));
            figures.Add(new($"{name}: quiet user's p50", result.P50Milliseconds, "ms", MoreIsBetter: false));
            figures.Add(new($"{name}: quiet user's p99", result.P99Milliseconds, "ms", MoreIsBetter: false));
            errors += result.Errors;
        }

        return [.. figures, new($"{name}: quiet user's errors in all rounds", errors, "requests", MoreIsBetter: false)];
    }
}
