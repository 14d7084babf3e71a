namespace AkkaKv.Node;

/// <summary>
/// Limits how many repair jobs run concurrently in the cluster, most urgent first. Each slot is a lease that the job renews by repeating
/// its request. The caller supplies the time.
/// </summary>
/// <remarks>
/// After restarting on another node, the budget does not know which jobs are running. Until all earlier leases have expired, it grants
/// slots only to jobs that report already holding one.
/// </remarks>
internal sealed class RepairBudget(int slots, long leaseMilliseconds, long begunAt)
{
    private readonly Dictionary<int, long> _leases = [];
    private readonly Dictionary<int, (long Urgency, long RequestedAt)> _waiting = [];

    public int Taken => _leases.Count;

    /// <summary>Requests or renews a job's slot. Returns true if the job now holds one.</summary>
    /// <param name="partition">The job's partition.</param>
    /// <param name="urgency">Jobs with a lower number go first.</param>
    /// <param name="isHolder">True if the job was granted a slot and has not released it.</param>
    /// <param name="now">Monotonic milliseconds.</param>
    public bool Request(int partition, long urgency, bool isHolder, long now)
    {
        foreach (var (holder, until) in _leases.ToList())
        {
            if (until <= now) _leases.Remove(holder);
        }

        // Drop waiting jobs that have stopped repeating their request.
        foreach (var (caller, waiting) in _waiting.ToList())
        {
            if (now - waiting.RequestedAt >= leaseMilliseconds) _waiting.Remove(caller);
        }

        var isWarmingUp = now - begunAt < leaseMilliseconds;
        if (_leases.ContainsKey(partition) || (isHolder && (isWarmingUp || _leases.Count < slots))) return Give(partition, now);
        _waiting[partition] = (urgency, now);
        var isFirst = _waiting.Count(other => other.Key != partition && IsBefore(other.Value.Urgency, other.Key, urgency, partition))
            < slots - _leases.Count;
        return !isWarmingUp && isFirst && Give(partition, now);
    }

    /// <summary>Releases a job's slot.</summary>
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
