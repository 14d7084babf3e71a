namespace AkkaKv.Simulation.Tests;

/// <summary>Mistakes in how strong keys are agreed on, planted to prove that the checker finds them.</summary>
internal enum StrongBug
{
    None,

    /// <summary>Owners tell promises that a crash can take back.</summary>
    PromiseToldBeforeSync,

    /// <summary>Owners consent to registers that a crash can take back.</summary>
    ConsentToldBeforeSync,

    /// <summary>Owners show registers to readers that a crash can take back.</summary>
    ShownBeforeSync,

    /// <summary>A promise that has served a write serves the next one too, so two registers have one ballot.</summary>
    PromiseUsedTwice,

    /// <summary>A read believes a single owner.</summary>
    ReadFromOneOwner,

    /// <summary>Where the owners of a majority differ, a read takes the newest register, and nobody agrees on it.</summary>
    ReadTakesNewest,

    /// <summary>A read takes the answer of one that had begun before.</summary>
    ReadJoinsEarlierOne,

    /// <summary>Whether a condition is met is judged by the register that the coordinator remembers.</summary>
    ConditionJudgedByMemory,

    /// <summary>Registers remember no writes.</summary>
    WritesForgotten,

    /// <summary>Registers remember no refused writes, though another copy of the request may be about.</summary>
    RefusalsForgotten,

    /// <summary>Registers do not note the stamps of the writes that they drop from their memory.</summary>
    ForgottenWithoutMark,

    /// <summary>A client does not say that it sends a write again.</summary>
    RepetitionNotMarked,

    /// <summary>A client that got no answer counts anew, with another write id.</summary>
    LostAnswerCountsTwice,

    /// <summary>Each reader judges by itself whether a value has expired.</summary>
    ExpiryJudgedByReader,

    /// <summary>A lease ends when the wall clock says so.</summary>
    LeaseEndsByWallClock,

    /// <summary>A node that is no owner votes for one that cannot be reached.</summary>
    StandInVotes,

    /// <summary>While a partition moves, a majority of its old owners is enough.</summary>
    OldOwnersDecide,

    /// <summary>While a partition moves, a majority of its new owners is enough.</summary>
    NewOwnersDecide,

    /// <summary>Owners vote by older rings.</summary>
    OlderRingServed,

    /// <summary>An old owner lets a partition be pulled before it goes by the ring with the move.</summary>
    PulledBeforeFence,

    /// <summary>A new owner pulls all rows, and keys are not settled before it counts.</summary>
    MovedUnsettled,

    /// <summary>Where a list of owners becomes much shorter, those that stay do not pull what the others have.</summary>
    ShorterListNotPulled,

    /// <summary>Owners take repaired records that they have promised not to accept.</summary>
    RepairIgnoresPromises,

    /// <summary>A deleted key is purged though not all owners have its tombstone.</summary>
    PurgedByMajority,

    /// <summary>A deleted key is purged while a former owner still has a record of it.</summary>
    PurgedBesideStrayCopy,

    /// <summary>Owners forget with a purged key what they had promised.</summary>
    PurgedWithoutRounds,

    /// <summary>Owners forget with a purged key which writes it had seen.</summary>
    PurgedWithoutStamps,

    /// <summary>The revisions of a purged key begin anew.</summary>
    PurgedWithoutRevisions,

    /// <summary>An owner that has lost its rows votes as if it had never had any.</summary>
    EmptyDiskVotes,

    /// <summary>An owner that has lost its rows takes those of a single other one, and votes.</summary>
    RebuiltFromOneOwner,

    /// <summary>An owner whose disk is an old copy keeps the rows of that copy.</summary>
    RestoredCopyKeepsRows,

    /// <summary>A restored disk votes as soon as the time limit for confirmations has passed.</summary>
    UnverifiedDiskVotes,

    /// <summary>After a recovery, a majority of the survivors decides at once.</summary>
    RecoveredWithoutGathering,

    /// <summary>After a recovery, revisions continue from those that the survivors hold.</summary>
    RecoveredWithoutRevisionFloor,
}
