using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary><c>AKKAKV_SEEDS=n</c> runs n seeds; <c>AKKAKV_SEED=n</c> runs only seed n and prints its trace.</summary>
[Trait("Category", "Slow")]
public sealed class MergeableSimulationTests(ITestOutputHelper output)
{
    [Fact]
    public void Every_addition_should_count_once_until_it_is_removed() => Seeds.Run(
        output, "mergeable", 50, (seed, trace) => MergeableRun.Run(seed, trace),
        "addition required", "change rejected", "siblings merged", "duplicate attempts", "concurrent delete", "fallback coordinator",
        "removal before its addition", "siblings with a pruned actor", "write hedged", "write IDs expired", "partition pulled",
        "addition expired", "addition outlived its own TTL", "siblings with an expired generation", "value became strong",
        "value became ordinary");

    [Theory]
    [InlineData(nameof(MergeableBug.DuplicatesNotCanceled), "more than once")]
    [InlineData(nameof(MergeableBug.WriterReusedAfterRetry), "more than once")]
    [InlineData(nameof(MergeableBug.RemovalWithoutRead), "still has")]
    [InlineData(nameof(MergeableBug.RemovalIgnoresContext), "has lost")]
    [InlineData(nameof(MergeableBug.SiblingsDropped), "has lost")]
    [InlineData(nameof(MergeableBug.ExpiryForgetsGenerations), "has lost")]
    [InlineData(nameof(MergeableBug.DeleteForgetsHistory), "still has")]
    [InlineData(nameof(MergeableBug.DeleteMissesStrongValue), "still has")]
    [Trait("Kind", "PlantedBug")]
    public void Client_responses_should_reveal(string bug, string symptom) =>
        Seeds.Find(output, bug, (1, 3_000), seed =>
        {
            var fault = Xunit.Record.Exception(() => MergeableRun.Run(seed, trace: null, Enum.Parse<MergeableBug>(bug)));
            if (fault?.Message.Contains(symptom, StringComparison.Ordinal) == true) throw fault;
        });
}
