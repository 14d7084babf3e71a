namespace AkkaKv.Benchmarks;

/// <summary>Measures write latency while a server hangs, crashes, recovers or joins. Every system and round gets a new cluster.</summary>
internal sealed class FaultSuite
{
    /// <summary>Low enough for two etcd members to work off the backlog of an election on a small machine.</summary>
    private const int DefaultRate = 1_000;

    private readonly ClusterOptions _options;
    private readonly IReadOnlyList<ClusterSystem> _systems;
    private readonly Report _report;
    private readonly string _root;

    private FaultSuite(ClusterOptions options)
    {
        _options = options;
        _systems = options.InstalledSystems;
        _report = new Report(options.HeadFor(_systems.ToDictionary(system => system.Name, system => system.Description), hasRatios: false));
        _root = SuiteRun.FolderIn(options.Directory);
        _report.AddNote($"Synced writes at {Report.Text(Rate)} per second. AkkaKv loses one of three nodes, and etcd loses its leader.");
        foreach (var note in options.SkippedNotes)
            _report.AddNote(note);
    }

    private int Rate => _options.Rate ?? DefaultRate;

    public static Task<int> RunAsync(ClusterOptions options)
    {
        var suite = new FaultSuite(options);
        return SuiteRun.RunAsync(suite._report, suite._root, options.JsonFile, suite.RunRoundsAsync);
    }

    private async Task RunRoundsAsync(CancellationToken stop)
    {
        var (rows, table) = (new LoadRows(_options.RowSet), _options.RowSet.Name);
        for (var round = 0; round < _options.Rounds; round++)
        {
            for (var turn = 0; turn < _systems.Count; turn++)
            {
                var system = _systems[(turn + round) % _systems.Count];
                await Console.Error.WriteLineAsync($"{table}, round {round + 1} of {_options.Rounds}: {system.Name}", stop);
                await RunSystemAsync(system, table, rows, stop);
            }
        }
    }

    private async Task RunSystemAsync(ClusterSystem system, string table, LoadRows rows, CancellationToken stop)
    {
        var phases = new List<FaultPhase>();
        try
        {
            await using var product = await RunningProduct.StartAsync([system], _root, rows, _options, stop);
            await using var writes = new FixedRateWrites(new DriverTarget(product.DriverOf(system), rows), Rate);
            await new FaultRun(product.Servers, writes, _options, stop).RunAsync(phases);
        }
        catch (Exception failure) when (!stop.IsCancellationRequested)
        {
            _report.AddFailure(table, system.Name, "remaining phases", failure.Message);
        }
        finally
        {
            foreach (var phase in phases)
                Record(phase);
        }

        void Record(FaultPhase phase)
        {
            foreach (var figure in phase.Figures)
                _report.Add(table, system.Name, figure);
            if (phase.Window.Failed == 0)
                return;
            var kinds = string.Join(", ", phase.Window.Failures.Select(kind => FormattableString.Invariant($"{kind.Key} {kind.Value:N0}")));
            if (phase.Name == FaultRun.Baseline)
                _report.AddFailure(table, system.Name, phase.Name, kinds);
            else
                _report.AddNote($"{system.Name}, {phase.Name}: the failures were {kinds}.");
        }
    }
}
