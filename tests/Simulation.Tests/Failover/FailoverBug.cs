namespace AkkaKv.Simulation.Tests;

/// <summary>Deliberate bugs that <see cref="FailoverRun"/> must detect.</summary>
internal enum FailoverBug
{
    None,

    /// <summary>A client leaves a tiebreaker only for its home.</summary>
    StaysAtTiebreaker,

    /// <summary>The hints of a lost member are forgotten.</summary>
    LostHintsForgotten,

    /// <summary>Nothing replaces the hints that a coordinator had not stored when it crashed.</summary>
    CrashIgnored,

    /// <summary>Nodes pass the requests of a pinned client to another data center.</summary>
    PinIgnored,
}
