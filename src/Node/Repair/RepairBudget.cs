namespace AkkaKv.Node;

/// <summary>
/// Limits how many repair jobs of the cluster work at a time; the most urgent go first. A place is a lease that its job renews by asking again.
/// Time comes in as an argument.
/// </summary>
/// <remarks>
/// After a restart on another node the budget does not know which jobs are at work. It gives out no places until the leases given before must
/// have ended, except to a job that says that it holds one.
/// </remarks>
internal sealed class RepairBudget(int places, long leaseMilliseconds, long begunAt)
{
    private readonly Dictionary<int, long> _leases = [];
    private readonly Dictionary<int, (long Urgency, long AskedAt)> _waiting = [];

    public int Taken => _leases.Count;

    /// <summary>A job asks for a place or renews the one it has. True if it has one now.</summary>
    /// <param name="partition">The job's partition.</param>
    /// <param name="urgency">Jobs with a lower number go first.</param>
    /// <param name="isHolder">True if the job was given a place and has not returned it.</param>
    /// <param name="now">Monotonic milliseconds.</param>
    public bool Ask(int partition, long urgency, bool isHolder, long now)
    {
        foreach (var (holder, until) in _leases.ToList())
        {
            if (until <= now) _leases.Remove(holder);
        }

        // A job that has stopped asking no longer waits.
        foreach (var (caller, waiting) in _waiting.ToList())
        {
            if (now - waiting.AskedAt >= leaseMilliseconds) _waiting.Remove(caller);
        }

        var isWarmingUp = now - begunAt < leaseMilliseconds;
        if (_leases.ContainsKey(partition) || (isHolder && (isWarmingUp || _leases.Count < places))) return Give(partition, now);
        _waiting[partition] = (urgency, now);
        var isFirst = _waiting.Count(other => other.Key != partition && IsBefore(other.Value.Urgency, other.Key, urgency, partition))
            < places - _leases.Count;
        return !isWarmingUp && isFirst && Give(partition, now);
    }

    /// <summary>A job returns its place.</summary>
    public void Return(int partition)
    {
        _leases.Remove(partition);
        _waiting.Remove(partition);
    }

    private bool Give(int partition, long now)
    {
        _waiting.Remove(partition);
        _leases[partition] = now + leaseMilliseconds;
        return true;
    }

    private static bool IsBefore(long urgency, int partition, long otherUrgency, int otherPartition) =>
        (urgency, partition).CompareTo((otherUrgency, otherPartition)) < 0;
}
