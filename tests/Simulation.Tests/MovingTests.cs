using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Runs seeds in which members join and leave under load and faults. <c>AKKAKV_SEEDS=n</c> runs n seeds; <c>AKKAKV_SEED=n</c>
/// runs only seed n and prints its trace.
/// </summary>
public sealed class MovingTests(ITestOutputHelper output)
{
    private const int DefaultSeeds = 10;
    private const int SeedsWithoutFaults = 20;

    [Fact]
    [Trait("Category", "Slow")]
    public void Every_seed_should_satisfy_the_model_while_partitions_move() => Seeds.Run(
        output, "moving", DefaultSeeds, (seed, trace) => Simulation.RunMoving(seed, trace: trace),
        "put", "found", "ring changed", "partition pulled", "partition dropped", "row ingested", "partitions cut", "partitions joined", "number of copies changed", "asked by an older ring",
        "asked by a newer ring", "read begun again", "promised and seen");

    [Fact]
    [Trait("Category", "Slow")]
    public void Interrupted_streams_and_handoffs_should_lose_no_write() => Seeds.Run(
        output, "moving", DefaultSeeds, (seed, trace) => Simulation.RunStreaming(seed, trace: trace),
        "pull failed", "pull resumed", "row ingested", "handoff failed", "partition dropped", "promised and seen");

    [Fact]
    [Trait("Category", "Slow")]
    public void Members_should_join_and_leave_while_another_data_center_is_down() => Seeds.Run(
        output, "moving", 8, (seed, trace) => LeaveDuringOutageRun.Run(seed, trace), "hint delegated", "found after the outage");

    [Fact]
    [Trait("Kind", "PlantedBug")]
    public void Client_responses_should_reveal_a_dropped_delegated_hint() =>
        Seeds.Find(output, "dropped hint", (1, 50), seed => LeaveDuringOutageRun.Run(seed, trace: null, dropsDelegatedHints: true));

    [Fact]
    public void A_write_whose_first_dot_was_handed_off_should_mark_its_second_as_a_retry() =>
        Assert.Contains("put", Simulation.RunStreaming(seed: 86_613).Keys);

    [Theory]
    [InlineData(nameof(PlantedBug.RangeDroppedEarly))]
    [InlineData(nameof(PlantedBug.PullResumesAfterReceivedRow))]
    [Trait("Kind", "PlantedBug")]
    public void Client_responses_should_reveal(string bug) =>
        Seeds.Find(output, bug, (1, 2_000), seed => Simulation.RunStreaming(seed, Enum.Parse<PlantedBug>(bug)));

    /// <summary>The checker rejects any timeout in a run without faults.</summary>
    [Fact]
    [Trait("Category", "Slow")]
    public void Ring_changes_alone_should_not_cause_timeouts()
    {
        for (var seed = 1; seed <= SeedsWithoutFaults; seed++)
        {
            try
            {
                Simulation.RunMoving(seed, hasFaults: false);
            }
            catch (SimulationFault fault)
            {
                throw new SimulationFault($"Seed {seed}: {fault.Message}", fault);
            }
        }
    }
}
