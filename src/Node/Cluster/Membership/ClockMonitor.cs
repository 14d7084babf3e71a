using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Detects clock skew by comparing this node's physical clock with its peers' clocks, and decides what the clock may be used for. Owns the
/// node's hybrid logical clock. Thread-safe.
/// </summary>
/// <remarks>
/// <para>A physical clock can jump, but the monotonic clock cannot. Each peer's clock is therefore stored as an offset from the local
/// monotonic clock, and the local physical clock is read whenever its offset is needed. This detects a jump before any timestamp is
/// created, rather than on the next message.</para>
/// <para>A peer's offset is known only within bounds (<see cref="PeerClock"/>). Requests are rejected only for skew that no delay can
/// explain, whereas values are dropped only if the clock is certainly not ahead. A peer that has been silent for
/// <see cref="ForgetMilliseconds"/> is ignored.</para>
/// <para>With an even number of peers, the median is the whole interval between the middle two offsets, and skew is measured to its nearer
/// end. So if one of three nodes has a wrong clock, the other two still trust their own.</para>
/// </remarks>
internal sealed class ClockMonitor
{
    /// <summary>How far a clock may be from the median of its peers.</summary>
    public const long ToleranceMilliseconds = 1000;

    /// <summary>The default for <see cref="ExpiryDelayMilliseconds"/>.</summary>
    public const long DropAfterMilliseconds = 60 * 60 * 1000;

    private const long RecentMilliseconds = 60 * 1000;
    private const long ForgetMilliseconds = 10 * 60 * 1000;

    private readonly TimeProvider _time;
    private readonly Lock _gate = new();
    private readonly Dictionary<ReplicaId, PeerClock> _peers = [];
    private int _members;

    // Null if it must be recalculated.
    private MedianInterval? _median;

    /// <summary>Starts with no peer readings.</summary>
    public ClockMonitor(TimeProvider time)
    {
        _time = time;
        Hybrid = new HybridLogicalClock(new BoundedTime(this)) { MaySetBack = () => CanCheckExpiry };
    }

    /// <summary>
    /// The node's hybrid logical clock. Its physical part is capped at the peers' median plus the tolerance, so timestamps follow a forward
    /// jump of the local clock no further than that. It follows a backward jump once the peers' clocks agree with it.
    /// </summary>
    public HybridLogicalClock Hybrid { get; }

    /// <summary>How long after a version expires its value may be dropped.</summary>
    public long ExpiryDelayMilliseconds { get; init; } = DropAfterMilliseconds;

    /// <summary>The physical clock, in milliseconds since 1970 (UTC).</summary>
    public long PhysicalMilliseconds => _time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>How far this clock is certainly ahead of the peers' median; negative if it is behind, and 0 without readings.</summary>
    public long LeadMilliseconds
    {
        get
        {
            lock (_gate) return Lead(out _);
        }
    }

    /// <summary>True if this clock may be used for timestamps: neither the physical clock nor the hybrid clock is too far ahead.</summary>
    public bool CanTimestamp => LeadMilliseconds <= ToleranceMilliseconds && !Hybrid.IsAhead;

    /// <summary>
    /// For how long stored timestamps may still be in the future, because the clocks have been set back; otherwise 0. Until then, a write
    /// has a later timestamp than a version only if its coordinator has seen that version.
    /// </summary>
    public long FutureTimestampsMilliseconds => Math.Max(0, Hybrid.SetBackFrom - PhysicalMilliseconds);

    /// <summary>True if this clock may be used to set expiries and to decide what has expired.</summary>
    public bool CanCheckExpiry => Math.Abs(LeadMilliseconds) <= ToleranceMilliseconds;

    /// <summary>
    /// Values that expired at or before this Unix time, in milliseconds, may be dropped; null while none may. This needs a clock within
    /// tolerance, and readings from a majority of the members, including this node, in the last minute. A single-node cluster trusts its
    /// own clock.
    /// </summary>
    public long? DropsBefore
    {
        get
        {
            lock (_gate)
            {
                var now = Monotonic.Milliseconds(_time);
                var recent = _peers.Values.Count(peer => now - peer.HeardAt <= RecentMilliseconds);
                var isChecked = _members > 0 && 2 * (1 + recent) > _members;
                if (!isChecked || Math.Abs(Lead(out var physical)) > ToleranceMilliseconds) return null;
                var mayBeAhead = physical - now - ToleranceMilliseconds > MedianAt(now).CertainTo;
                return mayBeAhead ? null : physical - ExpiryDelayMilliseconds;
            }
        }
    }

    /// <summary>The physical clock, under the conditions of <see cref="DropsBefore"/>; otherwise null.</summary>
    public long? VerifiedMilliseconds => DropsBefore + ExpiryDelayMilliseconds;

    /// <summary>
    /// The peers seen in the last minute whose clocks are out of tolerance, and how far each is ahead of this clock. Empty if this clock is
    /// itself out of tolerance.
    /// </summary>
    public IReadOnlyList<(ReplicaId Peer, long LeadMilliseconds)> SkewedPeers()
    {
        lock (_gate)
        {
            if (Math.Abs(Lead(out var physical)) > ToleranceMilliseconds) return [];
            var now = Monotonic.Milliseconds(_time);
            var own = physical - now;
            return
            [
                .. _peers.Where(peer => now - peer.Value.HeardAt <= RecentMilliseconds)
                    .Select(peer => (peer.Key, Math.Clamp(own, peer.Value.Lower, peer.Value.Upper ?? long.MaxValue) - own))
                    .Where(peer => Math.Abs(peer.Item2) > ToleranceMilliseconds),
            ];
        }
    }

    /// <summary>Sets the ring members, including this node, and discards readings from other nodes.</summary>
    public void Use(IEnumerable<ReplicaId> members)
    {
        var all = members.ToHashSet();
        lock (_gate)
        {
            _members = all.Count;
            _median = null;
            foreach (var gone in _peers.Keys.Where(peer => !all.Contains(peer)).ToList()) _peers.Remove(gone);
        }
    }

    /// <summary>Records the clock reading in a peer's message.</summary>
    /// <param name="peer">The peer.</param>
    /// <param name="physicalMilliseconds">The peer's physical clock when it sent the message; 0 if the message has none.</param>
    /// <param name="requestedAt">If the message is a response, this node's monotonic clock when it sent the request.</param>
    public void Observe(ReplicaId peer, long physicalMilliseconds, long? requestedAt = null)
    {
        if (physicalMilliseconds <= 0) return;
        lock (_gate)
        {
            var now = Monotonic.Milliseconds(_time);
            if (!_peers.TryGetValue(peer, out var clock) || now - clock.HeardAt > ForgetMilliseconds)
            {
                clock = new PeerClock();
                _peers[peer] = clock;
            }

            var before = (clock.Lower, clock.Upper);
            if (requestedAt <= now) clock.ObserveResponse(physicalMilliseconds, requestedAt.Value, now);
            else clock.Observe(physicalMilliseconds, now);
            if (before != (clock.Lower, clock.Upper)) _median = null;
        }
    }

    /// <summary>The lowest timestamp, in Unix milliseconds, that a node can have given to a write since a moment.</summary>
    /// <param name="monotonic">The moment, by this node's monotonic clock.</param>
    /// <param name="peer">The node; null for this one. A peer without readings may be behind by the whole tolerance.</param>
    public long LowestReadingAt(long monotonic, ReplicaId? peer)
    {
        lock (_gate)
        {
            var lead = Lead(out var physical);
            var offset = physical - Math.Max(0, lead) - Monotonic.Milliseconds(_time);
            if (peer is not { } id) return monotonic + offset;
            if (!_peers.TryGetValue(id, out var clock)) return monotonic + offset - ToleranceMilliseconds;
            return monotonic + Math.Min(offset, clock.LatestLower);
        }
    }

    /// <summary>True if a peer's readings are too imprecise to tell delay from skew.</summary>
    public bool NeedsRoundTrip(ReplicaId peer)
    {
        lock (_gate) return _peers.TryGetValue(peer, out var clock) && !clock.IsPrecise;
    }

    /// <summary>The response to a request for which this node's clock is not reliable enough.</summary>
    public ClockOff Off(string node) => new(node, LeadMilliseconds);

    private long Lead(out long physical)
    {
        var monotonic = Monotonic.Milliseconds(_time);
        physical = PhysicalMilliseconds;
        var own = physical - monotonic;
        var median = MedianAt(monotonic);
        return own - Math.Clamp(own, median.From, median.To);
    }

    private MedianInterval MedianAt(long monotonic)
    {
        if (_median is null || monotonic > _median.Value.ValidUntil) _median = CalculateMedian(monotonic);
        return _median.Value;
    }

    private MedianInterval CalculateMedian(long monotonic)
    {
        var heard = _peers.Values.Where(peer => monotonic - peer.HeardAt <= ForgetMilliseconds).ToList();
        if (heard.Count == 0) return new MedianInterval(long.MinValue, long.MaxValue, long.MaxValue, long.MaxValue);
        var lower = heard.Select(peer => peer.Lower).Order().ToList();
        // A peer whose lane is still opening has no upper bound, and must not outvote the peers that do.
        var upper = heard.Select(peer => peer.Upper).OfType<long>().DefaultIfEmpty(long.MaxValue).Order().ToList();
        var certainTo = lower[lower.Count / 2];
        return new MedianInterval(
            From: lower[(lower.Count - 1) / 2],
            To: Math.Max(certainTo, upper[upper.Count / 2]),
            CertainTo: certainTo,
            ValidUntil: heard.Min(peer => peer.HeardAt) + ForgetMilliseconds);
    }

    /// <summary>The interval between the peers' middle two offsets.</summary>
    /// <param name="From">The lowest offset at which it can begin.</param>
    /// <param name="To">The highest offset at which it can end.</param>
    /// <param name="CertainTo">The lowest offset at which it can end.</param>
    /// <param name="ValidUntil">When the first of the peers is forgotten.</param>
    private readonly record struct MedianInterval(long From, long To, long CertainTo, long ValidUntil);

    private sealed class BoundedTime(ClockMonitor watch) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow()
        {
            var now = watch._time.GetUtcNow();
            var beyond = watch.LeadMilliseconds - ToleranceMilliseconds;
            return beyond > 0 ? now - TimeSpan.FromMilliseconds(beyond) : now;
        }
    }
}
