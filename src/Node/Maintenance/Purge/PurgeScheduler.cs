using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// Purges the partitions whose first owner is this node when their tombstones and expired records have accumulated
/// (<see cref="PurgeSchedule"/>). It needs no singleton or journal, and keeps no durable state. Allows one caller at a time.
/// </summary>
/// <param name="parts">This node.</param>
/// <param name="purge">Runs the purges.</param>
internal sealed class PurgeScheduler(NodeParts parts, NodePurge purge)
{
    private readonly NodeContext _node = parts.Context;
    private readonly long _interval = (long)parts.Context.Settings.Reclaim.PurgeInterval.TotalMilliseconds;
    private readonly PurgeSchedule _schedule = new(
        (long)parts.Context.Settings.Reclaim.PurgeInterval.TotalMilliseconds, Monotonic.Milliseconds(parts.Context.Time));

    /// <summary>Purges resume one interval after they were last blocked, so that hints and moved partitions are handed off first.</summary>
    private long _resumesAt;

    private long Now => Monotonic.Milliseconds(_node.Time);

    /// <summary>The partitions that a node purges.</summary>
    public static List<int> PartitionsLedBy(NodeContext node, Ring ring) =>
        [.. Enumerable.Range(0, ring.Document.Partitions.Length).Where(partition => ring.OwnerIdsOf(partition)[0] == node.Self)];

    /// <summary>Runs the purges that are due, one after the other. Reads from disk on the calling thread.</summary>
    public async Task RunDueAsync(CancellationToken cancellation)
    {
        await parts.Space.RefreshAsync().ConfigureAwait(false);
        if (!_node.Settings.RepairJobs.Purges || _node.Ring is not { } ring || !CanPurge(ring)) return;
        foreach (var range in purge.Remainders.Keys)
        {
            var partition = ring.PartitionOf(range.First);
            if (purge.Remainders.TryRemove(range, out var scope) && ring.RangeOf(partition) == range)
                await purge.RunAsync(partition, scope, cancellation).ConfigureAwait(false);
        }

        var partitions = PartitionsLedBy(_node, ring);
        _schedule.Retain(partitions.Select(ring.RangeOf));
        // The total is cached, and is more accurate than the estimate for one partition.
        var isClean = parts.Space.Latest is { TombstoneRows: 0, ExpiredRows: 0 };
        foreach (var partition in partitions)
        {
            var range = ring.RangeOf(partition);
            if (!_schedule.MayBeDue(range, Now)) continue;
            var estimate = isClean ? new SpaceEstimate() : parts.Space.Estimate(range);
            if (!_schedule.IsDue(range, estimate, Now)) continue;
            if (!CanPurge(ring)) break;
            _schedule.Record(range, estimate, await purge.RunAsync(partition, PurgeScope.All, cancellation).ConfigureAwait(false), Now);
            parts.Administration.PurgeFailure = _schedule.BlockedBy;
        }

        parts.Administration.PurgeFailure = _schedule.BlockedBy;
    }

    private bool CanPurge(Ring ring)
    {
        if (_node.Ring != ring || PurgeBlockers.InCluster(ring, _node.Self, parts.Peers) is not null) _resumesAt = Now + _interval;
        return Now >= _resumesAt;
    }
}
