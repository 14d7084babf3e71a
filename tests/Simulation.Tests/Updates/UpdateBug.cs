namespace AkkaKv.Simulation.Tests;

/// <summary>A deliberate bug in the updates of a <see cref="CountingClient"/>.</summary>
internal enum UpdateBug
{
    None,

    /// <summary>An update starts from whatever its read returns.</summary>
    LastWriteForgotten,

    /// <summary>An update runs its function again after a write with an unknown outcome.</summary>
    TimeoutTakenForConflict,

    /// <summary>An update never drops its condition.</summary>
    ConditionRequired,
}
