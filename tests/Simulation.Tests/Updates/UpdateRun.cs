using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>One seed in which several <see cref="CountingClient"/>s update the same keys.</summary>
/// <remarks>
/// Half of the seeds have random faults and outages that move between nodes. Updates may fail there, but must count correctly. In the
/// others, one node crashes or hangs, or two of at least five crash, and no update may fail.
/// </remarks>
internal static class UpdateRun
{
    private static readonly string[] Keys = ["key0", "key1", "key2"];

    public static IReadOnlyDictionary<string, int> Run(int seed, UpdateBug bug, Action<string>? trace)
    {
        var shape = new Chance(seed ^ 0x5eed);
        var mustSucceed = seed % 2 == 0;
        var faults = mustSucceed ? Faults.None : RandomFaults(seed, shape);
        var simulation = Simulation.With(faults, seed, shape.Between(3, 6), isTraced: trace is not null, isModelled: false);
        simulation.Keys = [.. Keys];
        simulation.ReportsOutages = shape.Of(0.7);
        try
        {
            Run(simulation, bug, mustSucceed);
            return simulation.Checker.Coverage;
        }
        finally
        {
            foreach (var line in simulation.Trace.Lines) trace!(line);
        }
    }

    private static Faults RandomFaults(int seed, Chance shape) => Faults.Draw(new Chance(seed)) with
    {
        StrayCopyEveryMilliseconds = 0,
        IsolationEveryMilliseconds = shape.Between(100, 500),
    };

    private static void Run(Simulation simulation, UpdateBug bug, bool mustSucceed)
    {
        var count = simulation.Chance.Between(1, 3);
        var clients = Enumerable.Range(0, count).Select(number => new CountingClient(simulation, $"c{number}", bug, mustSucceed)).ToList();
        var faults = new FaultSchedule(simulation);
        faults.Begin();
        if (mustSucceed) ScheduleOutage(simulation);

        var writers = clients.SelectMany(client => Keys.Select(key => client.IncrementAsync(key, times: 25))).ToList();
        simulation.RunUntil(() => writers.TrueForAll(writer => writer.IsCompleted), "all updates ended");
        foreach (var writer in writers) writer.GetAwaiter().GetResult();
        foreach (var client in clients) client.Close();

        // The outage may not have begun or been detected yet.
        if (mustSucceed) simulation.Wait(3_000);
        simulation.Faults = Faults.None;
        faults.End();
        simulation.Settle();
        simulation.RunUntilQuiet();
        foreach (var key in Keys)
        {
            var read = simulation.Answer(simulation.Nodes[0], new Call { Request = new Get(key) { R = Consistency.All } });
            if (read is RequestFailure) throw new SimulationFault($"A read of {key} in a healthy cluster returned {Trace.Short(read)}.");
            foreach (var client in clients) client.CheckFinalRead(key, read);
        }
    }

    private static void ScheduleOutage(Simulation simulation)
    {
        var chance = simulation.Chance;
        var nodes = simulation.Nodes.ToList();
        chance.Shuffle(nodes);
        var hangs = chance.Of(0.4);
        var failing = nodes.Take(!hangs && nodes.Count >= 5 ? 2 : 1).ToList();
        foreach (var node in failing)
        {
            var start = chance.Between(10_000, 200_000);
            simulation.Events.After(start, hangs ? node.Pause : node.Crash);
            simulation.Events.After(start + (hangs ? 2_000_000 : chance.Between(1_000, 100_000)), () =>
            {
                foreach (var peer in nodes.Where(peer => peer != node)) peer.Believe(node, isReachable: false);
            });
        }
    }
}
