using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Identifies the owners that may have joined the ring too recently to accept writes or to vote.</summary>
/// <remarks>
/// A new member counts toward write quorums and majorities at once, but must first receive the ring, open its lanes and fetch the purge
/// numbers. If several join together, a partition can briefly lack a quorum of its new owners. Requests then wait for them.
/// </remarks>
internal static class StartingOwners
{
    public const long ResendMilliseconds = 50;

    /// <summary>A joining member that is still unavailable this long after the latest ring change is treated like any other.</summary>
    public const long WindowMilliseconds = 10_000;

    public static bool Includes(Coordinator coordinator, ReplicaId owner) =>
        owner != coordinator.Environment.Self && Includes(coordinator.Ring!, coordinator.Now - coordinator.RingAdoptedAt, owner);

    /// <summary>True if a request was rejected for lack of a majority that the starting owners of its key would complete.</summary>
    /// <param name="failure">The rejection.</param>
    /// <param name="ring">The ring.</param>
    /// <param name="ringAge">The milliseconds since this node adopted the ring.</param>
    /// <param name="token">The key's token.</param>
    /// <param name="isReachable">Whether an owner can be reached.</param>
    public static bool MayResolve(RequestFailure? failure, Ring ring, long ringAge, Token token, Func<ReplicaId, bool> isReachable)
    {
        if (failure is not NotEnoughReplicas { CauseCode: not CauseCode.ReadOnlyReplica } few) return false;
        var partition = ring.PartitionOf(token);
        return few.Level == Consistency.Quorum
            && ring.WriteOwnerIdsOf(partition).Any(IsStarting)
            && ring.MajorityOf(partition).Unreachable(owner => isReachable(owner) || IsStarting(owner)) is null;

        bool IsStarting(ReplicaId owner) => Includes(ring, ringAge, owner);
    }

    private static bool Includes(Ring ring, long ringAge, ReplicaId owner) =>
        ringAge < WindowMilliseconds && ring.StateOf(owner) == RingMemberState.Joining;
}
