using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The sender of a read. Each numbers its requests independently.</summary>
internal enum ReadSender
{
    Router,
    Coordinator,
    Registers,
}

/// <summary>
/// Decides which replicas get a request. Everything on an event loop reports here what it observes of its peers, and asks here for their
/// order, so a replica that has delayed one kind of request is avoided by the others too.
/// </summary>
/// <remarks>
/// <code>
/// Observation        Effect      Ends
/// RecordLatency      Slow        when background probes show that the median has recovered
/// SetVerdict         Silent      when the SilenceDetector says so; a stalled peer is only doubtful
/// OnOvertaken        Doubtful    with the response, or after a second
/// OnLagged           Doubtful    after five seconds
/// OnRefusedWork      Doubtful    after five seconds
/// </code>
/// <para>The failure detector, pending hints and restarts are further inputs, which all loops share (<see cref="IPeerView"/>).</para>
/// <para>The ranking affects only latency: every caller falls back to any replica that it can reach. Thread-safe, because diagnostics and
/// background work also read it. While no peer is in doubt, queries take no lock. Neither do the latencies of fast replicas.</para>
/// </remarks>
internal sealed class PeerRanking(IPeerView peers, TimeProvider time)
{
    /// <summary>How long an overtaken read is awaited. Its response may have been lost.</summary>
    public const long OvertakenMilliseconds = 1_000;

    /// <summary>Long enough for the failure detector to reach its verdict.</summary>
    public const long AvoidMilliseconds = 5_000;

    private const int SameDataCenter = 2;
    private const int OtherDataCenter = 4;

    private readonly Lock _gate = new();
    private readonly ReplicaSpeeds _speeds = new();

    /// <summary>Guarded by the gate. A replica has an entry only while something is held against it.</summary>
    private readonly Dictionary<ReplicaId, Doubts> _doubts = [];
    private volatile bool _hasDoubts;

    private readonly record struct OvertakenRead(ReadSender Sender, ulong Number, long SentAt);

    /// <summary>True if some replica is not simply responsive or unreachable.</summary>
    public bool HasDoubts => _hasDoubts;

    /// <summary>The slow replicas and their median latencies.</summary>
    public IReadOnlyList<(ReplicaId Replica, long Milliseconds)> Slow
    {
        get
        {
            lock (_gate) return [.. _speeds.Slow];
        }
    }

    private long Now => Monotonic.Milliseconds(time);

    public ReplicaHealth HealthOf(ReplicaId replica)
    {
        if (!peers.IsReadable(replica)) return ReplicaHealth.Unreachable;
        var lacksWrites = replica != peers.Self && peers.HoldsHintsFor(replica);
        return ObservedHealthOf(replica) | (lacksWrites ? ReplicaHealth.Doubtful : ReplicaHealth.Responsive);
    }

    /// <summary>
    /// Sorts replicas for a read: the local one, its data center, other data centers, and then the slow, silent and unreachable ones. A
    /// doubtful replica is the last of its data center. Replicas of equal rank keep their order.
    /// </summary>
    public void Order(Ring ring, Span<ReplicaId> replicas)
    {
        Span<int> ranks = stackalloc int[replicas.Length];
        for (var next = 0; next < replicas.Length; next++)
        {
            // An insertion sort, because a key has only a few owners.
            var replica = replicas[next];
            var rank = RankOf(ring, replica);
            var slot = next;
            for (; slot > 0 && ranks[slot - 1] > rank; slot--)
            {
                replicas[slot] = replicas[slot - 1];
                ranks[slot] = ranks[slot - 1];
            }

            replicas[slot] = replica;
            ranks[slot] = rank;
        }
    }

    public bool IsSilent(ReplicaId replica) => (ObservedHealthOf(replica) & ReplicaHealth.Silent) != 0;

    /// <inheritdoc cref="RestartedPeers.Avoids"/>
    public bool IsStarting(ReplicaId peer, Token token, bool isRead) => peers.Restarted.Avoids(peer, token, isRead);

    /// <summary>True if a peer has not answered a read that a hedge has overtaken.</summary>
    public bool OwesResponse(ReplicaId peer)
    {
        if (!_hasDoubts || peer == peers.Self) return false;
        lock (_gate) return _doubts.TryGetValue(peer, out var doubts) && doubts.OwesResponseAt(Now);
    }

    /// <summary>True shortly after <see cref="OnRefusedWork"/>.</summary>
    public bool HasRefusedWork(ReplicaId peer)
    {
        if (!_hasDoubts) return false;
        lock (_gate) return Now < _doubts.GetValueOrDefault(peer)?.RefusingUntil;
    }

    /// <summary>From when a peer should pass on writes again, in monotonic milliseconds. The earliest is the best relay.</summary>
    public long UsableAt(ReplicaId peer, long now)
    {
        if (!_hasDoubts) return now;
        lock (_gate)
        {
            if (!_doubts.TryGetValue(peer, out var doubts)) return now;
            return doubts.Verdict == Responsiveness.Silent ? long.MaxValue : Math.Max(now, doubts.LaggingUntil);
        }
    }

    /// <inheritdoc cref="ReplicaSpeeds.IsProbeDue"/>
    public bool IsProbeDue(ReplicaId replica)
    {
        lock (_gate) return _speeds.IsProbeDue(replica, Now);
    }

    /// <summary>Records how long a replica took to read one key, or the age of such a read that is still pending.</summary>
    public void RecordLatency(ReplicaId replica, long milliseconds)
    {
        if (_speeds.IsRedundant(replica, milliseconds)) return;
        lock (_gate) AddSample(replica, milliseconds);
    }

    /// <summary>A read has ended without the response of a replica. At most one such response per replica is awaited.</summary>
    public void OnOvertaken(ReplicaId replica, ReadSender sender, ulong number, long sentAt)
    {
        lock (_gate) DoubtsOf(replica).Overtaken ??= new OvertakenRead(sender, number, sentAt);
    }

    /// <summary>Reports a response that nobody waits for, which may be that of an overtaken read.</summary>
    public void OnLateResponse(ReadSender sender, ulong number, IProtocolMessage response)
    {
        if (!_hasDoubts) return;
        lock (_gate)
        {
            foreach (var (replica, doubts) in _doubts)
            {
                if (doubts.Overtaken is not { } read || read.Sender != sender || read.Number != number) continue;
                doubts.Overtaken = null;
                if (response is ReplicaRecord) AddSample(replica, Now - read.SentAt);
                return;
            }
        }
    }

    /// <summary>A replica has kept a request waiting until it had to be sent elsewhere.</summary>
    public void OnLagged(ReplicaId replica)
    {
        lock (_gate) DoubtsOf(replica).LaggingUntil = Now + AvoidMilliseconds;
    }

    /// <summary>A peer has not run work that any node can do.</summary>
    public void OnRefusedWork(ReplicaId peer)
    {
        lock (_gate) DoubtsOf(peer).RefusingUntil = Now + AvoidMilliseconds;
    }

    /// <summary>Records a verdict of the loop's <see cref="SilenceDetector{TNode}"/>.</summary>
    public void SetVerdict(ReplicaId peer, Responsiveness verdict)
    {
        lock (_gate) DoubtsOf(peer).Verdict = verdict;
    }

    /// <summary>Discards the verdicts of a detector that has stopped.</summary>
    public void ClearSilence()
    {
        lock (_gate)
        {
            foreach (var doubts in _doubts.Values) doubts.Verdict = Responsiveness.Responsive;
        }
    }

    /// <summary>Forgets the replicas that have left the ring.</summary>
    public void Retain(Ring ring)
    {
        lock (_gate)
        {
            _speeds.Retain(replica => ring.MemberOf(replica) is not null);
            foreach (var replica in _doubts.Keys)
            {
                if (ring.MemberOf(replica) is null) _doubts.Remove(replica);
            }
        }
    }

    /// <summary>Ends the doubts that have expired. Call it every few milliseconds while there are requests.</summary>
    public void Sweep()
    {
        if (!_hasDoubts) return;
        lock (_gate)
        {
            var now = Now;
            foreach (var (replica, doubts) in _doubts)
            {
                if (doubts.Overtaken is { } read && !doubts.OwesResponseAt(now))
                {
                    doubts.Overtaken = null;

                    // A router's read includes the coordinator's wait for other replicas, so its age says nothing about one disk.
                    if (read.Sender != ReadSender.Router) AddSample(replica, now - read.SentAt);
                }

                if (doubts.HealthAt(now) == ReplicaHealth.Responsive) _doubts.Remove(replica);
            }

            _hasDoubts = _doubts.Count > 0;
        }
    }

    private int RankOf(Ring ring, ReplicaId replica)
    {
        var health = HealthOf(replica);
        if (replica == peers.Self) return (int)health + (health == ReplicaHealth.Doubtful ? SameDataCenter : 0);
        var isNear = ring.DataCenters.Length == 1 || ring.DataCenterOf(replica) == ring.DataCenterOf(peers.Self);
        return (int)health + (isNear ? SameDataCenter : OtherDataCenter);
    }

    private ReplicaHealth ObservedHealthOf(ReplicaId replica)
    {
        if (!_hasDoubts) return ReplicaHealth.Responsive;
        lock (_gate) return _doubts.TryGetValue(replica, out var doubts) ? doubts.HealthAt(Now) : ReplicaHealth.Responsive;
    }

    private void AddSample(ReplicaId replica, long milliseconds)
    {
        if (_speeds.RecordLatency(replica, milliseconds)) DoubtsOf(replica).IsSlow = _speeds.IsSlow(replica);
    }

    private Doubts DoubtsOf(ReplicaId replica)
    {
        if (_doubts.TryGetValue(replica, out var doubts)) return doubts;
        doubts = new Doubts();
        _doubts.Add(replica, doubts);
        _hasDoubts = true;
        return doubts;
    }

    /// <summary>What is held against one replica. Times are monotonic milliseconds.</summary>
    private sealed class Doubts
    {
        public bool IsSlow { get; set; }

        public Responsiveness Verdict { get; set; }

        public OvertakenRead? Overtaken { get; set; }

        public long LaggingUntil { get; set; } = long.MinValue;

        public long RefusingUntil { get; set; } = long.MinValue;

        public bool OwesResponseAt(long now) => Overtaken is { } read && now - read.SentAt < OvertakenMilliseconds;

        public ReplicaHealth HealthAt(long now)
        {
            var health = ReplicaHealth.Responsive;
            var isStalled = Verdict == Responsiveness.Stalled;
            if (isStalled || OwesResponseAt(now) || now < LaggingUntil || now < RefusingUntil) health |= ReplicaHealth.Doubtful;
            if (IsSlow) health |= ReplicaHealth.Slow;
            if (Verdict == Responsiveness.Silent) health |= ReplicaHealth.Silent;
            return health;
        }
    }
}
