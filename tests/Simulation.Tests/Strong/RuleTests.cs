using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Keys that become strong, and ordinary again, under faults. <c>AKKAKV_SEEDS=n</c> runs n seeds; <c>AKKAKV_SEED=n</c> runs only
/// seed n and prints its trace.
/// </summary>
[Trait("Category", "Slow")]
public sealed class RuleTests(ITestOutputHelper output)
{
    private const int DefaultSeeds = 12;
    private const int SeedsForBugs = 2_000;

    [Fact]
    public void Nothing_should_be_lost_when_keys_become_strong_or_ordinary() => Seeds.Run(
        output, "rule", DefaultSeeds, (seed, trace) => RuleRun.Run(seed, trace: trace),
        "Found", "Written", "RequestTimeout", "given up", "given", "partition pulled", "asked by an older ring", "answered strongly",
        "retried", "became strong during a move");

    [Fact]
    [Soak("strong-seeds")]
    [Trait("Kind", "PlantedBug")]
    public void Planted_bug_should_be_found() => Find(RuleBug.RetryGetsNewId);

    [Fact]
    [Soak("strong-seeds")]
    [Trait("Kind", "PlantedBug")]
    public void Rare_planted_bug_should_be_found() => Find(RuleBug.StrongAtOnce);

    private void Find(RuleBug bug) => Seeds.Find(output, bug.ToString(), (1, SeedsForBugs), seed => RuleRun.Run(seed, bug));
}
