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
}
