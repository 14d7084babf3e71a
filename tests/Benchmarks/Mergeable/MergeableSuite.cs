namespace AkkaKv.Benchmarks;

/// <summary>Compares changes to counters and sets with puts of their JSON, and a hot counter with a strong one.</summary>
internal static class MergeableSuite
{
    private const string Table = "Mergeable values", Mergeable = "mergeable", Baseline = "baseline";
    private const string StrongPrefix = "strong/";
    private const int Counters = 10_000;

    /// <summary>The total for all sets of a workload.</summary>
    private const int Members = 1_000_000;

    public static Task<int> RunAsync(MergeableOptions options)
    {
        var report = new Report(new ReportHead([Table], [Mergeable, Baseline], options.Rounds, options));
        report.AddNote("The baseline of the hot counter is a strong counter. The other baselines put the value's JSON into as many keys.");
        var folder = SuiteRun.FolderIn(options.Directory);
        return SuiteRun.RunAsync(report, folder, options.JsonFile, async stop =>
        {
            var launch = new NodeLaunch(null, $"cluster.consistency.strong = [\"{StrongPrefix}\"]");
            await using var nodes = await AkkaKvServers.StartAsync(launch, folder, stop);
            await nodes.WaitUntilHealthyAsync(stop);
            await using var driver = new AkkaKvDriver(nodes, clients: 1);
            var comparisons = ComparisonsOf(driver.ClientOf(0)).Where(one => one.Name.Contains(options.Only, StringComparison.Ordinal)).ToList();
            if (comparisons.Count == 0) throw new ArgumentException($"No workload's name contains '{options.Only}'.", nameof(options));

            var warmUp = new LoadLength(TimeSpan.Zero, TimeSpan.FromSeconds(options.WarmUpSeconds) / (2 * comparisons.Count), int.MaxValue);
            foreach (var comparison in comparisons)
            {
                foreach (var (system, target) in comparison.Sides) await RunLoadAsync(report, comparison, system, target, nodes, warmUp, stop);
            }

            foreach (var comparison in comparisons) await CompareAsync(report, comparison, nodes, options, stop);
        });
    }

    private static Comparison[] ComparisonsOf(IAkkaKvClient client)
    {
        return
        [
            new("counters", new CounterTarget(client, "counter", Counters), new PutTarget(client, "number", Counters, "10"u8.ToArray())),
            new("hot counter", new CounterTarget(client, "hot", 1), new CounterTarget(client, $"{StrongPrefix}hot", 1, isStrong: true)),
            Sets("sets of 100, mixed", 100, SetChanges.Alternating),
            Sets("sets of 100, additions", 100, SetChanges.Additions),
            Sets("sets of 100, removals", 100, SetChanges.Removals),
            Sets("sets of 1,000, mixed", 1_000, SetChanges.Alternating),
            Sets("sets of 10,000, mixed", 10_000, SetChanges.Alternating),
        ];

        Comparison Sets(string name, int size, SetChanges changes) => new(
            name,
            new SetTarget(client, $"set/{size}/{changes}", Members / size, size, changes),
            new PutTarget(client, $"array/{size}", Members / size, SetTarget.JsonOf(size)));
    }

    private static async Task CompareAsync(
        Report report, Comparison comparison, AkkaKvServers nodes, MergeableOptions options, CancellationToken stop)
    {
        var length = new LoadLength(TimeSpan.FromSeconds(0.5), TimeSpan.FromSeconds(options.Seconds), int.MaxValue);
        for (var run = 0; run < 2 * options.Rounds; run++)
        {
            // The sides take turns at going first.
            var (system, target) = comparison.Sides[(run + (run / 2)) % 2];
            var result = await RunLoadAsync(report, comparison, system, target, nodes, length, stop);
            await Console.Error.WriteLineAsync($"{comparison.Name}, {system}: {Report.Text(result.Steady.DonePerSecond)} per second", stop);
            foreach (var figure in result.FiguresOf(comparison.Workload, null)) report.Add(Table, system, figure);
        }

        foreach (var (system, target) in comparison.Sides)
        {
            var wrong = await target.CountWrongAsync();
            if (wrong > 0) report.AddFailure(Table, system, comparison.Name, $"{wrong} keys differ from the acknowledged changes");
        }
    }

    private static async Task<LoadResult> RunLoadAsync(
        Report report, Comparison comparison, string system, WriteTarget target, AkkaKvServers nodes, LoadLength length, CancellationToken stop)
    {
        await target.PrepareAsync();
        var result = await new Load(target, nodes).RunClosedAsync(comparison.Workload, WriteTarget.Lanes, length, stop);
        if (result.Failures is { } failures) report.AddFailure(Table, system, comparison.Name, failures);
        return result;
    }

    private sealed record Comparison(string Name, WriteTarget MergeableTarget, WriteTarget BaselineTarget)
    {
        public ClusterWorkload Workload => new(Name, WriteShare: 1, W: 2, R: 2, WriteTarget.Lanes);

        public (string System, WriteTarget Target)[] Sides => [(Mergeable, MergeableTarget), (Baseline, BaselineTarget)];
    }
}
