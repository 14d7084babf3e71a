using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Runs seeds in which keys are listed in order under load, faults and ring changes. <c>AKKAKV_SEEDS=n</c> runs n seeds;
/// <c>AKKAKV_SEED=n</c> runs only seed n and prints its trace.
/// </summary>
public sealed class ListingTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Category", "Slow")]
    public void Every_listing_should_be_sorted_and_include_the_acknowledged_writes() => Seeds.Run(
        output, "listing", 8, (seed, trace) => Simulation.RunListing(seed, trace: trace),
        "promised and listed", "listed during a move", "listed with a node down", "listing failed: NotEnoughReplicas", "listed at rest");

    [Fact]
    [Trait("Category", "Slow")]
    public void Every_listing_scan_and_query_should_include_the_sloppy_writes_of_a_partition() => Seeds.Run(
        output, "listing", 12, (seed, trace) => HealedPartitionRun.Run(seed, trace: trace),
        "write on one owner", "write on no owner", "listed before the hints were delivered", "listing failed", "listed with a node down");

    [Theory]
    [InlineData(nameof(PlantedBug.ListingIgnoresHints))]
    [InlineData(nameof(PlantedBug.ListingIgnoresUnreachableMembers))]
    public void Clients_should_find(string bug) =>
        Seeds.Find(output, bug, (1, 200), seed => HealedPartitionRun.Run(seed, Enum.Parse<PlantedBug>(bug)));

    [Fact]
    public void Ring_changes_alone_should_not_make_a_listing_time_out()
    {
        for (var seed = 1; seed <= 12; seed++)
            Assert.False(Simulation.RunListing(seed, hasFaults: false).ContainsKey("listing failed: RequestTimeout"), $"Seed {seed}");
    }

    [Theory]
    [InlineData(nameof(PlantedBug.ListingPassesShortPage))]
    [InlineData(nameof(PlantedBug.OwnIndexSpeaksForAll))]
    [Trait("Kind", "PlantedBug")]
    public void Checker_should_find(string bug) =>
        Seeds.Find(output, bug, (1, 200), seed => Simulation.RunListing(seed, Enum.Parse<PlantedBug>(bug)));
}
