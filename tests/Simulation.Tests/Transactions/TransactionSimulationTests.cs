using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary><c>AKKAKV_TRANSACTION_SEEDS=n</c> runs n seeds; <c>AKKAKV_TRANSACTION_SEED=n</c> runs only seed n and prints its trace.</summary>
public sealed class TransactionSimulationTests(ITestOutputHelper output)
{
    [Fact]
    public void Every_history_should_be_strictly_serializable_and_leave_no_garbage() => Seeds.Run(
        output, "AKKAKV_TRANSACTION_SEED", 90, (seed, trace) => TransactionRun.Run(seed, trace),
        "Transact: Transacted", "Transact: ConditionFailed", "body: Transacted", "stage: Conflict", "lock: Done", "lock: Conflict", "lock: Blocked",
        "retried", "listed", "backed up", "drained", "purged", "partition pulled");

    [Theory]
    [InlineData(TransactionBug.ReadPassesIntent, "skew", 1)]
    [InlineData(TransactionBug.ValidationPrecedesStage, "skew", 1)]
    [InlineData(TransactionBug.ValidationPassesIntent, "skew", 1)]
    [InlineData(TransactionBug.MissingKeyHasNoRevision, "flip", 1)]
    [InlineData(TransactionBug.StageIgnoresRevision, "counters", 1)]
    [InlineData(TransactionBug.StageHasNoWriteId, "overwrite", 1)]
    [InlineData(TransactionBug.ResolveAppliesAnyIntent, "counters", 1)]
    [InlineData(TransactionBug.RecoveryKeepsDecisionKey, "counters", 1)]
    [InlineData(TransactionBug.UncertainDecisionIsRolledBack, "counters", 1)]
    [InlineData(TransactionBug.UnresolvedDecisionKeyIsReused, "counters", 1)]
    [InlineData(TransactionBug.UnresolvedDecisionKeyIsRetired, "counters", 1)]
    [InlineData(TransactionBug.ExpiryDropsIntent, "expiry", 1)]
    [InlineData(TransactionBug.PurgeDropsIntent, "conditions", 1)]
    [InlineData(TransactionBug.RetryIgnoresReceipt, "rule", 1)]
    [InlineData(TransactionBug.FailedRetryLeavesNoReceipt, "backup", 1)]
    [InlineData(TransactionBug.RequestOutlivesReceipt, "counters", 1)]
    [InlineData(TransactionBug.ListingPassesIntent, "counters", 1)]
    [InlineData(TransactionBug.NoBeforeImage, "backup", 1)]
    [InlineData(TransactionBug.WriteDropsBeforeImage, "counters", 1)]
    [InlineData(TransactionBug.ReleasedProposerDropsIntent, "counters", 1)]
    [InlineData(TransactionBug.MoveDropsIntent, "counters", 1)]
    [InlineData(TransactionBug.RuleChangeSkipsDrain, "rule", 1)]
    [InlineData(TransactionBug.IntentIsNeverRecovered, "counters", 1)]
    public void Planted_bug_should_be_found(TransactionBug bug, string workload, int likelySeed) =>
        Seeds.Find(output, bug.ToString(), (likelySeed, likelySeed + 3_000), seed => TransactionRun.Run(seed, bug: bug, workload: workload));
}
