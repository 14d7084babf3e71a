using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

[Trait("Category", "Slow")]
public sealed class HealingTests(ITestOutputHelper output)
{
    [Fact]
    public void Transactions_should_be_serializable_and_available_when_members_are_replaced() => Seeds.Run(
        output, "healing", 24, (seed, trace) => TransactionRun.Run(seed, trace, workload: "healing"),
        "replaced by a spare", "replaced by the other members", "replacement blocked", "backed up", "available with several nodes down");

    [Fact]
    public void Ordinary_keys_should_keep_acknowledged_writes_when_members_are_replaced() => Seeds.Run(
        output, "replacement", 20, Simulation.RunReplacing,
        "replaced by a spare", "replaced by the other members", "replaced after its return", "replaced again",
        "spare replaced during its rebuild");

    [Fact]
    public void Members_that_are_cut_off_together_should_lose_no_acknowledged_write() => Seeds.Run(
        output, "pairs", 20, (seed, trace) => Simulation.RunReplacingSeveral(seed, trace),
        "replaced as a pair", "network partition recognized");

    [Fact]
    [Trait("Kind", "PlantedBug")]
    public void Client_responses_should_reveal_sloppy_writes_without_a_third_copy() =>
        Seeds.Find(output, "no third copy", (1, 400), seed => Simulation.RunReplacingSeveral(seed, trace: null, skipsThirdCopies: true));
}
