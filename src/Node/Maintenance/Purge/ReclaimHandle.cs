namespace AkkaKv.Node;

/// <summary>Space reclamation, for its actor, the admin API, the findings and the metrics. Thread-safe.</summary>
internal sealed class ReclaimHandle(NodeContext node, NodeDisk disk, PeerTable peers, QueryMemberCompaction ask)
{
    /// <summary>Estimates of the keys and reclaimable space in the stores.</summary>
    public SpaceMonitor Space { get; } = new(disk.Stores, node.Time);

    public PurgeBlockers Blockers { get; } = new(node, disk.Directory.Purges, peers);

    public ClusterCompaction Compaction { get; } = new(node, peers, ask);
}
