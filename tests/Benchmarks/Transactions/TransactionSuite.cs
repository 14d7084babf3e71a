namespace AkkaKv.Benchmarks;

/// <summary>Compares transactions on two keys with etcd's, or checks that creating and deleting keys reaches a steady state.</summary>
internal static class TransactionSuite
{
    public const string Prefix = "txn/";

    private const string Table = "Transactions", AkkaKv = "AkkaKv", Additions = "AkkaKv additions", Etcd = "etcd";
    private const string Release = "AkkaKv release", ReleaseAdditions = "AkkaKv release additions";

    private static readonly ClusterWorkload _uncontended = new("uncontended", WriteShare: 1, W: 2, R: 2, Bank.Lanes);
    private static readonly ClusterWorkload _contended = _uncontended with { Name = $"{Bank.HotAccounts} hot keys" };

    public static Task<int> RunAsync(TransactionOptions options)
    {
        var report = new Report(new ReportHead([Table], SystemsOf(options), options.Rounds, options));
        var folder = SuiteRun.FolderIn(options.Directory);
        return SuiteRun.RunAsync(report, folder, options.JsonFile, async stop =>
        {
            await using var nodes = await StartNodesAsync(options, program: null, folder, stop);
            await using var driver = new AkkaKvDriver(nodes, clients: 1);
            await (options.ChurnMinutes > 0 ? ChurnAsync(report, options, nodes, driver, stop) : CompareAsync(report, options, nodes, driver, folder, stop));
        });
    }

    private static string[] SystemsOf(TransactionOptions options)
    {
        if (options.ChurnMinutes > 0) return [AkkaKv];
        return options.ReleaseProgram is null ? [AkkaKv, Additions, Etcd] : [AkkaKv, Additions, Release, ReleaseAdditions, Etcd];
    }

    private static async Task<AkkaKvServers> StartNodesAsync(TransactionOptions options, string? program, string folder, CancellationToken stop)
    {
        var settings = $"cluster.consistency.strong = [\"{Prefix}\"]\n{(options.ChurnMinutes > 0 ? SteadyState.Settings : "")}";
        var nodes = await AkkaKvServers.StartAsync(new NodeLaunch(program, settings), folder, stop);
        await nodes.WaitUntilHealthyAsync(stop);
        return nodes;
    }

    private static async Task CompareAsync(
        Report report, TransactionOptions options, AkkaKvServers nodes, AkkaKvDriver driver, string folder, CancellationToken stop)
    {
        await using var etcd = (EtcdServers)await EtcdServers.StartAsync(folder, stop);
        await using var etcdDriver = new EtcdDriver(etcd, IClusterDriver.Timeout);
        await using var release = options.ReleaseProgram is null ? null
            : await StartNodesAsync(options, options.ReleaseProgram, Path.Combine(folder, "release"), stop);
        await using var releaseDriver = release is null ? null : new AkkaKvDriver(release, clients: 1);
        List<(string Name, Bank Bank, ServerGroup Servers)> systems =
        [
            (AkkaKv, new AkkaKvBank(driver, readsInClient: true), nodes), (Additions, new AkkaKvBank(driver, readsInClient: false), nodes),
            (Etcd, new EtcdBank(etcdDriver), etcd),
        ];
        if (release is not null && releaseDriver is not null)
        {
            systems.Add((Release, new AkkaKvBank(releaseDriver, readsInClient: true), release));
            systems.Add((ReleaseAdditions, new AkkaKvBank(releaseDriver, readsInClient: false), release));
        }

        // Each AkkaKv cluster serves two kinds of transaction, which use different code.
        foreach (var (name, bank, servers) in systems)
        {
            var seconds = Math.Max(1, options.WarmUpSeconds / (name == Etcd ? 6 : 2));
            await new Load(bank, servers).RunClosedAsync(_uncontended, Bank.Lanes, Length(0, seconds), stop);
        }

        foreach (var workload in new[] { _uncontended, _contended })
        {
            for (var run = 0; run < options.Rounds * systems.Count; run++)
            {
                var (name, bank, servers) = systems[(run + (run / systems.Count)) % systems.Count];
                bank.IsContended = workload == _contended;
                var result = await new Load(bank, servers).RunClosedAsync(workload, Bank.Lanes, Length(1, options.Seconds), stop);
                await Console.Error.WriteLineAsync($"{name}, {workload.Name}: {Report.Text(result.Steady.DonePerSecond)} per second", stop);
                foreach (var figure in result.FiguresOf(workload, null)) report.Add(Table, name, figure);
                if (result.Failures is { } failures) report.AddFailure(Table, name, workload.Name, failures);
            }
        }

        foreach (var (name, bank, _) in systems)
        {
            if (await bank.TotalAsync() is not 0 and var total) report.AddFailure(Table, name, "total", $"the balances add up to {total}");
        }
    }

    private static async Task ChurnAsync(Report report, TransactionOptions options, AkkaKvServers nodes, AkkaKvDriver driver, CancellationToken stop)
    {
        var steady = new SteadyState(report, Table, AkkaKv, nodes, stop);
        var load = new Load(new Churn(driver), nodes);
        for (var minute = 1; minute <= options.ChurnMinutes; minute++)
        {
            var result = await load.RunPacedAsync(_uncontended, options.Rate, Length(0, 60), stop);
            await steady.RecordAsync(minute, result.Steady.Latencies.MillisecondsAt(0.5), result.Steady.Latencies.MillisecondsAt(0.99), result.Failures);
        }
    }

    private static LoadLength Length(int warmUpSeconds, int seconds) => new(TimeSpan.FromSeconds(warmUpSeconds), TimeSpan.FromSeconds(seconds), int.MaxValue);
}
