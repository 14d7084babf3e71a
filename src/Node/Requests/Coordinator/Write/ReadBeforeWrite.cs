using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides whether a coordinator must read a key's replicas before it assigns a dot to a write.</summary>
internal static class ReadBeforeWrite
{
    /// <summary>
    /// A put without a context supersedes what the local replica holds, so it needs no read unless that replica may be missing writes. A
    /// delete or removal without a context always reads, because it must also supersede what was acknowledged elsewhere.
    /// </summary>
    public static bool IsRequired(CoordinatorEnvironment environment, Ring ring, in WriteIntent write, bool hasContext) =>
        write.IsConditional
        || NeedsLatestTimestamp(environment.Self, ring, write)
        || NeedsOwnerQuorum(environment, write)
        || (!hasContext && (write.Request is Delete || write.IsBlindRemoval || MayHaveMissedWrites(environment, ring, write)));

    /// <summary>
    /// True if a read is worth a short wait. A retry looks for <see cref="RetryMarks"/>, and a write that supersedes a single dot can do so
    /// only if the local replica holds that version.
    /// </summary>
    public static bool IsUseful(in WriteIntent write, Dot ownDot) => write.Id.IsRetry || ownDot != default;

    /// <summary>
    /// True if a removal should read a quorum in every data center. It leaves no horizon like a delete's, so it can remove only the
    /// additions that it finds. It does not depend on the other data centers, and waits only briefly for them.
    /// </summary>
    public static bool ReadsAllDataCenters(CoordinatorEnvironment environment, Ring ring, in WriteIntent write) =>
        write.IsBlindRemoval && ring.DataCenters.Length > 1
        && ring.RequirementOf(
            ring.PartitionOf(write.Token), Consistency.EachQuorum, ring.Document.ReadQuorum, ring.DataCenterOf(environment.Self))
            .Unreachable(environment.IsReachable) is null;

    /// <summary>
    /// Under last-write-wins, the new timestamp must exceed that of every superseded version. No clock can guarantee that, so versions that
    /// this replica may not hold are read first. The first owner holds all writes without a context, because it coordinates them.
    /// </summary>
    public static bool NeedsLatestTimestamp(ReplicaId self, Ring ring, in WriteIntent write) =>
        write.Policy == ConflictPolicy.LastWriteWins && (write.HasContext || ring.OwnerIdsOf(ring.PartitionOf(write.Token))[0] != self);

    /// <summary>
    /// After the clocks have been set back, a last-write-wins write would lose against an older version that it has not seen. It must
    /// therefore read a quorum of the key's owners, and fallback nodes do not count.
    /// </summary>
    public static bool NeedsOwnerQuorum(CoordinatorEnvironment environment, in WriteIntent write) =>
        write.Policy == ConflictPolicy.LastWriteWins && environment.Clocks.FutureTimestampsMilliseconds > 0;

    /// <summary>True if another node may have coordinated writes of this key that have not arrived here yet.</summary>
    private static bool MayHaveMissedWrites(CoordinatorEnvironment environment, Ring ring, in WriteIntent write)
    {
        var (self, index) = (environment.Self, ring.PartitionOf(write.Token));
        if (GroupMasks.SlotOf(ring.OwnerIdsOf(index).AsSpan(), self) < 0 || environment.IsCatchingUp(write.Token)) return true;

        // A partition move has just made this node the key's coordinator.
        var partition = ring.PartitionAt(index);
        if (partition.Phase == MovePhase.Moved && ring.Document.Members[partition.Owners[0]].ReplicaId != self) return true;

        // The usual coordinator was skipped because it is catching up, but other routers may still be using it.
        return Routing.SelectCoordinator(ring, write.Token, write.Request, self, environment.IsReachable, isBehind: _ => false) != self;
    }
}
