using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Identifies the owners that may have joined the ring too recently to accept writes.</summary>
/// <remarks>
/// A new member counts toward write quorums at once, but must first receive the ring, open its lanes and fetch the purge numbers. If
/// several join together, a partition can briefly lack both a quorum of its new owners and a fallback node. Writes then wait for them.
/// </remarks>
internal static class StartingOwners
{
    public const long ResendMilliseconds = 50;

    /// <summary>A joining member that is still unavailable this long after the latest ring change is treated like any other.</summary>
    public const long WindowMilliseconds = 10_000;

    public static bool Includes(Coordinator coordinator, ReplicaId owner) =>
        owner != coordinator.Environment.Self
        && coordinator.Ring!.StateOf(owner) == RingMemberState.Joining
        && coordinator.Now - coordinator.RingAdoptedAt < WindowMilliseconds;
}
