using AkkaKv.Storage;

namespace AkkaKv.Node;

/// <summary>
/// Purges the partitions that this node leads when their tombstones and expired records have accumulated
/// (<see cref="PurgeSchedule"/>), and clears the stray marks of all partitions that it owns (<see cref="MarkSchedule"/>). It needs no
/// singleton or journal, and keeps no durable state. Allows one caller at a time.
/// </summary>
/// <param name="peers">This node's view of the cluster.</param>
/// <param name="table">Its purge numbers and stray marks.</param>
/// <param name="purge">Runs the purges.</param>
/// <param name="intervalMilliseconds">The minimum time between two purges of a partition.</param>
/// <param name="time">The clock.</param>
internal sealed class PurgeScheduler(IPeerView peers, PurgeTable table, NodePurge purge, long intervalMilliseconds, TimeProvider time)
{
    private readonly PurgeSchedule _schedule = new(intervalMilliseconds, Monotonic.Milliseconds(time));
    private readonly MarkSchedule _marks = new(intervalMilliseconds);
    private readonly PurgeScope _scope = PurgeScope.All with { MinimumReportAgeMilliseconds = intervalMilliseconds };

    /// <summary>A partition resumes one interval after it was blocked, so that hints and moved rows are handed off first.</summary>
    private readonly Dictionary<TokenRange, long> _resumesAt = [];

    /// <summary>Returns the fraction of the node's time that purges should take.</summary>
    public Func<double> TimeShare { get; init; } = () => 1;

    /// <inheritdoc cref="PurgeSchedule.BlockedBy"/>
    public string? BlockedBy => _schedule.BlockedBy;

    private long Now => Monotonic.Milliseconds(time);

    /// <summary>Runs the purges that are due, one after the other. Reads from disk on the calling thread.</summary>
    /// <param name="estimateOf">Estimates the records of a partition.</param>
    /// <param name="cancellation">Cancels the purges.</param>
    public async Task RunDueAsync(Func<TokenRange, SpaceEstimate> estimateOf, CancellationToken cancellation)
    {
        if (peers.Ring is not { } ring) return;
        await purge.CompleteSurveyAsync(ring, cancellation).ConfigureAwait(false);
        var owned = Enumerable.Range(0, ring.Document.Partitions.Length)
            .Where(partition => ring.OwnerIdsOf(partition).Contains(peers.Self))
            .ToList();
        foreach (var range in _resumesAt.Where(pause => pause.Value <= Now).Select(pause => pause.Key).ToList()) _resumesAt.Remove(range);

        // Check all partitions first, so that each outage is noticed even if nothing is due.
        var ready = owned.FindAll(partition => CanPurge(ring, partition));
        await FinishRemaindersAsync(ring, cancellation).ConfigureAwait(false);
        await PurgeLedAsync(ring, estimateOf, cancellation).ConfigureAwait(false);
        _marks.Retain(owned.Select(ring.RangeOf));
        await ClearMarksAsync(ring, ready, cancellation).ConfigureAwait(false);
    }

    private async Task FinishRemaindersAsync(Ring ring, CancellationToken cancellation)
    {
        foreach (var range in purge.Remainders.Keys)
        {
            var partition = ring.PartitionOf(range.First);
            if (CanPurge(ring, partition) && purge.Remainders.TryRemove(range, out var scope) && ring.RangeOf(partition) == range)
                await purge.RunAsync(partition, scope, cancellation).ConfigureAwait(false);
        }
    }

    private async Task PurgeLedAsync(Ring ring, Func<TokenRange, SpaceEstimate> estimateOf, CancellationToken cancellation)
    {
        var partitions = MaintenanceOrder.PartitionsLedBy(ring, peers.Self).ToList();
        _schedule.Retain(partitions.Select(ring.RangeOf));
        foreach (var partition in partitions)
        {
            var range = ring.RangeOf(partition);
            if (!_schedule.MayBeDue(range, Now) || !CanPurge(ring, partition)) continue;
            var estimate = estimateOf(range);
            if (!_schedule.IsDue(range, estimate, Now)) continue;
            var startedAt = Now;
            _schedule.Record(range, estimate, await purge.RunAsync(partition, _scope, cancellation).ConfigureAwait(false), Now);
            await PauseAsync(startedAt, partitions.Count, cancellation).ConfigureAwait(false);
        }
    }

    private async Task ClearMarksAsync(Ring ring, List<int> partitions, CancellationToken cancellation)
    {
        foreach (var partition in partitions)
        {
            var range = ring.RangeOf(partition);
            if (!_marks.IsDue(range, table, RankIn(ring, partition), Now) || !CanPurge(ring, partition)) continue;
            var startedAt = Now;
            await purge.RunAsync(partition, PurgeScope.Empty, cancellation).ConfigureAwait(false);
            _marks.Record(range, table, Now);
            await PauseAsync(startedAt, partitions.Count, cancellation).ConfigureAwait(false);
        }
    }

    private Task PauseAsync(long startedAt, int partitions, CancellationToken cancellation) =>
        Task.Delay(_schedule.PauseAfter(Now - startedAt, TimeShare(), partitions), time, cancellation);

    private int RankIn(Ring ring, int partition) =>
        MaintenanceOrder.Of(ring, partition).TakeWhile(owner => owner.ReplicaId != peers.Self).Count();

    /// <summary>Checks a partition of the ring with which the pass began against the current one.</summary>
    private bool CanPurge(Ring ring, int partition)
    {
        var current = peers.Ring!;
        var range = ring.RangeOf(partition);
        var isUnchanged = current == ring || (current.Document.Partitions.Length == ring.Document.Partitions.Length
            && current.PurgeDigestOf(partition) == ring.PurgeDigestOf(partition));
        if (!isUnchanged || PartitionBlockers.OfOwners(current, partition, peers) is not null)
        {
            _resumesAt[range] = Now + intervalMilliseconds;
            return false;
        }

        var isPaused = _resumesAt.TryGetValue(range, out var resumesAt) && Now < resumesAt;
        return !isPaused && PartitionBlockers.OfHolders(current, partition, table, peers) is null;
    }
}
