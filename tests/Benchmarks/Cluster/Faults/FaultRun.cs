namespace AkkaKv.Benchmarks;

/// <summary>The writes that were sent during one phase of a <see cref="FaultRun"/>.</summary>
/// <param name="Name">The name in the report.</param>
/// <param name="Window">Their outcomes and latencies, including those of failed writes.</param>
/// <param name="Seconds">The length of the phase.</param>
internal sealed record FaultPhase(string Name, LoadWindow Window, double Seconds)
{
    public IEnumerable<Figure> Figures =>
    [
        new($"{Name}: p50", Window.Latencies.MillisecondsAt(0.5), "ms", false),
        new($"{Name}: p99", Window.Latencies.MillisecondsAt(0.99), "ms", false),
        new($"{Name}: p99.9", Window.Latencies.MillisecondsAt(0.999), "ms", false),
        new($"{Name}: longest", Window.Latencies.MillisecondsAt(1), "ms", false),
        new($"{Name}: failed", Window.Failed, "writes", false),
        new($"{Name}: sent", Window.Done + Window.Failed, "writes", true),
        new($"{Name}: duration", Seconds, "s", false),
    ];
}

/// <summary>Takes one cluster through a hang, a crash and a join, in that order, under one continuous write load.</summary>
/// <param name="servers">The cluster, which must implement <see cref="IFaultTarget"/>.</param>
/// <param name="writes">The running load.</param>
/// <param name="options">The length of the phases.</param>
/// <param name="stop">Cancels the run.</param>
internal sealed class FaultRun(ServerGroup servers, FixedRateWrites writes, ClusterOptions options, CancellationToken stop)
{
    public const string Baseline = "no fault";

    /// <summary>A phase starts this long before its event, so that it includes the writes that are in flight at that moment.</summary>
    private const double LeadSeconds = 0.5;

    private IFaultTarget Target => (IFaultTarget)servers;

    /// <param name="phases">Receives each completed phase, so that a failed run still has partial results.</param>
    public async Task RunAsync(ICollection<FaultPhase> phases)
    {
        await WaitAsync(options.RampUpSeconds);
        phases.Add(await MeasureAsync(Baseline, () => Task.CompletedTask));

        var hung = await Target.ChooseVictimAsync(stop);
        phases.Add(await MeasureAsync("hang", () =>
        {
            hung.Pause();
            return Task.CompletedTask;
        }));
        phases.Add(await MeasureAsync("resume", () =>
        {
            hung.Resume();
            return Target.WaitUntilHealthyAsync(stop);
        }));

        var killed = await Target.ChooseVictimAsync(stop);
        phases.Add(await MeasureAsync("kill", killed.KillAsync));
        phases.Add(await MeasureAsync("restart", async () =>
        {
            await Target.RestartAsync(killed);
            await Target.WaitUntilHealthyAsync(stop);
        }));

        if (servers is AkkaKvServers nodes)
        {
            // The new process would normally start on its own machine, so the phase begins when the join is committed.
            await nodes.PlanJoinAsync(stop);
            phases.Add(await MeasureAsync("join", () => nodes.CommitJoinAsync(stop)));
        }

        servers.CheckAlive();
    }

    /// <summary>The phase lasts for the configured time after its event begins, and at least until the event completes.</summary>
    private async Task<FaultPhase> MeasureAsync(string name, Func<Task> eventAsync)
    {
        await Console.Error.WriteLineAsync($"  {name}");
        var (window, begin) = (writes.NextWindow(), MonotonicClock.Now);
        await WaitAsync(LeadSeconds);
        await Task.WhenAll(eventAsync(), WaitAsync(options.Seconds));
        writes.NextWindow();
        return new FaultPhase(name, window, (MonotonicClock.Now - begin) / 1e9);
    }

    private Task WaitAsync(double seconds) => MonotonicClock.WaitUntilAsync(MonotonicClock.Now + (long)(seconds * 1e9), stop);
}
