using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Finds the replicas that are so slow that the <see cref="PeerRanking"/> puts them last. A failure detector does not notice a disk that
/// still works at a hundredth of its speed.
/// </summary>
/// <remarks>
/// A replica is slow if its median latency is <see cref="Factor"/> times that of the fastest replica. The fastest median counts as at least
/// one millisecond, so that noise marks no replica as slow. Background probes (<see cref="IsProbeDue"/>) detect recovery. Only
/// <see cref="IsRedundant"/> is thread-safe.
/// </remarks>
internal sealed class ReplicaSpeeds
{
    public const int Factor = 8;

    /// <summary>The lowest latency that can be slow, given that the fastest median counts as at least 1 ms.</summary>
    public const long MinimumSlowMilliseconds = Factor * 1;

    /// <summary>The interval between probes of a slow replica.</summary>
    public const long ProbeMilliseconds = 500;

    private const int Kept = 9;

    /// <summary>Replaced instead of changed, so that <see cref="IsRedundant"/> needs no lock.</summary>
    private volatile Dictionary<ReplicaId, Recent> _replicas = [];
    private long _fastest = 1;

    /// <summary>The slow replicas and their median latencies.</summary>
    public IEnumerable<(ReplicaId Replica, long Milliseconds)> Slow =>
        _replicas.Where(replica => replica.Value.IsSlow).Select(replica => (replica.Key, replica.Value.Median));

    /// <summary>True if recording a latency would change nothing, because it and all kept ones are at most one millisecond.</summary>
    public bool IsRedundant(ReplicaId replica, long milliseconds) =>
        milliseconds <= 1 && _replicas.TryGetValue(replica, out var recent) && recent.AreAllFast;

    /// <summary>Records the latency of a read, or the age of one that is still pending.</summary>
    /// <returns>True if the replica has become slow or has recovered.</returns>
    public bool RecordLatency(ReplicaId replica, long milliseconds)
    {
        if (!_replicas.TryGetValue(replica, out var recent))
        {
            recent = new Recent();
            _replicas = new Dictionary<ReplicaId, Recent>(_replicas) { [replica] = recent };
        }

        if (recent.Add(Math.Max(1, milliseconds))) FindFastest();
        var isSlow = recent.Count >= Kept / 2 && recent.Median >= Factor * _fastest;
        if (isSlow == recent.IsSlow) return false;
        recent.IsSlow = isSlow;
        return true;
    }

    public bool IsSlow(ReplicaId replica) => _replicas.TryGetValue(replica, out var recent) && recent.IsSlow;

    /// <summary>Returns true at most once per probe interval for a slow replica.</summary>
    public bool IsProbeDue(ReplicaId replica, long now)
    {
        if (!_replicas.TryGetValue(replica, out var recent) || !recent.IsSlow || now - recent.ProbedAt < ProbeMilliseconds) return false;
        recent.ProbedAt = now;
        return true;
    }

    /// <summary>Forgets all other replicas. The next median that changes sets the standard again.</summary>
    public void Retain(Func<ReplicaId, bool> isMember) => _replicas = _replicas.Where(replica => isMember(replica.Key)).ToDictionary();

    private void FindFastest()
    {
        _fastest = long.MaxValue;
        foreach (var known in _replicas.Values) _fastest = Math.Min(_fastest, known.Median);
    }

    private sealed class Recent
    {
        private readonly long[] _latest = new long[Kept];

        /// <summary>How many of the latest samples in a row are one millisecond, up to <see cref="Kept"/>.</summary>
        private volatile int _fastCount;

        public bool AreAllFast => _fastCount == Kept;

        public int Count { get; private set; }

        public long Median { get; private set; }

        public bool IsSlow { get; set; }

        public long ProbedAt { get; set; } = long.MinValue / 2;

        /// <summary>Returns true if the median has changed.</summary>
        public bool Add(long milliseconds)
        {
            _fastCount = milliseconds == 1 ? Math.Min(_fastCount + 1, Kept) : 0;
            ref var oldest = ref _latest[Count++ % Kept];
            if (Count == 2 * Kept) Count = Kept;

            // Replacing a sample with one on the same side of the median leaves the median as it is.
            var isUnchanged = oldest != 0 && oldest.CompareTo(Median) == milliseconds.CompareTo(Median);
            oldest = milliseconds;
            if (isUnchanged) return false;
            Span<long> sorted = stackalloc long[Kept];
            var (known, before) = (Math.Min(Count, Kept), Median);
            _latest.AsSpan(0, known).CopyTo(sorted);
            sorted[..known].Sort();
            Median = sorted[known / 2];
            return Median != before;
        }
    }
}
