using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary><c>AKKAKV_SEEDS=n</c> runs n seeds; <c>AKKAKV_SEED=n</c> runs only seed n and prints its trace.</summary>
public sealed class SnapshotSimulationTests(ITestOutputHelper output)
{
    private const int DefaultSeeds = 20_000;

    [Fact]
    public void Every_snapshot_should_show_the_keys_at_one_instant() => Seeds.Run(
        output, "snapshot", DefaultSeeds, (seed, trace) => SnapshotRun.Run(seed, trace: trace),
        "unsettled", "settled during writes, round trips: 1", "settled during writes, round trips: 2");

    [Theory]
    [InlineData(SnapshotBug.ComparesValues)]
    [InlineData(SnapshotBug.ComparesRevisions)]
    [InlineData(SnapshotBug.LooksOnce)]
    [InlineData(SnapshotBug.PeerSkipsSecondPass)]
    [InlineData(SnapshotBug.SecondLookIsOnlyLocal)]
    [InlineData(SnapshotBug.FirstLookIsOnlyLocal)]
    [InlineData(SnapshotBug.NoBarrierBetweenLooks)]
    [Trait("Kind", "PlantedBug")]
    public void Planted_bug_should_be_found(SnapshotBug bug) =>
        Seeds.Find(output, bug.ToString(), (1, DefaultSeeds), seed => SnapshotRun.Run(seed, bug));
}
