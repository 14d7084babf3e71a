namespace AkkaKv.Node;

/// <summary>
/// Decides when an owner runs an empty purge to clear a partition's stray marks. Otherwise a member that once was a fallback node would
/// block the next purge whenever it is down. The caller supplies the time. Not thread-safe.
/// </summary>
/// <param name="intervalMilliseconds">The minimum time between two purges of a partition.</param>
internal sealed class MarkSchedule(long intervalMilliseconds)
{
    /// <summary>One purge clears the marks of all owners, and would cancel a running one, so the others wait for the leader.</summary>
    private const int IntervalsForLeader = 3;

    private readonly Dictionary<TokenRange, Wait> _waits = [];

    /// <summary>A partition with marks.</summary>
    /// <param name="Since">When its current purge number was first seen with marks, or when an attempt ended.</param>
    /// <param name="PurgeNumber">That number.</param>
    /// <param name="Attempts">The number of consecutive purges by this node that have left marks.</param>
    private readonly record struct Wait(long Since, ulong PurgeNumber, int Attempts);

    /// <summary>True if the partition's marks should be cleared now.</summary>
    /// <param name="partition">The partition.</param>
    /// <param name="table">The node's marks.</param>
    /// <param name="rank">The node's position in the partition's <see cref="MaintenanceOrder"/>, from 0.</param>
    /// <param name="now">Monotonic milliseconds.</param>
    public bool IsDue(TokenRange partition, PurgeTable table, int rank, long now)
    {
        if (table.MarksOf(partition).Holders.IsEmpty)
        {
            _waits.Remove(partition);
            return false;
        }

        var number = table.Of(partition).Number;
        if (!_waits.TryGetValue(partition, out var wait) || wait.PurgeNumber != number)
        {
            _waits[partition] = new Wait(now, number, wait.Attempts);
            return false;
        }

        var backoff = Math.Min(1L << Math.Min(wait.Attempts, 30), PurgeSchedule.MaximumIntervals);
        return now - wait.Since >= intervalMilliseconds * (backoff + (rank == 0 ? 0 : IntervalsForLeader + rank));
    }

    /// <summary>Records that a purge to clear the marks has ended.</summary>
    public void Record(TokenRange partition, PurgeTable table, long now) =>
        _waits[partition] = new Wait(now, table.Of(partition).Number, _waits.GetValueOrDefault(partition).Attempts + 1);

    /// <summary>Forgets the partitions that this node no longer owns.</summary>
    public void Retain(IEnumerable<TokenRange> partitions)
    {
        foreach (var partition in _waits.Keys.Except(partitions).ToList()) _waits.Remove(partition);
    }
}
