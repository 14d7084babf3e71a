namespace AkkaKv.Benchmarks;

/// <summary>Compares transactions on two keys with etcd's, or checks that creating and deleting keys reaches a steady state.</summary>
internal static class TransactionSuite
{
    public const string Prefix = "txn/";

    private const string Table = "Transactions", AkkaKv = "AkkaKv", Additions = "AkkaKv additions", Etcd = "etcd";

    private static readonly ClusterWorkload _uncontended = new("uncontended", WriteShare: 1, W: 2, R: 2, Bank.Lanes);
    private static readonly ClusterWorkload _contended = _uncontended with { Name = $"{Bank.HotAccounts} hot keys" };

    public static async Task<int> RunAsync(TransactionOptions options)
    {
        var report = new Report(new ReportHead([Table], options.ChurnMinutes > 0 ? [AkkaKv] : [AkkaKv, Additions, Etcd], options.Rounds, options));
        using var stop = new CancellationTokenSource();
        Console.CancelKeyPress += (_, press) =>
        {
            press.Cancel = true;
            stop.Cancel();
        };
        var folder = Directory.CreateDirectory(Path.Combine(options.Directory, $"akkakv-transactions-{Guid.NewGuid():N}"));
        try
        {
            // With the default delay, the first purge of a strong key would come after 70 minutes.
            var settings = $"cluster.consistency.strong = [\"{Prefix}\"]\n{(options.ChurnMinutes > 0 ? "reclaim.expiry-delay = 1s" : "")}";
            await using var nodes = await AkkaKvServers.StartAsync(new NodeLaunch(null, settings), folder.FullName, stop.Token);
            await nodes.WaitUntilHealthyAsync(stop.Token);
            await using var driver = new AkkaKvDriver(nodes, clients: 1);
            if (options.ChurnMinutes > 0) await ChurnAsync(report, options, nodes, driver, stop.Token);
            else await CompareAsync(report, options, nodes, driver, folder.FullName, stop.Token);
        }
        finally
        {
            folder.Delete(recursive: true);
        }

        report.Print(Console.Out);
        if (options.JsonFile is { } file) report.WriteJson(file);
        return report.HasFailures ? 1 : 0;
    }

    private static async Task CompareAsync(
        Report report, TransactionOptions options, AkkaKvServers nodes, AkkaKvDriver driver, string folder, CancellationToken stop)
    {
        await using var etcd = (EtcdServers)await EtcdServers.StartAsync(folder, stop);
        await using var etcdDriver = new EtcdDriver(etcd, IClusterDriver.Timeout);
        (string Name, Bank Bank, ServerGroup Servers)[] systems =
        [
            (AkkaKv, new AkkaKvBank(driver, readsInClient: true), nodes), (Additions, new AkkaKvBank(driver, readsInClient: false), nodes),
            (Etcd, new EtcdBank(etcdDriver), etcd),
        ];
        await new Load(systems[2].Bank, etcd).RunClosedAsync(_uncontended, Bank.Lanes, Length(0, options.WarmUpSeconds / 6), stop);
        await new Load(systems[0].Bank, nodes).RunClosedAsync(_uncontended, Bank.Lanes, Length(0, options.WarmUpSeconds), stop);
        foreach (var workload in new[] { _uncontended, _contended })
        {
            for (var run = 0; run < options.Rounds * systems.Length; run++)
            {
                var (name, bank, servers) = systems[(run + (run / systems.Length)) % systems.Length];
                bank.IsContended = workload == _contended;
                var result = await new Load(bank, servers).RunClosedAsync(workload, Bank.Lanes, Length(1, options.Seconds), stop);
                await Console.Error.WriteLineAsync($"{name}, {workload.Name}: {Report.Text(result.Steady.DonePerSecond)} per second");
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
        using var api = new NodeApi(stop);
        var load = new Load(new Churn(driver), nodes);
        for (var minute = 1; minute <= options.ChurnMinutes; minute++)
        {
            var result = await load.RunPacedAsync(_uncontended, options.Rate, Length(0, 60), stop);
            var (metrics, count) = (await api.MetricsAsync(nodes.Nodes), (double)nodes.Nodes.Count);
            Figure[] figures =
            [
                new("p50", result.Steady.Latencies.MillisecondsAt(0.5), "ms", MoreIsBetter: false),
                new("p99", result.Steady.Latencies.MillisecondsAt(0.99), "ms", MoreIsBetter: false),
                new("CPU", result.Steady.Used.ServerCpuSeconds / count, "s/node", MoreIsBetter: false),
                new("memory", result.MemoryBytes / count / 1e6, "MB/node", MoreIsBetter: false),
                new("tables", nodes.Nodes.Sum(node => LargeCluster.FileBytes(node, "*.sst")) / count / 1e6, "MB/node", MoreIsBetter: false),
                new("disk", nodes.Nodes.Sum(node => LargeCluster.FileBytes(node, "*")) / count / 1e6, "MB/node", MoreIsBetter: false),
                new("purged", metrics.GetValueOrDefault("akkakv_purge_removed_total"), "records", MoreIsBetter: true),
            ];
            await Console.Error.WriteLineAsync($"Minute {minute}: {string.Join(", ", figures.Select(one => $"{one.Work} {Report.Text(one.Value)} {one.Unit}"))}");
            foreach (var figure in figures) report.Add(Table, AkkaKv, figure with { Work = $"minute {minute}: {figure.Work}" });
            if (result.Failures is { } failures) report.AddFailure(Table, AkkaKv, $"minute {minute}", failures);
        }
    }

    private static LoadLength Length(int warmUpSeconds, int seconds) => new(TimeSpan.FromSeconds(warmUpSeconds), TimeSpan.FromSeconds(seconds), int.MaxValue);
}
