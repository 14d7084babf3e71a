namespace AkkaKv.Node;

/// <summary>How far a member's leave has progressed, in order.</summary>
internal enum LeaveStage
{
    /// <summary>It is not leaving, or still serves reads.</summary>
    Serving,

    /// <summary>It serves no reads, but still receives writes. The next ring can remove it.</summary>
    ServesNoReads,

    /// <summary>No partition needs it anymore.</summary>
    OwnsNothing,
}
