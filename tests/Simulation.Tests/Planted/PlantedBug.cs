namespace AkkaKv.Simulation.Tests;

/// <summary>Bugs that are injected deliberately, to prove that the checker finds them.</summary>
internal enum PlantedBug
{
    None,

    /// <summary>A replica acknowledges writes that it did not store.</summary>
    AcknowledgedAndDropped,

    /// <summary>A replica acknowledges writes before they are synced.</summary>
    AcknowledgedBeforeSync,

    /// <summary>A replica immediately acknowledges a record that it already holds, even if that record is not synced yet.</summary>
    AcknowledgedByUnsynced,

    /// <summary>A disk loses rows and dot counters are reused without a new dot epoch.</summary>
    DotForgotten,

    /// <summary>A node keeps its old dot epoch after a crash.</summary>
    EpochNotRaisedAfterCrash,

    /// <summary>Only the latest of several concurrent siblings is kept.</summary>
    SiblingsDropped,

    /// <summary>A fallback node responds "not found" on behalf of an unreachable owner.</summary>
    FallbackSpeaksForOwner,

    /// <summary>A write without a context does not supersede what its replica holds.</summary>
    BlindWriteSupersedesNothing,

    /// <summary>A write with a context supersedes all that its replica holds, seen or not.</summary>
    ContextSupersedesAll,

    /// <summary>A put without a context supersedes all of its replica's versions under the keep-concurrent policy.</summary>
    PutEndsWhatItHasNotSeen,

    /// <summary>The router gives a retried write a new write ID.</summary>
    RetryAsNewWrite,

    /// <summary>The router does not mark a write as a retry, although a lost owner may have applied it.</summary>
    RetryNotMarked,

    /// <summary>The router drops the context of a read.</summary>
    FloorIgnored,

    /// <summary>Coordinators assign timestamps and evaluate expiry regardless of clock skew.</summary>
    ClockIgnored,

    /// <summary>Compaction drops expired values without checking for clock skew.</summary>
    CompactionTrustsItsClock,

    /// <summary>Compaction drops whole expired records, which resurrects the versions that they superseded.</summary>
    ShellDropped,

    /// <summary>One node ignores the last-write-wins policy.</summary>
    PolicyForgotten,

    /// <summary>A hint is removed when its target acknowledges any version of the key.</summary>
    HintRemovedForAnotherVersion,

    /// <summary>When hint storage is full, a partition's hints are dropped instead of being collapsed into a range.</summary>
    HintsDroppedWhenFull,

    /// <summary>A coordinator does not store the hints that belong with its local record.</summary>
    CoordinatorKeepsNoHint,

    /// <summary>A replica does not report versions that an incoming write has not seen.</summary>
    UnseenNotTold,

    /// <summary>The row cache keeps a row's previous record after a commit.</summary>
    StaleCacheEntry,

    /// <summary>A store confirms the digest of a record that it does not hold.</summary>
    WrongDigestConfirmed,

    /// <summary>A read returns to its pool while replica requests still refer to it, so their responses reach its next use.</summary>
    OperationReusedTooEarly,

    /// <summary>
    /// A restarted node considers itself caught up after the first hint report from any peer. Covered by <see cref="HintScenarios"/>.
    /// </summary>
    CaughtUpTooEarly,

    /// <summary>Replicas accept requests that were routed under an older ring. Covered by <see cref="MoveScenarios"/>.</summary>
    MoveFenceIgnored,

    /// <summary>
    /// Owners stream a partition before adopting the ring that moves it. Random runs rarely expose this, so <see cref="MoveScenarios"/>
    /// covers it.
    /// </summary>
    MovePulledBeforeFence,

    /// <summary>An old owner hands off and drops a partition while it still serves its reads. Covered by <see cref="MovingTests"/>.</summary>
    RangeDroppedEarly,

    /// <summary>A pull resumes after the last row that it received, not the last durable one. Covered by <see cref="MovingTests"/>.</summary>
    PullResumesAfterReceivedRow,

    /// <summary>
    /// Replicas send a strong key's promise before it is synced. This and the following bugs are used by <see cref="StrongBug"/>.
    /// </summary>
    PromiseToldBeforeSync,

    /// <summary>Replicas acknowledge a strong key's accepted value before it is synced.</summary>
    ConsentToldBeforeSync,

    /// <summary>Replicas expose unsynced data to readers.</summary>
    ShownBeforeSync,

    /// <summary>The owners that remain when the number of replicas shrinks do not pull from the others.</summary>
    RemainingOwnerDoesNotPull,

    /// <summary>A repair stores a register although the replica has promised a higher ballot.</summary>
    RepairIgnoresPromises,

    /// <summary>A listing advances beyond the end of an index page. This and the next three bugs are used by <see cref="ListingTests"/>.</summary>
    ListingPassesShortPage,

    /// <summary>A listing takes its candidates from the coordinator's own index instead of from a quorum.</summary>
    OwnIndexSpeaksForAll,

    /// <summary>Owners that await hints from fallback nodes form the quorum of a listing.</summary>
    ListingIgnoresHints,

    /// <summary>An owner assumes that the members that it cannot reach hold no hints for it.</summary>
    ListingIgnoresUnreachableMembers,

    /// <summary>A restarted node uses a key index that ends before the commit log begins. Covered by <see cref="KeyIndexBugTests"/>.</summary>
    KeyIndexGapIgnored,

    /// <summary>Rows that bypass the commit log are not added to the key index. Covered by <see cref="KeyIndexBugTests"/>.</summary>
    KeyIndexMissesBulkLoad,

    /// <summary>
    /// A late first attempt replaces the siblings of its hedge. This and the following bugs are used by <see cref="ClientOracleTests"/>.
    /// </summary>
    RetryMarkIgnored,

    /// <summary>An attempt replaces whatever its replica holds, however long it was delayed.</summary>
    OverdueAttemptAccepted,

    /// <summary>The context in a write's response also covers the write's siblings.</summary>
    WriteContextCoversSiblings,

    /// <summary>A missing key has an empty context, so a write with it replaces everything.</summary>
    MissingKeyHasNoContext,

    /// <summary>A write that has waited too long for its paced key is rejected, but then runs anyway.</summary>
    ShedWriteRunsAnyway,

    /// <summary>A relay acknowledges a write for its targets when it passes it on. This and the next bugs are used by <see cref="RelayTests"/>.</summary>
    RelayAcknowledgesForTargets,

    /// <summary>A write that a relay has passed on is accepted whatever its purge number.</summary>
    RelayedWriteIgnoresPurges,

    /// <summary>A new owner lets its neighbors copy a partition that it has not fully received.</summary>
    ImporterServesUnfinishedPull,

    /// <summary>A replica omits the keys whose terms it does not know. This and the next bugs are used by <see cref="QuerySimulationTests"/>.</summary>
    UnsortedKeysIgnored,

    /// <summary>Rows that bypass the commit log are not added to the field indexes.</summary>
    FieldsMissBulkLoad,

    /// <summary>Some batches do not note their changes to the field indexes.</summary>
    FieldChangesNotNoted,
}
