using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

[Trait("Category", "Slow")]
public sealed class FailoverSimulationTests(ITestOutputHelper output)
{
    [Fact]
    public void Every_seed_should_show_the_client_its_writes_and_bring_it_home() => Seeds.Run(
        output, "failover", 12, (seed, trace) => FailoverRun.Run(seed, trace), "failover 2", "failback", "left a tiebreaker", "hints taken over",
        "returned while a node stays down", "returned after a removal", "crashed before storing hints", "marked as remote",
        "pinned request failed", "condition failed", "deleted a key that another data center had not replicated");

    /// <summary>Each search starts at the seed that last exposed the bug. An outdated seed only makes it longer.</summary>
    [Theory]
    [InlineData(nameof(FailoverBug.StaysAtTiebreaker), 150)]
    [InlineData(nameof(FailoverBug.LostHintsForgotten), 3)]
    [InlineData(nameof(FailoverBug.CrashIgnored), 81)]
    [InlineData(nameof(FailoverBug.PinIgnored), 5)]
    public void Planted_bug_should_be_detected(string bug, int firstSeed) =>
        Seeds.Find(output, bug, (firstSeed, firstSeed + 150), seed => FailoverRun.Run(seed, null, Enum.Parse<FailoverBug>(bug)));
}
