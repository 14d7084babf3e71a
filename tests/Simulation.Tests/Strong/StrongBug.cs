namespace AkkaKv.Simulation.Tests;

/// <summary>Bugs in the consensus protocol for strong keys, planted to prove that the checker finds them.</summary>
internal enum StrongBug
{
    None,

    /// <summary>Replicas send promises before they are durable.</summary>
    PromiseToldBeforeSync,

    /// <summary>Replicas acknowledge accepts before they are durable.</summary>
    ConsentToldBeforeSync,

    /// <summary>Replicas return registers to readers before they are durable.</summary>
    ShownBeforeSync,

    /// <summary>A promise is reused for a second write, so two registers share a ballot.</summary>
    PromiseUsedTwice,

    /// <summary>A read trusts a single replica.</summary>
    ReadFromOneOwner,

    /// <summary>If a majority's records differ, a read returns the newest register without running consensus.</summary>
    ReadTakesNewest,

    /// <summary>A read shares the response of a read that started earlier.</summary>
    ReadJoinsEarlierOne,

    /// <summary>Conditions are evaluated against the coordinator's cached register.</summary>
    ConditionJudgedByMemory,

    /// <summary>Registers remember no writes.</summary>
    WritesForgotten,

    /// <summary>Registers do not remember rejected writes, although another attempt may be in flight.</summary>
    RefusalsForgotten,

    /// <summary>Registers do not record the stamps of the writes that they evict.</summary>
    ForgottenWithoutMark,

    /// <summary>A client does not mark its retries.</summary>
    RepetitionNotMarked,

    /// <summary>A client that got no response retries with a new write ID.</summary>
    LostAnswerCountsTwice,

    /// <summary>Each reader decides on its own whether a value has expired.</summary>
    ExpiryJudgedByReader,

    /// <summary>Leases expire by the wall clock.</summary>
    LeaseEndsByWallClock,

    /// <summary>A fallback node votes for an unreachable replica.</summary>
    StandInVotes,

    /// <summary>During a partition move, a majority of the old replicas is enough.</summary>
    OldOwnersDecide,

    /// <summary>During a partition move, a majority of the new replicas is enough.</summary>
    NewOwnersDecide,

    /// <summary>Replicas vote on requests from older rings.</summary>
    OlderRingServed,

    /// <summary>An old replica streams a partition before it has adopted the ring with the move.</summary>
    PulledBeforeFence,

    /// <summary>A new replica streams all rows, but starts voting before the keys are settled.</summary>
    MovedUnsettled,

    /// <summary>When a replica set shrinks sharply, the remaining replicas do not stream the others' data.</summary>
    ShorterListNotPulled,

    /// <summary>Replicas accept repaired records in violation of their promises.</summary>
    RepairIgnoresPromises,

    /// <summary>A deleted key is purged although some replicas lack its tombstone.</summary>
    PurgedByMajority,

    /// <summary>A deleted key is purged while a former replica still has a record of it.</summary>
    PurgedBesideStrayCopy,

    /// <summary>Replicas forget a key's promises when it is purged.</summary>
    PurgedWithoutRounds,

    /// <summary>Replicas forget a key's past writes when it is purged.</summary>
    PurgedWithoutStamps,

    /// <summary>A purged key's revisions restart from zero.</summary>
    PurgedWithoutRevisions,

    /// <summary>A replica that has lost its rows votes as if it never had any.</summary>
    EmptyDiskVotes,

    /// <summary>A replica that has lost its rows copies those of a single other replica, then votes.</summary>
    RebuiltFromOneOwner,

    /// <summary>A replica whose disk is an old backup keeps the backup's rows.</summary>
    RestoredCopyKeepsRows,

    /// <summary>A restored disk votes as soon as the confirmation timeout has elapsed.</summary>
    UnverifiedDiskVotes,

    /// <summary>After a recovery, a majority of the survivors decides at once.</summary>
    RecoveredWithoutGathering,

    /// <summary>After a recovery, revisions continue from those that the survivors hold.</summary>
    RecoveredWithoutRevisionFloor,

    // BuggyColdKeyNode plants the remaining bugs.

    /// <summary>After a failed accept phase, the proposer finds the same implicit promise and uses it again.</summary>
    FailedBallotReused,

    /// <summary>A proposer without a cached promise uses the promise that came with another process's write.</summary>
    ForeignPromiseUsed,

    /// <summary>A proposer takes the promise and the register from one replica instead of a majority.</summary>
    QueryTrustsOneOwner,

    /// <summary>A floor that a purge or another process has raised counts as this process's partition promise.</summary>
    ForeignFloorUsed,

    /// <summary>A key that is created without a prepare does not continue from the revisions of purged keys.</summary>
    QueryOmitsPurgedRevisions,

    /// <summary>A new owner adopts the floor, which rejects the copies of older keys, and does not settle those keys.</summary>
    FloorHidesMovedKey,

    /// <summary>A restored disk responds to queries before it is verified.</summary>
    UnverifiedDiskQueried,

    /// <summary>A key is created in the round above the floor, with an ID that only those of released processes can precede.</summary>
    CreatedAboveReleasedBallot,

    /// <summary>A key whose row holds only a promise counts as new, although a released process may have proposed with it.</summary>
    PromisedKeyCountsAsNew,
}
