using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Runs the simulation with many seeds. <c>AKKAKV_SEEDS=n</c> runs n seeds; <c>AKKAKV_SEED=n</c> runs only seed n and prints its trace.
/// </summary>
public sealed class SimulationTests(ITestOutputHelper output)
{
    private const int DefaultSeeds = 50;

    [Fact]
    [Trait("Category", "Slow")]
    public void Every_seed_should_satisfy_the_model() => Seeds.Run(
        output, "protocol", DefaultSeeds, (seed, trace) => Simulation.Run(seed, trace: trace),
        "put", "delete", "found", "not found", "siblings", "sloppy", "condition failed", "repetition known", "repetition known by reading",
        "coordinator lost", "digest equal", "delete of nothing", "RequestTimeout", "NotEnoughReplicas", "BadContext", "ClockOff", "expiring found", "expired",
        "value dropped", "last write won", "coordinator silent", "silence ended", "write hedged", "delta stored", "delta rejected",
        "handed over", "hints became a range", "range hints postponed");

    [Fact]
    public void A_seed_should_run_the_same_every_time()
    {
        List<string> first = [], second = [];
        Simulation.Run(7, PlantedBug.None, first.Add);
        Simulation.Run(7, PlantedBug.None, second.Add);
        Assert.NotEmpty(first);
        Assert.Equal(first, second);
    }
}
