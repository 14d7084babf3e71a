using AkkaKv.Protocol;
using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// One persistent actor's log with three concurrent writers, over the simulated protocol with fault injection. Every acknowledged or
/// recovered event must appear unchanged in all later recoveries.
/// </summary>
public sealed class EventLogTests(ITestOutputHelper output)
{
    private const int DefaultSeeds = 5;
    private const int SeedsForBugs = 100;

    private static PersistenceSettings Settings => LogSeeds.Settings;

    [Fact]
    [Trait("Category", "Slow")]
    public void Log_of_three_writers_should_keep_what_was_acknowledged_or_recovered() => Seeds.Run(
        output, "event-log", DefaultSeeds, (seed, _) => Run(seed, Settings),
        "written", "recovered", "stopped", "second writer", nameof(RequestTimeout), nameof(NotEnoughReplicas));

    [Fact]
    public void Non_overlapping_quorums_should_be_caught()
    {
        var caught = Enumerable.Range(1, SeedsForBugs).Any(seed =>
        {
            try
            {
                Run(seed, Settings with { Read = Consistency.One });
                return false;
            }
            catch (Exception e) when (e is SimulationFault or MissingEventsException)
            {
                return true;
            }
        });
        Assert.True(caught, "No seed detected that the read and write quorums do not overlap.");
    }

    private static IReadOnlyDictionary<string, int> Run(int seed, PersistenceSettings settings) => LogSeeds.InOrder(() =>
    {
        var simulation = Simulation.WithFaults(seed, nodes: 4);
        var model = new LogModel();
        var faults = new FaultSchedule(simulation);
        faults.Begin();
        List<LogWriter> writers =
            [.. ((string[])["a", "b", "c"]).Select(name => new LogWriter(simulation, model, name, lives: 8, settings))];
        simulation.RunUntil(() => writers.TrueForAll(writer => writer.Done.IsCompleted), "all writers were done");
        faults.End();
        writers.Add(new LogWriter(simulation, model, "d", lives: 2, settings));
        simulation.RunUntil(() => writers.TrueForAll(writer => writer.Done.IsCompleted), "the last writer was done");
        foreach (var writer in writers) writer.Done.GetAwaiter().GetResult();
        return model.Coverage;
    });
}
