using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary>Validates the invariant of <see cref="SimKeyIndex"/>.</summary>
public sealed class KeyIndexBugTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Kind", "PlantedBug")]
    public void Checker_should_find_a_key_index_that_ignores_a_gap_in_the_log() =>
        Seeds.Find(output, nameof(PlantedBug.KeyIndexGapIgnored), (1, 200), seed => Simulation.Run(seed, PlantedBug.KeyIndexGapIgnored));

    [Fact]
    [Trait("Kind", "PlantedBug")]
    public void Checker_should_find_a_key_index_that_misses_a_bulk_load() => Seeds.Find(
        output, nameof(PlantedBug.KeyIndexMissesBulkLoad), (1, 200), seed => Simulation.RunMoving(seed, PlantedBug.KeyIndexMissesBulkLoad));
}
