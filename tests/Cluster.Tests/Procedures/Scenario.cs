using AkkaKv.Cli.Tests;

namespace AkkaKv.Cluster.Tests;

/// <summary>One run of a procedure, with all applications on one cluster.</summary>
internal sealed class Scenario : IAsyncDisposable
{
    /// <summary>Enough to split collections into pages, and to save snapshots and delete events.</summary>
    private const int StepsPerPhase = 6;

    private readonly Dictionary<string, Workload> _workloads =
        ProcedureTable.Applications.ToDictionary(row => row.Key, row => new Workload(row.Value()));

    public InProcessCluster Cluster { get; private set; } = null!;

    /// <summary>For backups and exports.</summary>
    public TemporaryFolder Folder { get; } = new();

    public IEnumerable<Workload> Workloads => _workloads.Values;

    /// <summary>The settings of a node, without the rules that the applications need.</summary>
    public static string HoconWithoutRules => CollectionSamples.Hocon;

    public string Hocon
    {
        get
        {
            var prefixes = Workloads.Select(workload => workload.Application.StrongPrefix).OfType<string>();
            return $"{HoconWithoutRules}, cluster.consistency.strong = [{string.Join(", ", prefixes.Select(prefix => $"\"{prefix}\""))}]";
        }
    }

    /// <summary>Returns the failure of each application, or null for those that work.</summary>
    public static async Task<Dictionary<string, string?>> RunAsync(Procedure procedure)
    {
        await using var scenario = new Scenario();
        scenario.Cluster = await InProcessCluster.StartAsync(procedure.Nodes, scenario.Hocon, spares: 1);
        await scenario.ContinueAsync("before the procedure");

        if (await Record.ExceptionAsync(() => procedure.RunAsync(scenario)) is { } error)
        {
            foreach (var workload in scenario.Workloads) workload.Fail("run the procedure", error);
        }

        await scenario.ContinueAsync("after the procedure");
        await scenario.StopApplicationsAsync();
        await scenario.VerifyAsync("after a restart");
        await scenario.StopApplicationsAsync();
        return scenario._workloads.ToDictionary(row => row.Key, row => row.Value.Failure);
    }

    /// <summary>Starts the applications that are stopped, verifies their data, and writes more.</summary>
    public async Task ContinueAsync(string phase)
    {
        await VerifyAsync(phase);
        await WriteAsync(phase);
    }

    public Task WriteAsync(string phase) => ForAllAsync(workload => workload.WriteAsync(StepsPerPhase, phase));

    public Task StopApplicationsAsync() => ForAllAsync(workload => workload.StopAsync());

    public Task ForAllAsync(Func<Workload, Task> action) => Task.WhenAll(Workloads.Select(action));

    /// <summary>Runs a command for one application at a time. A failure affects only that application.</summary>
    public async Task ForEachAsync(string what, Func<Application, Task> action)
    {
        foreach (var workload in Workloads) await workload.AttemptAsync(what, () => action(workload.Application));
    }

    /// <summary>Runs an action while the applications write. Returns the steps that a copy made by the action may contain.</summary>
    public async Task<Dictionary<Workload, StepRange>> WhileWritingAsync(Func<Task> action)
    {
        var before = Acknowledged();
        var running = Task.Run(action);
        await ForAllAsync(workload => workload.WriteUntilAsync(running));
        await running;
        return Workloads.ToDictionary(workload => workload, workload => before[workload] with { Maximum = workload.Steps });
    }

    /// <summary>The steps that a copy must contain if it is made while no application writes.</summary>
    public Dictionary<Workload, StepRange> Acknowledged() =>
        Workloads.ToDictionary(workload => workload, workload => new StepRange(workload.Steps, workload.Steps));

    public void Expect(ProcedureEffect effect, Dictionary<Workload, StepRange> steps)
    {
        foreach (var workload in Workloads) workload.Expect(effect, steps[workload]);
    }

    /// <summary>Stops the applications and the cluster, and starts an empty cluster.</summary>
    public async Task ReplaceClusterAsync(int nodes, string hocon)
    {
        await StopApplicationsAsync();
        var previous = Cluster;
        Cluster = await InProcessCluster.StartAsync(nodes, hocon);
        await previous.DisposeAsync();
    }

    /// <summary>Waits until the first nodes have finished all partition moves.</summary>
    public async Task UntilMovesAreDoneAsync(int nodes)
    {
        using var http = new HttpClient();
        var addresses = Enumerable.Range(0, nodes).Select(node => new Uri(Cluster.AddressOf(node)));
        await Eventually.HoldsAsync(TimeSpan.FromSeconds(120), () => RingMoves.AreDoneAsync(http, addresses), "the moves are done");
    }

    public async ValueTask DisposeAsync()
    {
        await StopApplicationsAsync();
        if (Cluster is not null) await Cluster.DisposeAsync();
        Folder.Dispose();
    }

    private Task VerifyAsync(string phase) => ForAllAsync(async workload =>
    {
        await workload.StartAsync(Cluster);
        await workload.VerifyAsync(phase);
    });
}
