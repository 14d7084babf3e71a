using AkkaKv.Protocol;
using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Several processes write events with one tag and crash mid-write, over the simulated protocol with fault injection. Consumers that stop
/// and resume receive every event exactly once, in the same order.
/// </summary>
[Trait("Category", "Slow")]
public sealed class TagIndexTests(ITestOutputHelper output)
{
    private const int DefaultSeeds = 2;

    private static PersistenceSettings Settings => LogSeeds.Settings;

    [Fact]
    public void Tag_consumers_should_get_each_event_once_in_the_same_order_despite_crashes() =>
        Seeds.Run(output, "tags", DefaultSeeds, (seed, _) => Run(seed, Settings), "written", "consumed", "died", "consumer failed", nameof(RequestTimeout));

    [Fact]
    public void Consumers_of_all_events_should_get_each_once_in_the_same_order_although_some_writers_have_no_index() =>
        Seeds.Run(output, "tags", DefaultSeeds, (seed, _) => Run(seed, Settings with { AllEvents = true }), "consumed", "died", "backfill died");

    private static IReadOnlyDictionary<string, int> Run(int seed, PersistenceSettings settings) => LogSeeds.InOrder(() =>
    {
        var simulation = Simulation.WithFaults(seed, nodes: 4);
        var model = new TagModel();
        var faults = new FaultSchedule(simulation);
        faults.Begin();
        string[][] processes = [["a", "b"], ["c", "d", "e"], ["f"]];
        List<TagWriter> writers = [.. processes.Select(ids => new TagWriter(simulation, model, ids, lives: 5, settings))];
        TagConsumer[] consumers = [new(simulation, model, settings), new(simulation, model, settings)];
        List<Backfiller> backfillers =
            [.. Enumerable.Range(0, settings.AllEvents ? 2 : 0).Select(_ => new Backfiller(simulation, model, [.. processes.SelectMany(ids => ids)], settings))];
        Until([.. writers.Select(writer => writer.Done), .. backfillers.Select(backfiller => backfiller.RunAsync(lives: 12))], "all writers were done");
        faults.End();

        var recovery = RecoverAllAsync(simulation, processes.SelectMany(ids => ids));
        Until([recovery], "all actors were recovered");
        Until(backfillers.ConvertAll(backfiller => backfiller.FinishAsync()), "all logs were backfilled");
        Until([.. consumers.Select(consumer => consumer.CatchUpAsync())], "the consumers had caught up");
        foreach (var consumer in consumers) model.Compare(consumer.Consumed, recovery.Result);
        return model.Coverage;

        void Until(List<Task> tasks, string what)
        {
            simulation.RunUntil(() => tasks.TrueForAll(task => task.IsCompleted), what);
            foreach (var task in tasks) task.GetAwaiter().GetResult();
        }
    });

    private static async Task<IReadOnlyDictionary<string, IReadOnlyList<string>>> RecoverAllAsync(
        Simulation simulation, IEnumerable<string> ids)
    {
        var requests = new PersistenceRequests(
            new SimStore(simulation), Settings, new WriteIdSource(simulation.Chance.Guid()), new SimTime(simulation.Events), () => 0.5);
        var log = new EventLog(requests, Settings, simulation.Chance.Guid);
        var recovered = new Dictionary<string, IReadOnlyList<string>>();
        foreach (var id in ids)
        {
            while (!recovered.ContainsKey(id))
            {
                try
                {
                    recovered[id] = await TagWriter.RecoverAsync(log, id).ConfigureAwait(false);
                }
                catch (AkkaKvException)
                {
                    // The cluster has not fully recovered yet.
                }
            }
        }

        return recovered;
    }
}
