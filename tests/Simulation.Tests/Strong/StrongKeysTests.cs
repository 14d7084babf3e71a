using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Strong keys under faults. <c>AKKAKV_STRONG_SEEDS=n</c> runs n seeds; <c>AKKAKV_STRONG_SEED=n</c> runs only seed n and prints its trace.
/// </summary>
public sealed class StrongKeysTests(ITestOutputHelper output)
{
    private const int DefaultSeeds = 500;
    private const int SeedsForBugs = 3_000;

    public static TheoryData<string> Bugs => [.. Enum.GetNames<StrongBug>().Where(name => name != nameof(StrongBug.None))];

    [Fact]
    public void Every_history_should_be_linearizable() => Seeds.Run(
        output, "AKKAKV_STRONG_SEED", DefaultSeeds, (seed, trace) => StrongRun.Run(seed, trace: trace),
        "Found", "NotFound", "Written", "Deleted", "Added", "UnfitValue", "Acquired", "LeaseHeld", "PreconditionFailed", "NotEnoughReplicas",
        "sent again", "given up", "partition pulled", "purged", "disk lost", "disk restored", "recovered", "asked by an older ring");

    [Theory]
    [MemberData(nameof(Bugs))]
    [Trait("Category", "Slow")]
    public void Planted_bug_should_be_found(string name) =>
        Seeds.Find(output, name, (1, Seeds.Number("AKKAKV_STRONG_SEEDS") ?? SeedsForBugs), seed => StrongRun.Run(seed, Enum.Parse<StrongBug>(name)));
}
