using Xunit.Abstractions;

namespace AkkaKv.Simulation.Tests;

/// <summary><c>AKKAKV_SEEDS=n</c> runs n seeds; <c>AKKAKV_SEED=n</c> runs only seed n and prints its trace.</summary>
[Trait("Category", "Slow")]
public sealed class TransactionSimulationTests(ITestOutputHelper output)
{
    [Fact]
    public void Every_history_should_be_strictly_serializable_and_leave_no_garbage() => Seeds.Run(
        output, "transaction", 60, (seed, trace) => TransactionRun.Run(seed, trace),
        "Transact: Transacted", "Transact: ConditionFailed", "body: Transacted", "stage: Conflict", "lock: Done", "lock: Conflict", "lock: Blocked",
        "retried", "listed", "backed up", "drained", "purged", "partition pulled", "pipelined: answered",
        "vector: settled", "vector: unsettled", "vector read from disk",
        "vectored step: Done", "vectored step: Conflict", "vectored step: NotApplied", "chained: Done", "chained: Conflict");

    [Fact]
    [Soak("strong-seeds")]
    public void Collections_should_be_strictly_serializable_and_leave_no_orphaned_page() => Seeds.Run(
        output, "collection", 30, (seed, trace) => TransactionRun.Run(seed, trace, workload: "collections"),
        "pipelined: answered", "backed up pages", "subtree swept", "anchor deleted", "purged", "partition pulled",
        "forwarded: ForwardedReplies", "forwarded: delayed", "forwarded: duplicated", "forwarded: response lost");

    [Fact]
    [Soak("strong-seeds")]
    public void Large_transactions_should_be_strictly_serializable_when_they_are_staged_in_slices() => Seeds.Run(
        output, "large", 50, (seed, trace) => TransactionRun.Run(seed, trace, workload: "large"),
        "key list", "key list recovered", "key list: List", "key list: Set", "key list: SortedSet", "key list: Hash", "key list: Stream",
        "stale members", "pages gathered", "lock: Blocked", "backed up pages", "partition pulled");

    [Fact]
    public void Backups_should_not_tear_when_transactions_cannot_read_their_marker() => Seeds.Run(
        output, "marker", 10, (seed, trace) => TransactionRun.Run(seed, trace, workload: "outages"), "backed up", "SnapshotLost");

    [Theory]
    [InlineData(TransactionBug.ReadPassesIntent, "skew")]
    [InlineData(TransactionBug.ValidationPrecedesStage, "skew")]
    [InlineData(TransactionBug.ValidationPassesIntent, "skew")]
    [InlineData(TransactionBug.MissingKeyHasNoRevision, "flip")]
    [InlineData(TransactionBug.StageIgnoresRevision, "counters")]
    [InlineData(TransactionBug.StageHasNoWriteId, "overwrite")]
    [InlineData(TransactionBug.ResolveAppliesAnyIntent, "counters")]
    [InlineData(TransactionBug.RecoveryKeepsDecisionKey, "counters")]
    [InlineData(TransactionBug.UncertainDecisionIsRolledBack, "counters")]
    [InlineData(TransactionBug.UnresolvedDecisionKeyIsReused, "counters")]
    [InlineData(TransactionBug.UnresolvedDecisionKeyIsRetired, "counters")]
    [InlineData(TransactionBug.ExpiryDropsIntent, "expiry")]
    [InlineData(TransactionBug.PurgeDropsIntent, "conditions")]
    [InlineData(TransactionBug.RetryIgnoresReceipt, "rule")]
    [InlineData(TransactionBug.FailedRetryLeavesNoReceipt, "backup")]
    [InlineData(TransactionBug.RequestOutlivesReceipt, "counters")]
    [InlineData(TransactionBug.ListingPassesIntent, "counters")]
    [InlineData(TransactionBug.NoBeforeImage, "backup")]
    [InlineData(TransactionBug.WriteDropsBeforeImage, "counters")]
    [InlineData(TransactionBug.ReleasedProposerDropsIntent, "counters")]
    [InlineData(TransactionBug.MoveDropsIntent, "counters")]
    [InlineData(TransactionBug.RuleChangeSkipsDrain, "rule")]
    [InlineData(TransactionBug.IntentIsNeverRecovered, "counters")]
    [InlineData(TransactionBug.PipelineIsReordered, "pipelines")]
    [InlineData(TransactionBug.NoBeforeImage, "collections")]
    [InlineData(TransactionBug.SweepOverlooksRename, "collections")]
    [InlineData(TransactionBug.TrimLeavesNoAnchor, "collections")]
    [InlineData(TransactionBug.ForwardedRequestIsNotSettled, "collections")]
    [InlineData(TransactionBug.SettlingLeavesNoReceipt, "collections")]
    [InlineData(TransactionBug.VectorTrustsOneReplica, "snapshots")]
    [InlineData(TransactionBug.VectorPassesIntent, "snapshots")]
    [InlineData(TransactionBug.PipelineKeepsLaterKeys, "snapshots")]
    [InlineData(TransactionBug.ChainTrustsCarriedValue, "chains")]
    [InlineData(TransactionBug.ChainReusesDecisionEarly, "chains")]
    [InlineData(TransactionBug.RecoverySkipsKeyList, "large")]
    [InlineData(TransactionBug.OutageKeepsSnapshotFlag, "outages")]
    [Soak("strong-seeds")]
    [Trait("Kind", "PlantedBug")]
    public void Planted_bug_should_be_found(TransactionBug bug, string workload)
    {
        var last = 0;
        Seeds.Find(output, $"{bug} in {workload}", (1, 10_000), seed => TransactionRun.Run(last = seed, bug: bug, workload: workload));

        // The same seed must pass without the bug.
        Assert.NotEmpty(TransactionRun.Run(last, workload: workload));
    }
}
