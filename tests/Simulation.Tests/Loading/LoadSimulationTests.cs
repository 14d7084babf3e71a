using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary><c>AKKAKV_SEEDS=n</c> runs n seeds; <c>AKKAKV_SEED=n</c> runs only seed n and prints its trace.</summary>
public sealed class LoadSimulationTests(ITestOutputHelper output)
{
    private const int DefaultSeeds = 25;

    public static TheoryData<string> Bugs => [.. Enum.GetNames<LoadBug>().Where(bug => bug != nameof(LoadBug.None))];

    [Fact]
    [Trait("Category", "Slow")]
    public void Bulk_load_should_lose_and_invent_nothing() => Seeds.Run(
        output, "load", DefaultSeeds, (seed, trace) => LoadRun.Run(seed, trace: trace),
        "chunk committed", "chunk rejected: StalePurge", "range dropped", "crash");

    /// <summary>In this seed, a flush saves the leaves during the last ingestion.</summary>
    [Fact]
    public void Clean_restart_should_leave_no_block_doubtful() => Assert.Equal(4, LoadRun.Run(16_258)["chunk committed"]);

    [Theory]
    [MemberData(nameof(Bugs))]
    [Soak("ordinary-seeds")]
    [Trait("Kind", "PlantedBug")]
    public void Checker_should_find(string bug) => Seeds.Find(output, bug, (1, 2_000), seed => LoadRun.Run(seed, Enum.Parse<LoadBug>(bug)));
}
