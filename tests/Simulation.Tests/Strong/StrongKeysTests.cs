using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Strong keys under faults. <c>AKKAKV_SEEDS=n</c> runs n seeds; <c>AKKAKV_SEED=n</c> runs only seed n and prints its trace.
/// </summary>
[Trait("Category", "Slow")]
public sealed class StrongKeysTests(ITestOutputHelper output)
{
    private const int DefaultSeeds = 100;
    private const int SeedsForBugs = 10_000;

    public static TheoryData<string> Bugs =>
        [.. Enum.GetNames<StrongBug>().Except([nameof(StrongBug.None), nameof(StrongBug.PulledBeforeFence)])];

    [Fact]
    public void Every_history_should_be_linearizable() => Seeds.Run(
        output, "strong", DefaultSeeds, (seed, trace) => StrongRun.Run(seed, trace: trace),
        "Found", "NotFound", "Written", "Deleted", "Added", "UnfitValue", "Acquired", "LeaseHeld", "PreconditionFailed", "NotEnoughReplicas",
        "NoValue", "sent again", "given up", "partition pulled", "partition dropped", "purged", "disk lost", "disk restored", "recovered", "asked by an older ring",
        "new key written without a prepare", "evicted key written without a prepare", "chosen register sent to the local replica",
        "ballots compared", "vote with only ballots");

    [Theory]
    [MemberData(nameof(Bugs))]
    [Soak("strong-seeds")]
    [Trait("Kind", "PlantedBug")]
    public void Planted_bug_should_be_found(string name) => Find(Enum.Parse<StrongBug>(name));

    [Fact]
    [Soak("strong-seeds")]
    [Trait("Kind", "PlantedBug")]
    public void Rare_planted_bug_should_be_found() => Find(StrongBug.PulledBeforeFence);

    private void Find(StrongBug bug) =>
        Seeds.Find(output, bug.ToString(), (1, SeedsForBugs), seed => StrongRun.Run(seed, bug));
}
