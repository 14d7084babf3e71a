using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// Purges the partitions that this node leads when their tombstones and expired records have accumulated
/// (<see cref="PurgeSchedule"/>). It needs no singleton or journal, and keeps no durable state. Allows one caller at a time.
/// </summary>
internal sealed class PurgeScheduler(
    NodeContext node, SpaceMonitor space, PurgeBlockers blockers, NodePurge purge, BackgroundScheduler background)
{
    private readonly long _interval = (long)node.Settings.Reclaim.PurgeInterval.TotalMilliseconds;
    private readonly PurgeSchedule _schedule = new(
        (long)node.Settings.Reclaim.PurgeInterval.TotalMilliseconds, Monotonic.Milliseconds(node.Time));

    /// <summary>Purges resume one interval after they were last blocked, so that hints and moved partitions are handed off first.</summary>
    private long _resumesAt;

    private long Now => Monotonic.Milliseconds(node.Time);

    /// <summary>The partitions that a node purges.</summary>
    public static List<int> PartitionsLedBy(NodeContext node, Ring ring) =>
        [.. MaintenanceOrder.PartitionsLedBy(ring, node.Self)];

    /// <summary>Runs the purges that are due, one after the other. Reads from disk on the calling thread.</summary>
    public async Task RunDueAsync(CancellationToken cancellation)
    {
        await space.RefreshAsync().ConfigureAwait(false);
        if (!node.Settings.RepairJobs.Purges || node.Ring is not { } ring || !CanPurge(ring)) return;
        foreach (var range in purge.Remainders.Keys)
        {
            var partition = ring.PartitionOf(range.First);
            if (purge.Remainders.TryRemove(range, out var scope) && ring.RangeOf(partition) == range)
                await purge.RunAsync(partition, scope, cancellation).ConfigureAwait(false);
        }

        var partitions = PartitionsLedBy(node, ring);
        _schedule.Retain(partitions.Select(ring.RangeOf));
        // The total is cached, and is more accurate than the estimate for one partition.
        var isClean = space.Latest is { TombstoneRows: 0, ExpiredRows: 0 };
        foreach (var partition in partitions)
        {
            var range = ring.RangeOf(partition);
            if (!_schedule.MayBeDue(range, Now)) continue;
            var estimate = isClean ? new SpaceEstimate() : space.Estimate(range);
            if (!_schedule.IsDue(range, estimate, Now)) continue;
            if (!CanPurge(ring)) break;
            var startedAt = Now;
            _schedule.Record(range, estimate, await purge.RunAsync(partition, PurgeScope.All, cancellation).ConfigureAwait(false), Now);
            blockers.LatestFailure = _schedule.BlockedBy;
            var pause = _schedule.PauseAfter(Now - startedAt, background.ShareOf(WorkClass.Repair), partitions.Count);
            await Task.Delay(pause, node.Time, cancellation).ConfigureAwait(false);
        }

        blockers.LatestFailure = _schedule.BlockedBy;
    }

    private bool CanPurge(Ring ring)
    {
        if (node.Ring != ring || blockers.InCluster(ring) is not null) _resumesAt = Now + _interval;
        return Now >= _resumesAt;
    }
}
