namespace AkkaKv.Node;

/// <summary>Explains why a node cannot purge. Each result is a clause, or null if nothing blocks purges.</summary>
internal sealed class PurgeBlockers(NodeContext node, PurgeTable table, PeerTable peers)
{
    /// <summary>Why this node's latest automatic purge of some partition did not finish; null if all did.</summary>
    public string? LatestFailure { get; set; }

    /// <inheritdoc cref="PartitionBlockers"/>
    public string? Of(Ring ring, int partition) => PartitionBlockers.Of(ring, partition, table, peers);

    /// <summary>Whatever currently keeps this node's automatic purges from removing records.</summary>
    public string? Current(Ring ring) =>
        node.Settings.RepairJobs.Purges ? OfOwnPartitions(ring) ?? LatestFailure ?? OfClock() : "akkakv.repair-jobs.purges is off";

    /// <summary>Why this node keeps expired records. Tombstones of ordinary keys are purged regardless.</summary>
    public string? OfClock() => node.Clocks.DropsBefore is null
        ? $"a majority has not confirmed the clock on {node.Settings.Name}, so expired keys are kept"
        : null;

    private string? OfOwnPartitions(Ring ring) => Enumerable.Range(0, ring.Document.Partitions.Length)
        .Where(partition => ring.WriteOwnerIdsOf(partition).Contains(node.Self))
        .Select(partition => Of(ring, partition))
        .FirstOrDefault(blocker => blocker is not null);
}
