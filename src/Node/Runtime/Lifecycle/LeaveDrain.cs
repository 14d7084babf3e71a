namespace AkkaKv.Node;

/// <summary>Keeps a leaving node in the ring until load balancers have had the drain time to move their clients. Thread-safe.</summary>
/// <remarks>
/// A node exits as soon as it is removed from the ring, so it cannot drain afterward. The drain begins when its last partition is
/// <em>moved</em>, because the next ring can remove it. It does not begin earlier, because a transfer can take hours, and a draining node
/// keeps no HTTP connection open.
/// </remarks>
internal sealed class LeaveDrain(NodeContext node)
{
    private const long NotDraining = long.MinValue;

    private long _startedAt = NotDraining;

    /// <summary>True once the node is leaving and its partitions have moved, unless the drain time is zero.</summary>
    public bool HasBegun => Volatile.Read(ref _startedAt) != NotDraining;

    /// <summary>True while the drain time has not passed, so that the node must not be removed yet.</summary>
    public bool IsPending =>
        Volatile.Read(ref _startedAt) is not NotDraining and var startedAt && node.Time.GetElapsedTime(startedAt) < node.Settings.DrainTime;

    /// <summary>Call before the ring is published.</summary>
    public void Use(Ring ring)
    {
        if (node.Settings.DrainTime == TimeSpan.Zero || ring.MemberOf(node.Self) is null) return;
        if (ring.LeaveStageOf(node.Self) == LeaveStage.Serving) Volatile.Write(ref _startedAt, NotDraining);
        else if (!HasBegun) Volatile.Write(ref _startedAt, node.Time.GetTimestamp());
    }
}
