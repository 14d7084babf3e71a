using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Whether a coordinator may answer at all, given its clock and its ring. If its clock is off, or a record names a member that its ring does not
/// know, the request goes to another owner.
/// </summary>
internal static class Verdict
{
    /// <summary>What to answer instead of showing a record, else null.</summary>
    /// <param name="environment">The coordinator's environment, with its clock.</param>
    /// <param name="ring">The newest ring that this node has.</param>
    /// <param name="shown">The record to be shown, or to be checked against a condition.</param>
    public static RequestFailure? Validate(CoordinatorEnvironment environment, Ring ring, Record? shown) =>
        shown is null ? null
        : !ring.Seal.Knows(shown.Vector) ? new StaleRing(ring.Epoch)
        : shown.DependsOnClock() && !environment.Clocks.MayJudge ? Off(environment, ring)
        : null;

    /// <summary>What to answer to a write that needs a timestamp or an expiry, if the clock is off; else null.</summary>
    /// <remarks>
    /// For a timestamp only a clock that is ahead does harm. For an expiry both directions do: one set by a clock that is behind would be over
    /// too early for the other nodes, and the write lost.
    /// </remarks>
    public static ClockOff? Validate(CoordinatorEnvironment environment, Ring ring, WriteRequest request, ConflictPolicy policy)
    {
        var isRefused = (policy == ConflictPolicy.LastWriteWins && !environment.Clocks.MayStamp)
            || (request is Put { TimeToLive: not null } && !environment.Clocks.MayJudge);
        return isRefused ? Off(environment, ring) : null;
    }

    private static ClockOff Off(CoordinatorEnvironment environment, Ring ring)
    {
        environment.Meters.ClockRefusals.Add(1);
        return environment.Clocks.Off(ring.NameOf(environment.Self));
    }
}
