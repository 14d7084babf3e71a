using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Watchers under faults and moves. <c>AKKAKV_SEEDS=n</c> runs n seeds; <c>AKKAKV_SEED=n</c> runs only seed n and prints its
/// trace.
/// </summary>
[Trait("Category", "Slow")]
public sealed class WatchSimulationTests(ITestOutputHelper output)
{
    private const int DefaultSeeds = 50;
    private const int SeedsForBugs = 2_000;

    [Fact]
    public void Every_view_should_converge_on_the_store() => Seeds.Run(
        output, "watch", DefaultSeeds, (seed, trace) => WatchRun.Run(seed, trace: trace),
        "view verified", "strong value shown", "resumed without a reset", "reset: TokenExpired", "tombstone purged", "log replayed",
        "inherited log replayed", "gap in a log", "expiry index read", "expiry index not ready",
        "watch read needed a round", "partition pulled", "row ingested");

    [Theory]
    [InlineData(WatchBug.ReadIsNotAgreed)]
    [InlineData(WatchBug.AcceptedValueShown)]
    [InlineData(WatchBug.LostChangesIgnored)]
    [InlineData(WatchBug.ExpiryNotResumed)]
    [InlineData(WatchBug.ExpiryEntrySkipped)]
    [InlineData(WatchBug.ReplayEndsEarly)]
    [InlineData(WatchBug.InheritedLogDropped)]
    [Soak("ordinary-seeds")]
    [Trait("Kind", "PlantedBug")]
    public void Planted_bug_should_be_found(WatchBug bug) =>
        Seeds.Find(output, bug.ToString(), (1, SeedsForBugs), seed => WatchRun.Run(seed, bug));
}
