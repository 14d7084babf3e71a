using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Chooses the next partition and peer for anti-entropy. Each owner compares with the next one in the owner list, wrapping around, so all
/// owners are covered without a leader.
/// </summary>
/// <remarks>
/// If the next owner is in another data center, an exchange with a local owner comes first, so that the node fetches remotely only what
/// the local owner lacks too.
/// </remarks>
internal static class RepairPlan
{
    /// <summary>The delay before retrying a failed exchange. Other partitions go first.</summary>
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(30);

    /// <summary>The partition that has waited longest, and a peer; null if none is due, or no owner of a due one can be reached.</summary>
    /// <param name="ring">The ring.</param>
    /// <param name="self">This node's replica.</param>
    /// <param name="log">The partitions to compare, and when each was compared.</param>
    /// <param name="isReachable">Whether a replica is currently reachable.</param>
    /// <param name="now">The physical time.</param>
    /// <param name="interval">The time after which a partition is due again.</param>
    public static (int Partition, ReplicaId Peer)? Next(
        Ring ring, ReplicaId self, RepairLog log, Func<ReplicaId, bool> isReachable, DateTimeOffset now, TimeSpan interval)
    {
        (int Partition, ReplicaId Peer)? next = null;
        var oldest = DateTimeOffset.MaxValue;
        var retryAfter = RetryAfter < interval ? RetryAfter : interval;
        foreach (var partition in log.Owned)
        {
            var stamp = log.Of(partition);
            var last = stamp?.EndedAt ?? DateTimeOffset.MinValue;
            var lacks = ring.Conflicts.HasBecoming && log.Lacks(partition);
            var isDone = !lacks && IsWithin(stamp?.WholeAt, interval);
            var hasFailed = stamp is { Report.Outcome: ExchangeOutcome.Failed } && IsWithin(stamp.EndedAt, retryAfter);
            var mayNeedRemote = !ring.Document.DataCenters.IsEmpty && stamp is not null && !IsCompleteAndRemote(stamp);
            if (last >= oldest || (isDone && !mayNeedRemote) || hasFailed) continue;
            bool IsEligible(ReplicaId replica) => isReachable(replica) && !(lacks && stamp?.ComparedWith.Contains(replica) == true);
            if (PeerOf(ring, partition, self, IsEligible) is not { } peer) continue;
            if (isDone && IsLocal(peer)) continue;
            if (!IsLocal(peer) && !mayNeedRemote)
                peer = PeerOf(ring, partition, self, owner => IsLocal(owner) && IsEligible(owner)) ?? peer;
            (next, oldest) = ((partition, peer), last);
        }

        return next;

        bool IsCompleteAndRemote(RepairStamp stamp) => stamp.Report.Outcome != ExchangeOutcome.Failed && !IsLocal(stamp.Peer);

        bool IsLocal(ReplicaId replica) => ring.DataCenterOf(replica) == ring.DataCenterOf(self);

        // If the clock was set back, a time in the future makes a partition due now. Otherwise it would wait until the clock has caught up.
        bool IsWithin(DateTimeOffset? moment, TimeSpan span) => moment > now - span && moment <= now;
    }

    /// <summary>The next eligible owner in the list.</summary>
    private static ReplicaId? PeerOf(Ring ring, int partition, ReplicaId self, Func<ReplicaId, bool> isEligible)
    {
        var owners = ring.OwnerIdsOf(partition);
        var index = owners.IndexOf(self);
        for (var step = 1; index >= 0 && step < owners.Length; step++)
        {
            var peer = owners[(index + step) % owners.Length];
            if (isEligible(peer)) return peer;
        }

        return null;
    }
}
