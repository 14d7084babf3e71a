namespace AkkaKv.Simulation.Tests;

/// <summary>Bugs planted in purges to prove that the explorer finds them.</summary>
internal enum PurgeBug
{
    None,

    /// <summary>The purge number is not raised, so a record read before a purge is still accepted after it.</summary>
    NumberNotRaised,

    /// <summary>A record with dots from the current epoch is removed without closing the epoch.</summary>
    EpochNotRaised,

    /// <summary>A replica removes its current record without checking that it is unchanged.</summary>
    HashNotChecked,

    /// <summary>Members that are not replicas of the partition are skipped.</summary>
    MemberNotAsked,

    /// <summary>A replica lists its records without waiting for writes that it accepted under the older number.</summary>
    NotSettled,

    /// <summary>A member that still assigns dots is pruned like a former one.</summary>
    PresentMemberPruned,

    /// <summary>A vector is pruned although the replicas hold different records.</summary>
    VectorsNotCompared,

    /// <summary>The replicas' records are compared only after the purge number was raised.</summary>
    VectorsComparedLate,

    /// <summary>A coordinator sends a record to a fallback node without marking it.</summary>
    FallbackNotMarked,

    /// <summary>A replica does not mark a fallback coordinator that reads it.</summary>
    ReaderNotMarked,

    /// <summary>A new owner does not mark the owner that it replaces.</summary>
    FormerOwnerNotMarked,

    /// <summary>A coordinator sends a record from before a purge to a fallback node, which has not taken part in that purge.</summary>
    StaleRecordSent,

    /// <summary>A survey counts an absent member as holding nothing.</summary>
    AbsentMemberSurveyed,
}
