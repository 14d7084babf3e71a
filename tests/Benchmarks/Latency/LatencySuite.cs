namespace AkkaKv.Benchmarks;

/// <summary>Measures the latency that a client sees at a fixed rate, without a fault and while nodes pause, hang or restart.</summary>
internal sealed class LatencySuite
{
    private const string Etcd = "etcd";

    /// <summary>These show whether the calm phase was long enough.</summary>
    private static readonly (string Label, string Metric)[] StorageWork =
    [
        ("flushed", "akkakv_storage_flush_written_bytes_total"),
        ("compacted", "akkakv_storage_compaction_written_bytes_total"),
    ];

    private static readonly (string Label, string Metric, string Unit)[] Hedging =
    [
        ("hedged by routers", "akkakv_requests_hedged_total", "requests"),
        ("found siblings", "akkakv_siblings_found_count", "gets"),
    ];

    private readonly LatencyOptions _options;
    private readonly List<(string Name, string? Program)> _systems;
    private readonly Report _report;
    private readonly LatencyPlot _plot = new();
    private readonly string _folder;

    private LatencySuite(LatencyOptions options)
    {
        _options = options;
        _folder = SuiteRun.FolderIn(options.Directory);
        _systems = [("AkkaKv", options.Program)];
        if (options.ReleaseProgram is { } release) _systems.Add(("AkkaKv release", release));
        if (options.HasEtcd) _systems.Add((Etcd, null));
        _report = new Report(new ReportHead(
            options.Keys,
            [.. _systems.Select(system => system.Name)],
            options.Rounds,
            new { options.Events, options.Rate, options.Rows, options.CalmSeconds, options.Seconds, options.IsHttpOnly }));
        _report.AddNote($"{options.Rows.Name}, {options.Rate} requests per second. The generator's lateness is part of each latency.");
        if (options.ReleaseProgram is not null) _report.AddNote("Clients up to 0.4.0 do not report their hedges, which then count as 0.");
    }

    public static Task<int> RunAsync(LatencyOptions options)
    {
        var suite = new LatencySuite(options);
        return SuiteRun.RunAsync(suite._report, suite._folder, options.JsonFile, suite.RunRoundsAsync);
    }

    private async Task RunRoundsAsync(CancellationToken stop)
    {
        for (var round = 0; round < _options.Rounds; round++)
        {
            foreach (var keys in _options.Keys)
            {
                for (var turn = 0; turn < _systems.Count; turn++)
                {
                    var (system, program) = _systems[(turn + round) % _systems.Count];
                    await Console.Error.WriteLineAsync($"Round {round + 1}: {system}, {keys} keys", stop);
                    await MeasureAsync(keys, system, program, isPlotted: round == 0, stop);
                    Directory.Delete(_folder, recursive: true);
                }
            }
        }
    }

    private async Task MeasureAsync(string keys, string system, string? program, bool isPlotted, CancellationToken stop)
    {
        var launch = new NodeLaunch(program, keys == "strong" ? ServerKind.StrongKeys : "");
        await using var servers = system == Etcd ? await EtcdServers.StartAsync(_folder, stop) : await AkkaKvServers.StartAsync(launch, _folder, stop);
        var nodes = servers as AkkaKvServers;
        var addresses = nodes?.HttpAddresses.Select(address => address.ToString()).ToList() ?? ((EtcdServers)servers).Addresses;
        using var load = new LoadProcess(Path.GetDirectoryName(program));
        var peak = await load.StartAsync(new LoadPlan(addresses, nodes is null, _options.IsHttpOnly, _options.Rows, _options.Rate), stop);
        _report.Add(keys, system, new Figure("peak rate, 64 in flight", peak, "ops/s", MoreIsBetter: true));

        using var api = new NodeApi(stop);
        var events = new LatencyEvents((IFaultTarget)servers, _options, _folder, stop);
        List<LatencyPhase> phases = [];
        foreach (var name in _options.Events.Where(name => nodes is not null || !LatencyEvents.NeedsAkkaKv(name)))
        {
            var before = nodes is not null && !LatencyEvents.RestartsNodes(name) ? await api.MetricsAsync(nodes.Nodes) : null;
            phases.Add(await events.RunAsync(name));
            if (before is null) continue;
            var after = await api.MetricsAsync(nodes!.Nodes);
            foreach (var (label, metric, unit) in Hedging)
                _report.Add(keys, system, new Figure($"{name}: {label}", after.GetValueOrDefault(metric) - before.GetValueOrDefault(metric), unit, false));
            if (name != LatencyEvents.Calm) continue;
            foreach (var (label, metric) in StorageWork)
                _report.Add(keys, system, new Figure($"{name}: {label} by all nodes", (after[metric] - before[metric]) / 1e6, "MB", false));
        }

        var (samples, hedgeTimes) = await load.StopAsync(stop);
        foreach (var figure in phases.SelectMany(phase => phase.FiguresOf(samples))) _report.Add(keys, system, figure);
        foreach (var phase in phases.Where(_ => nodes is not null)) _report.Add(keys, system, phase.HedgesOf(hedgeTimes));
        foreach (var (failure, count) in samples.Select(sample => sample.Failure).OfType<string>().CountBy(failure => failure))
            _report.AddFailure(keys, system, "requests", $"{count} failed with {failure}");
        if (_options.SamplesFile is { } csv) await File.AppendAllLinesAsync(csv, phases.SelectMany(phase => phase.CsvLinesOf(system, samples)), stop);
        if (!isPlotted || _options.PlotFile is not { } file) return;
        _plot.Add($"{system}, {keys} keys", phases, samples);
        _plot.Save(file);
    }
}
