using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

public sealed class QuerySimulationTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Category", "Slow")]
    public void Every_query_should_return_the_acknowledged_matches_and_nothing_else() => Seeds.Run(
        output, "query", 20, (seed, trace) => QueryRun.Run(seed, trace: trace),
        "found key", "found last", "found strong", "found keymap", "found whole/set", "found whole/counter", "siblings found",
        "found during a move", "found with a node down", "incomplete query", "query failed: IndexNotReady", "queried at rest");

    [Theory]
    [InlineData(nameof(PlantedBug.UnsortedKeysIgnored))]
    [InlineData(nameof(PlantedBug.FieldsMissBulkLoad))]
    [InlineData(nameof(PlantedBug.FieldChangesNotNoted))]
    [InlineData(nameof(PlantedBug.ListingPassesShortPage))]
    [InlineData(nameof(PlantedBug.OwnIndexSpeaksForAll))]
    [Trait("Kind", "PlantedBug")]
    public void Model_should_find(string bug) =>
        Seeds.Find(output, bug, (1, 2_000), seed => QueryRun.Run(seed, Enum.Parse<PlantedBug>(bug)));
}
