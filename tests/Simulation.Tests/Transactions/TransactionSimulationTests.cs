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
    [InlineData(TransactionBug.ReadPassesIntent, "skew", 24)]
    [InlineData(TransactionBug.ValidationPrecedesStage, "skew", 3)]
    [InlineData(TransactionBug.ValidationPassesIntent, "skew", 3)]
    [InlineData(TransactionBug.MissingKeyHasNoRevision, "flip", 2710)]
    [InlineData(TransactionBug.StageIgnoresRevision, "counters", 6)]
    [InlineData(TransactionBug.StageHasNoWriteId, "overwrite", 60)]
    [InlineData(TransactionBug.ResolveAppliesAnyIntent, "counters", 16)]
    [InlineData(TransactionBug.RecoveryKeepsDecisionKey, "counters", 1166)]
    [InlineData(TransactionBug.UncertainDecisionIsRolledBack, "counters", 873)]
    [InlineData(TransactionBug.UnresolvedDecisionKeyIsReused, "counters", 1059)]
    [InlineData(TransactionBug.UnresolvedDecisionKeyIsRetired, "counters", 161)]
    [InlineData(TransactionBug.ExpiryDropsIntent, "expiry", 133)]
    [InlineData(TransactionBug.PurgeDropsIntent, "conditions", 16)]
    [InlineData(TransactionBug.RetryIgnoresReceipt, "rule", 122)]
    [InlineData(TransactionBug.FailedRetryLeavesNoReceipt, "backup", 1500)]
    [InlineData(TransactionBug.RequestOutlivesReceipt, "counters", 13)]
    [InlineData(TransactionBug.ListingPassesIntent, "counters", 9)]
    [InlineData(TransactionBug.NoBeforeImage, "backup", 1)]
    [InlineData(TransactionBug.WriteDropsBeforeImage, "counters", 121)]
    [InlineData(TransactionBug.ReleasedProposerDropsIntent, "counters", 17)]
    [InlineData(TransactionBug.MoveDropsIntent, "counters", 71)]
    [InlineData(TransactionBug.RuleChangeSkipsDrain, "rule", 5)]
    [InlineData(TransactionBug.IntentIsNeverRecovered, "counters", 3)]
    [InlineData(TransactionBug.PipelineIsReordered, "pipelines", 7)]
    [InlineData(TransactionBug.NoBeforeImage, "collections", 81)]
    [InlineData(TransactionBug.SweepOverlooksRename, "collections", 73)]
    [InlineData(TransactionBug.TrimLeavesNoAnchor, "collections", 101)]
    [InlineData(TransactionBug.ForwardedRequestIsNotSettled, "collections", 39)]
    [InlineData(TransactionBug.SettlingLeavesNoReceipt, "collections", 34)]
    [InlineData(TransactionBug.VectorTrustsOneReplica, "snapshots", 3)]
    [InlineData(TransactionBug.VectorPassesIntent, "snapshots", 5)]
    [InlineData(TransactionBug.PipelineKeepsLaterKeys, "snapshots", 1)]
    [InlineData(TransactionBug.ChainTrustsCarriedValue, "chains", 247)]
    [InlineData(TransactionBug.ChainReusesDecisionEarly, "chains", 130)]
    [InlineData(TransactionBug.RecoverySkipsKeyList, "large", 8)]
    [InlineData(TransactionBug.OutageKeepsSnapshotFlag, "outages", 32)]
    [Soak("strong-seeds")]
    public void Planted_bug_should_be_found(TransactionBug bug, string workload, int likelySeed)
    {
        var last = 0;
        Seeds.Find(output, bug.ToString(), (likelySeed, likelySeed + 10_000), seed => TransactionRun.Run(last = seed, bug: bug, workload: workload));

        // The same seed must pass without the bug.
        Assert.NotEmpty(TransactionRun.Run(last, workload: workload));
    }
}
