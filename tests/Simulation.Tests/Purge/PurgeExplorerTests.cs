using AkkaKv.Testing;
using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Checks random histories: no deleted value reappears, no later acknowledged write is lost, and no tombstone remains at the
/// end. <c>AKKAKV_SEEDS</c> sets the number of histories, and <c>AKKAKV_SEED</c> runs a single one.
/// </summary>
public sealed class PurgeExplorerTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Category", "Slow")]
    public void Every_history_should_keep_writes_and_purge_deletes()
    {
        Parallel.ForEach(Seeded.Selected(300), new ParallelOptions { MaxDegreeOfParallelism = 2 }, seed => PurgeWorld.Explore(seed));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Every_history_with_replacements_should_keep_writes_and_purge_deletes()
    {
        Parallel.ForEach(
            Seeded.Selected(300), new ParallelOptions { MaxDegreeOfParallelism = 2 }, seed => PurgeWorld.Explore(seed, withReplacements: true));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Every_history_with_stray_copies_should_keep_writes_and_purge_deletes()
    {
        Parallel.ForEach(
            Seeded.Selected(300),
            new ParallelOptions { MaxDegreeOfParallelism = 2 },
            seed => PurgeWorld.Explore(seed, withReplacements: seed % 4 == 0, withStrays: true));
    }

    [Theory]
    [InlineData(nameof(PurgeBug.FallbackNotMarked))]
    [InlineData(nameof(PurgeBug.FormerOwnerNotMarked))]
    [InlineData(nameof(PurgeBug.AbsentMemberSurveyed))]
    [InlineData(nameof(PurgeBug.HashNotChecked))]
    [Trait("Kind", "PlantedBug")]
    public void Planted_bug_should_be_found_with_stray_copies(string name)
    {
        var bug = Enum.Parse<PurgeBug>(name);
        Seeds.Find(output, $"{name} with stray copies", (1, 20_000), seed => PurgeWorld.Explore(seed, bug, withStrays: true));
    }

    [Theory]
    [InlineData(nameof(PurgeBug.PresentMemberPruned))]
    [InlineData(nameof(PurgeBug.VectorsNotCompared))]
    [InlineData(nameof(PurgeBug.NumberNotRaised))]
    [Trait("Kind", "PlantedBug")]
    public void Planted_bug_should_be_found_with_replacements(string name)
    {
        var bug = Enum.Parse<PurgeBug>(name);
        Seeds.Find(output, $"{name} with replacements", (1, 20_000), seed => PurgeWorld.Explore(seed, bug, withReplacements: true));
    }

    /// <summary>One of the bugs takes thousands of histories to find, so it is included only when more seeds are requested.</summary>
    public static TheoryData<string> Bugs => Seeded.Number("AKKAKV_SEEDS") is null
        ? ["NumberNotRaised", "EpochNotRaised", "MemberNotAsked"]
        : ["NumberNotRaised", "EpochNotRaised", "MemberNotAsked", "NotSettled"];

    [Theory]
    [MemberData(nameof(Bugs))]
    [Trait("Kind", "PlantedBug")]
    public void Planted_bug_should_be_found(string name)
    {
        var bug = Enum.Parse<PurgeBug>(name);
        Seeds.Find(output, name, (1, 20_000), seed => PurgeWorld.Explore(seed, bug));
    }
}
