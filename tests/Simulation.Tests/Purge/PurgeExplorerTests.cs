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
            seed => PurgeWorld.Explore(seed, withReplacements: seed % 4 == 0, withStrays: true, keepsMarks: seed % 11 != 0));
    }

    /// <summary>The search begins shortly before a seed that is known to find the bug.</summary>
    [Theory]
    [InlineData(nameof(PurgeBug.FallbackNotMarked), 1)]
    [InlineData(nameof(PurgeBug.FormerOwnerNotMarked), 1_550)]
    [InlineData(nameof(PurgeBug.AbsentMemberSurveyed), 2_750)]
    [InlineData(nameof(PurgeBug.HashNotChecked), 15_000)]
    public void Planted_bug_should_be_found_with_stray_copies(string name, int firstSeed)
    {
        var bug = Enum.Parse<PurgeBug>(name);
        Seeds.Find(output, name, (firstSeed, 20_000), seed => PurgeWorld.Explore(seed, bug, withStrays: true, keepsMarks: true));
    }

    [Theory]
    [InlineData(nameof(PurgeBug.PresentMemberPruned), 1_300)]
    [InlineData(nameof(PurgeBug.VectorsNotCompared), 5_850)]
    [InlineData(nameof(PurgeBug.NumberNotRaised), 1)]
    public void Planted_bug_should_be_found_with_replacements(string name, int firstSeed)
    {
        var bug = Enum.Parse<PurgeBug>(name);
        Seeds.Find(output, name, (firstSeed, 20_000), seed => PurgeWorld.Explore(seed, bug, withReplacements: true));
    }

    /// <summary>One of the bugs takes thousands of histories to find, so it is included only when more seeds are requested.</summary>
    public static TheoryData<string> Bugs => Seeded.Number("AKKAKV_SEEDS") is null
        ? ["NumberNotRaised", "EpochNotRaised", "MemberNotAsked"]
        : ["NumberNotRaised", "EpochNotRaised", "MemberNotAsked", "NotSettled"];

    [Theory]
    [MemberData(nameof(Bugs))]
    public void Planted_bug_should_be_found(string name)
    {
        var bug = Enum.Parse<PurgeBug>(name);
        Seeds.Find(output, name, (1, 20_000), seed => PurgeWorld.Explore(seed, bug));
    }
}
