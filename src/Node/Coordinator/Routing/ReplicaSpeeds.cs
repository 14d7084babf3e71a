using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Finds replicas that answer reads so much more slowly than the others that they should be asked last. No failure detector finds a disk that
/// still works, at a hundredth of its speed.
/// </summary>
/// <remarks>
/// A replica is slow if the median of its latest answers is <see cref="Factor"/> times that of the fastest replica. The fastest median counts as
/// at least one millisecond, so that noise makes no replica slow. A slow replica is still sent a read now and then (<see cref="IsProbeDue"/>),
/// for which no client waits, to find out when it is fast again. One thread at a time.
/// </remarks>
internal sealed class ReplicaSpeeds
{
    /// <summary>How many times slower than the fastest replica a slow one is.</summary>
    public const int Factor = 8;

    /// <summary>How often a slow replica is measured again.</summary>
    public const long ProbeMilliseconds = 500;

    private const int Kept = 9;

    private readonly Dictionary<ReplicaId, Recent> _replicas = [];
    private long _fastest = 1;

    /// <summary>The slow replicas, with the median of their answers in milliseconds.</summary>
    public IEnumerable<(ReplicaId Replica, long Milliseconds)> Slow =>
        _replicas.Where(replica => replica.Value.IsSlow).Select(replica => (replica.Key, replica.Value.Median));

    /// <summary>Notes that a replica has answered a read after so long, or has not answered yet.</summary>
    /// <returns>True if the replica has become slow, or fast again.</returns>
    public bool Note(ReplicaId replica, long milliseconds)
    {
        if (!_replicas.TryGetValue(replica, out var recent)) _replicas.Add(replica, recent = new Recent());
        recent.Add(Math.Max(1, milliseconds));
        if (_replicas.Count < 2) return false;
        _fastest = _replicas.Values.Min(known => known.Median);
        var wasSlow = recent.IsSlow;
        recent.IsSlow = recent.Count >= Kept / 2 && recent.Median >= Factor * _fastest;
        return wasSlow != recent.IsSlow;
    }

    /// <summary>True if the replica should be asked last.</summary>
    public bool IsSlow(ReplicaId replica) => _replicas.TryGetValue(replica, out var recent) && recent.IsSlow;

    /// <summary>True, once, when a slow replica should be measured again.</summary>
    public bool IsProbeDue(ReplicaId replica, long now)
    {
        if (!_replicas.TryGetValue(replica, out var recent) || !recent.IsSlow || now - recent.ProbedAt < ProbeMilliseconds) return false;
        recent.ProbedAt = now;
        return true;
    }

    private sealed class Recent
    {
        private readonly long[] _latest = new long[Kept];

        public int Count { get; private set; }

        public long Median { get; private set; }

        public bool IsSlow { get; set; }

        public long ProbedAt { get; set; } = long.MinValue / 2;

        public void Add(long milliseconds)
        {
            _latest[Count++ % Kept] = milliseconds;
            Span<long> sorted = stackalloc long[Kept];
            var known = Math.Min(Count, Kept);
            _latest.AsSpan(0, known).CopyTo(sorted);
            sorted[..known].Sort();
            Median = sorted[known / 2];
            if (Count == 2 * Kept) Count = Kept;
        }
    }
}
