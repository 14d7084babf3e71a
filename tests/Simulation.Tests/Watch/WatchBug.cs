namespace AkkaKv.Simulation.Tests;

/// <summary>Deliberate bugs that <see cref="WatchRun"/> must detect.</summary>
public enum WatchBug
{
    None,

    /// <summary>A change is resolved by an ordinary quorum read, which does not wait until a majority holds its result.</summary>
    ReadIsNotAgreed,

    /// <summary>A change of a strong key shows what the reporting owner has accepted.</summary>
    AcceptedValueShown,

    /// <summary>A log that has lost a token's changes does not report the gap.</summary>
    LostChangesIgnored,

    /// <summary>A token does not record when its watcher's values expire.</summary>
    ExpiryNotResumed,

    /// <summary>A page of a feed's expiry index lacks its first entry.</summary>
    ExpiryEntrySkipped,

    /// <summary>A log claims that its first page is the last.</summary>
    ReplayEndsEarly,

    /// <summary>A member acknowledges the log of a leaving one without storing it.</summary>
    InheritedLogDropped,
}
