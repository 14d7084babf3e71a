namespace AkkaKv.Benchmarks;

/// <summary>
/// Runs the cluster workloads. In each round, one product's servers are started, loaded, measured and stopped before the next product's
/// start, so idle servers never compete for CPU. The starting product rotates between rounds to spread background noise evenly. The clients
/// run in this process.
/// </summary>
internal sealed class ClusterSuite
{
    private readonly ClusterOptions _options;
    private readonly List<ClusterSystem> _systems;
    private readonly Report _report;
    private readonly string _root;

    /// <summary>This round's peak throughput, by system and request mix.</summary>
    private readonly Dictionary<(string System, (double, int, int, bool) Kind), double> _peaks = [];

    private ClusterSuite(ClusterOptions options)
    {
        _options = options;
        _systems = [.. options.Systems.Where(system => !system.Servers.MissingPrograms.Any())];
        _report = new Report(options.HeadFor(_systems));
        _root = SuiteRun.FolderIn(options.Directory);
        foreach (var servers in options.Systems.Select(system => system.Servers).Distinct())
        {
            if (string.Join(" and ", servers.MissingPrograms) is { Length: > 0 } missing)
                _report.AddNote($"Skipped {servers.Name}: {missing} not found on PATH.");
        }
    }

    public static async Task<int> RunAsync(ClusterOptions options)
    {
        var suite = new ClusterSuite(options);
        if (suite._systems.Count == 0)
        {
            await Console.Error.WriteLineAsync("None of the selected systems is installed.");
            return 1;
        }

        return await SuiteRun.RunAsync(suite._report, suite._root, options.JsonFile, suite.RunRoundsAsync);
    }

    private async Task RunRoundsAsync(CancellationToken stop)
    {
        var products = _systems.Select(system => system.Servers).Distinct().ToList();
        foreach (var rowSet in _options.RowSets)
        {
            var rows = new LoadRows(rowSet);
            for (var round = 0; round < _options.Rounds; round++)
            {
                _peaks.Clear();
                for (var turn = 0; turn < products.Count; turn++)
                    await RunProductAsync(products[(turn + round) % products.Count], rowSet, rows, round, stop);
            }
        }
    }

    private async Task RunProductAsync(ServerKind product, RowSet rowSet, LoadRows rows, int round, CancellationToken stop)
    {
        var where = $"{rowSet.Name}, round {round + 1} of {_options.Rounds}";
        var systems = _systems.Where(system => system.Servers == product).ToList();
        var drivers = new Dictionary<ClusterSystem, IClusterDriver>();
        var folder = Path.Combine(_root, product.Name);
        try
        {
            await Console.Error.WriteLineAsync($"{where}: starting {product.Name}");
            await using var servers = await product.StartAsync(folder, _options, stop);
            Load LoadOf(IClusterDriver driver) => new(new DriverTarget(driver, rows), servers);
            try
            {
                foreach (var system in systems)
                    drivers.Add(system, await system.ConnectAsync(servers, _options));
                await new DriverTarget(drivers[systems[0]], rows).FillAsync(stop);
                foreach (var driver in drivers.Values)
                    await LoadOf(driver).RunClosedAsync(ClusterWorkloads.WarmUp, ClusterWorkloads.PlainConnections, Length(), stop);

                foreach (var workload in _options.Workloads)
                {
                    for (var turn = 0; turn < systems.Count; turn++)
                    {
                        var system = systems[(turn + round) % systems.Count];
                        await Console.Error.WriteLineAsync($"{where}: {workload.Name}, {system.Name}");
                        await RunWorkloadAsync(workload, system, drivers[system], LoadOf(drivers[system]), rowSet.Name, stop);
                    }
                }

                if (await servers.DescribeAsync(stop) is { Length: > 0 } summary)
                    _report.AddNote($"{where}, {product.Name}: {summary}");
            }
            finally
            {
                foreach (var driver in drivers.Values)
                    await driver.DisposeAsync();
            }
        }
        catch (Exception failure) when (failure is not OperationCanceledException)
        {
            foreach (var system in systems)
                _report.AddFailure(rowSet.Name, system.Name, "remaining workloads", failure.Message);
        }

        if (Directory.Exists(folder))
            Directory.Delete(folder, recursive: true);
    }

    private async Task RunWorkloadAsync(
        ClusterWorkload workload, ClusterSystem system, IClusterDriver driver, Load load, string table, CancellationToken stop)
    {
        var concurrency = Math.Min(workload.Concurrency, driver.Connections ?? int.MaxValue);
        if (concurrency < workload.Concurrency && !workload.TakesFewer)
            return;

        double? pace = workload.IsAtHalfLoad ? await PeakAsync() / 2 : null;
        var result = pace is { } perSecond
            ? await load.RunPacedAsync(workload, perSecond, Length(), stop)
            : await load.RunClosedAsync(workload, concurrency, Length(), stop);
        if (pace is null)
            Remember(result);
        foreach (var figure in result.FiguresOf(workload, pace))
            _report.Add(table, system.Name, figure);
        if (result.Failures is { } failures)
            _report.AddFailure(table, system.Name, workload.Name, failures);

        async Task<double> PeakAsync()
        {
            // If only the fixed-rate workload was selected, measure the peak first.
            if (!_peaks.ContainsKey((system.Name, workload.Kind)))
                Remember(await load.RunClosedAsync(workload, concurrency, Length(), stop));
            return Math.Max(2, _peaks[(system.Name, workload.Kind)]);
        }

        void Remember(LoadResult found) => _peaks[(system.Name, workload.Kind)] =
            Math.Max(_peaks.GetValueOrDefault((system.Name, workload.Kind)), found.Steady.DonePerSecond);
    }

    private LoadLength Length() => new(
        TimeSpan.FromSeconds(_options.WarmUpSeconds), TimeSpan.FromSeconds(_options.Seconds), _options.OperationsLimit);
}
