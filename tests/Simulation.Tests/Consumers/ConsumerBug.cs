namespace AkkaKv.Simulation.Tests;

/// <summary>Deliberate bugs that <see cref="ConsumerRun"/> must detect.</summary>
public enum ConsumerBug
{
    None,

    /// <summary>A batch counts as done although the handler's token was canceled.</summary>
    CanceledBatchCheckpointed,

    /// <summary>A consumer counts as started before it has fixed its position.</summary>
    StartFixedLate,

    /// <summary>The checkpoint of a listing has no token, so the next worker misses the deletion of a key that was listed.</summary>
    ListingHasNoToken,
}
