using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

[Trait("Category", "Slow")]
public sealed class ConditionSimulationTests(ITestOutputHelper output)
{
    [Fact]
    public void Every_condition_should_succeed_once_and_no_retry_should_replace_a_later_write() => Seeds.Run(
        output, "condition", 100, (seed, trace) => ConditionRun.Run(seed, ConditionBug.None, trace),
        "condition succeeded", "local condition succeeded", "condition met a rival", "conditional write: PreconditionFailed",
        "conditional write: NotEnoughReplicas", "ring changed", "later write kept", "retry became a sibling", "retry not applied",
        "deleted value stayed deleted", "replaced value stayed replaced");

    [Theory]
    [Trait("Kind", "PlantedBug")]
    [InlineData(nameof(ConditionBug.ConditionIsAdvisory), "succeeded twice")]
    [InlineData(nameof(ConditionBug.MajorityIsLocal), "succeeded twice")]
    [InlineData(nameof(ConditionBug.RivalNotReported), "succeeded twice")]
    [InlineData(nameof(ConditionBug.KeyNotLocked), "in a healthy cluster")]
    [InlineData(nameof(ConditionBug.RetryHasNoAge), "replaced a later write")]
    [InlineData(nameof(ConditionBug.ReplacedWriteForgotten), "brought back")]
    public void Clients_should_notice(string bug, string symptom) => Seeds.Find(output, bug, (1, 2_000), seed =>
    {
        var fault = Xunit.Record.Exception(() => ConditionRun.Run(seed, Enum.Parse<ConditionBug>(bug), trace: null));
        if (fault?.Message.Contains(symptom, StringComparison.Ordinal) == true) throw fault;
    });
}
