namespace AkkaKv.Node;

/// <summary>The reasons to read from another replica. They add up, and a higher value is worse.</summary>
/// <remarks>The values are on the scale of the distances in <see cref="PeerRanking.Order"/>.</remarks>
[Flags]
internal enum ReplicaHealth
{
    Responsive = 0,

    /// <summary>It may have missed writes, or has recently delayed a request.</summary>
    Doubtful = 1,

    /// <summary>Its reads are consistently slower than those of another replica (<see cref="ReplicaSpeeds"/>).</summary>
    Slow = 4,

    /// <summary>It has just stopped responding, although the failure detector has no verdict yet.</summary>
    Silent = 8,

    /// <summary>It has rejected or delayed the read that is being planned.</summary>
    Failed = 16,

    Unreachable = 32,
}
