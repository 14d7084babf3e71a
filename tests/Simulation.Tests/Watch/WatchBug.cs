namespace AkkaKv.Simulation.Tests;

/// <summary>Deliberate bugs that <see cref="WatchRun"/> must detect.</summary>
public enum WatchBug
{
    None,

    /// <summary>A change is resolved by an ordinary quorum read, which does not wait until a majority holds its result.</summary>
    ReadIsNotAgreed,

    /// <summary>A change of a strong key shows what the reporting owner has accepted.</summary>
    AcceptedValueShown,

    /// <summary>A log that has lost a token's changes replays nothing instead of rejecting the token.</summary>
    LostChangesIgnored,

    /// <summary>A token does not record when its watcher's values expire.</summary>
    ExpiryNotResumed,
}
