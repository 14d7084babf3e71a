using System.Diagnostics;

namespace AkkaKv.Benchmarks;

/// <summary>
/// Runs the cluster workloads, with the clients in this process. By default, each round starts, loads, measures and stops one product at a
/// time, so idle servers never compete for CPU. With --keep-running, all products are started once and take turns at each workload, which
/// saves the repeated warm-up and puts comparable measurements close together in time. Either way, the order rotates between rounds.
/// </summary>
internal sealed class ClusterSuite
{
    private readonly ClusterOptions _options;
    private readonly IReadOnlyList<ClusterSystem> _systems;
    private readonly Report _report;
    private readonly string _root;
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly List<RunningProduct> _running = [];

    /// <summary>The peak throughput of the running systems, by request mix.</summary>
    private readonly Dictionary<(ClusterSystem, RequestMix), double> _peaks = [];

    /// <summary>The rates of the half-load workloads. They are set on first use, so that later rounds repeat them.</summary>
    private readonly Dictionary<(ClusterSystem, RequestMix), double> _rates = [];

    private ClusterSuite(ClusterOptions options)
    {
        _options = options;
        _systems = options.InstalledSystems;
        _report = new Report(options.HeadFor(_systems));
        _root = SuiteRun.FolderIn(options.Directory);
        foreach (var note in options.SkippedNotes)
            _report.AddNote(note);
    }

    private string Table => _options.RowSet.Name;

    public static Task<int> RunAsync(ClusterOptions options)
    {
        var suite = new ClusterSuite(options);
        return SuiteRun.RunAsync(suite._report, suite._root, options.JsonFile, suite.RunRoundsAsync);
    }

    private async Task RunRoundsAsync(CancellationToken stop)
    {
        var products = _systems.Select(system => system.Servers).Distinct().ToList();
        var rounds = Enumerable.Range(0, _options.Rounds).ToList();
        var rows = new LoadRows(_options.RowSet);
        if (_options.KeepsRunning)
        {
            await RunProductsAsync(products, rounds, rows, stop);
            return;
        }

        foreach (var round in rounds)
        {
            foreach (var product in Rotated(products, round))
                await RunProductsAsync([product], [round], rows, stop);
        }
    }

    /// <summary>Starts the products, runs some rounds on them, and stops them.</summary>
    private async Task RunProductsAsync(List<ServerKind> products, List<int> rounds, LoadRows rows, CancellationToken stop)
    {
        try
        {
            foreach (var product in products)
                await StartAsync(product, rows, stop);
            foreach (var round in rounds)
            {
                Progress($"round {round + 1} of {_options.Rounds}");
                foreach (var workload in _options.Workloads)
                {
                    foreach (var system in Rotated(SystemsFor(workload), round))
                        await OnProductAsync(system, product => MeasureAsync(product, system, workload, stop), stop);
                }
            }

            foreach (var system in _running.Select(product => product.Systems[0]).ToList())
                await OnProductAsync(system, DescribeAsync, stop);
        }
        finally
        {
            await Task.WhenAll(_running.Select(product => product.DisposeAsync().AsTask()));
            _running.Clear();
            _peaks.Clear();
            _rates.Clear();
        }

        async Task DescribeAsync(RunningProduct product)
        {
            if (await product.Servers.DescribeAsync(stop) is { Length: > 0 } summary)
                _report.AddNote($"{Table}, after round {rounds[^1] + 1}, {product.Name}: {summary}");
        }
    }

    private async Task StartAsync(ServerKind product, LoadRows rows, CancellationToken stop)
    {
        var systems = _systems.Where(system => system.Servers == product).ToList();
        Progress($"starting {product.Name}");
        try
        {
            _running.Add(await RunningProduct.StartAsync(systems, _root, rows, _options, stop));
        }
        catch (Exception failure) when (!stop.IsCancellationRequested)
        {
            foreach (var system in systems)
                _report.AddFailure(Table, system.Name, "startup", failure.Message);
        }
    }

    /// <summary>Runs a step if the system's servers are running. If it throws, stops them, and the other products continue.</summary>
    private async Task OnProductAsync(ClusterSystem system, Func<RunningProduct, Task> stepAsync, CancellationToken stop)
    {
        if (_running.Find(running => running.Systems.Contains(system)) is not { } product)
            return;
        try
        {
            await stepAsync(product);
        }
        catch (Exception failure) when (!stop.IsCancellationRequested)
        {
            foreach (var affected in product.Systems)
                _report.AddFailure(Table, affected.Name, "remaining workloads", failure.Message);
            if (_running.Remove(product))
                await product.DisposeAsync();
        }
    }

    private async Task MeasureAsync(RunningProduct product, ClusterSystem system, ClusterWorkload workload, CancellationToken stop)
    {
        double? rate = workload.IsAtHalfLoad ? _options.Rate ?? await HalfLoadAsync(system, workload, stop) : null;
        var (begin, othersBefore) = (_clock.Elapsed, OtherCpuSeconds(product));
        var result = rate is { } perSecond
            ? await product.LoadOf(system).RunPacedAsync(workload, perSecond, Length(), stop)
            : await RunClosedAsync(product, system, workload, stop);
        foreach (var figure in result.FiguresOf(workload, rate))
            _report.Add(Table, system.Name, figure);
        if (_running.Count > 1)
        {
            var cores = Math.Max(0, OtherCpuSeconds(product) - othersBefore) / (_clock.Elapsed - begin).TotalSeconds;
            _report.Add(Table, system.Name, new Figure($"{workload.Name}: CPU of the idle systems", cores, "cores", false));
        }

        var p99 = result.Steady.Latencies.MillisecondsAt(0.99);
        Progress($"{workload.Name}, {system.Name}: {Report.Text(result.Steady.DonePerSecond)} ops/s, p99 {Report.Text(p99)} ms");
        if (result.Failures is { } failures)
            _report.AddFailure(Table, system.Name, workload.Name, failures);
    }

    private async Task<LoadResult> RunClosedAsync(
        RunningProduct product, ClusterSystem system, ClusterWorkload workload, CancellationToken stop)
    {
        var concurrency = Math.Min(workload.Concurrency, product.DriverOf(system).Connections ?? int.MaxValue);
        var result = await product.LoadOf(system).RunClosedAsync(workload, concurrency, Length(), stop);
        _peaks[(system, workload.Mix)] = Math.Max(_peaks.GetValueOrDefault((system, workload.Mix)), result.Steady.DonePerSecond);
        return result;
    }

    /// <summary>Half of the system's peak. With --keep-running, half of the lowest peak among the systems that run the workload.</summary>
    private async Task<double> HalfLoadAsync(ClusterSystem system, ClusterWorkload workload, CancellationToken stop)
    {
        if (_rates.TryGetValue((system, workload.Mix), out var rate))
            return rate;

        var compared = _options.KeepsRunning ? SystemsFor(workload) : [system];
        // If no closed-loop workload with this mix was selected, measure the peak now.
        foreach (var other in compared.Where(other => !_peaks.ContainsKey((other, workload.Mix))))
            await OnProductAsync(other, product => RunClosedAsync(product, other, workload, stop), stop);
        rate = Math.Max(1, compared.Min(other => _peaks.GetValueOrDefault((other, workload.Mix), double.MaxValue)) / 2);
        foreach (var other in compared)
            _rates[(other, workload.Mix)] = rate;
        return rate;
    }

    /// <summary>The running systems that are selected for a workload and have enough connections for it.</summary>
    private List<ClusterSystem> SystemsFor(ClusterWorkload workload) =>
    [
        .. _running.SelectMany(product => product.Systems.Where(system => _options.Runs(system, workload)
            && (workload.TakesFewer || (product.DriverOf(system).Connections ?? int.MaxValue) >= workload.Concurrency))),
    ];

    private double OtherCpuSeconds(RunningProduct measured) =>
        _running.Where(product => product != measured && product.Servers.IsAlive).Sum(product => product.Servers.CpuSeconds);

    private LoadLength Length() => new(
        TimeSpan.FromSeconds(_options.RampUpSeconds), TimeSpan.FromSeconds(_options.Seconds), _options.OperationsLimit);

    private void Progress(string text) => Console.Error.WriteLine($@"{_clock.Elapsed:hh\:mm\:ss} {Table}: {text}");

    private static IEnumerable<T> Rotated<T>(List<T> items, int round) => items.Select((_, turn) => items[(turn + round) % items.Count]);
}
