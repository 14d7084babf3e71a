using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

[Trait("Category", "Slow")]
public sealed class FailoverSimulationTests(ITestOutputHelper output)
{
    [Fact]
    public void Every_seed_should_show_the_client_its_writes_and_bring_it_home() => Seeds.Run(
        output, "failover", 12, (seed, trace) => FailoverRun.Run(seed, trace), "failover 2", "failback", "left a tiebreaker", "hints taken over",
        "returned while a node stays down", "returned after a removal", "crashed before storing hints", "marked as remote",
        "pinned request failed", "condition failed", "deleted a key that another data center had not replicated");

    /// <summary>The move waits for the data center that stays down, and a third one has hints for the arriving owners.</summary>
    [Fact]
    public void Lag_should_end_while_an_outage_blocks_a_move() =>
        Assert.Superset(
            new HashSet<string> { "returned after a removal", "returned while a data center stays down" },
            FailoverRun.Run(seed: 133, trace: null).Keys.ToHashSet());

    [Theory]
    [InlineData(nameof(FailoverBug.StaysAtTiebreaker))]
    [InlineData(nameof(FailoverBug.LostHintsForgotten))]
    [InlineData(nameof(FailoverBug.CrashIgnored))]
    [InlineData(nameof(FailoverBug.PinIgnored))]
    [Trait("Kind", "PlantedBug")]
    public void Planted_bug_should_be_detected(string bug) =>
        Seeds.Find(output, bug, (1, 1_000), seed => FailoverRun.Run(seed, null, Enum.Parse<FailoverBug>(bug)));
}
