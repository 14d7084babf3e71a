using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary>
/// Clients compete for one key after another while nodes pause and links fail, so that writes are hedged and attempts arrive late. Every
/// fourth seed also runs the slower <see cref="Checker"/>.
/// <c>AKKAKV_SEEDS=n</c> runs n seeds; <c>AKKAKV_SEED=n</c> runs only seed n and prints its trace.
/// </summary>
[Trait("Category", "Slow")]
public sealed class ClientOracleTests(ITestOutputHelper output)
{
    [Fact]
    public void Every_write_should_replace_only_what_its_writer_has_seen() => Seeds.Run(
        output, "oracle", 50, (seed, trace) => Simulation.RunContended(seed, trace, isModelled: seed % 4 == 0),
        "value kept", "value replaced", "siblings", "not found", "write hedged", "coordinator lost", "refused: Overdue",
        "write paced", "paced write rejected", "restarted peer avoided");

    [Fact]
    [Trait("Kind", "PlantedBug")]
    public void Oracle_should_find_a_rejected_write_that_runs_anyway() => Seeds.Find(output, nameof(PlantedBug.ShedWriteRunsAnyway), (1, 200), seed =>
    {
        var fault = Xunit.Record.Exception(() => Simulation.RunContended(seed, bug: PlantedBug.ShedWriteRunsAnyway, isModelled: false));
        if (fault?.Message.Contains("which was rejected", StringComparison.Ordinal) == true) throw fault;
    });

    [Theory]
    [InlineData(nameof(PlantedBug.RetryMarkIgnored))]
    [InlineData(nameof(PlantedBug.OverdueAttemptAccepted))]
    [InlineData(nameof(PlantedBug.WriteContextCoversSiblings))]
    [InlineData(nameof(PlantedBug.MissingKeyHasNoContext))]
    [Soak("ordinary-seeds")]
    [Trait("Kind", "PlantedBug")]
    public void Oracle_alone_should_find(string bug) => Seeds.Find(output, bug, (1, 2_000), seed =>
    {
        var fault = Xunit.Record.Exception(() => Simulation.RunContended(seed, bug: Enum.Parse<PlantedBug>(bug), isModelled: false));
        if (fault?.Message.Contains("which no writer had seen", StringComparison.Ordinal) == true) throw fault;
    });
}
