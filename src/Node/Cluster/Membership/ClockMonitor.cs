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
/// <para>A delayed message makes its sender's clock look slow, but never fast. So the highest of a peer's readings in the last two windows
/// of <see cref="WindowMilliseconds"/> is used. A peer that has been silent for <see cref="ForgetMilliseconds"/> is ignored.</para>
/// <para>With an even number of peers, the median is the whole interval between the middle two offsets, and skew is measured to its nearer
/// end. So if one of three nodes has a wrong clock, the other two still trust their own.</para>
/// </remarks>
internal sealed class ClockMonitor
{
    /// <summary>How far a clock may be from the median of its peers.</summary>
    public const long ToleranceMilliseconds = 1000;

    /// <summary>The default for <see cref="ExpiryDelayMilliseconds"/>.</summary>
    public const long DropAfterMilliseconds = 60 * 60 * 1000;

    private const long WindowMilliseconds = 2000;
    private const long RecentMilliseconds = 60 * 1000;
    private const long ForgetMilliseconds = 10 * 60 * 1000;

    private readonly TimeProvider _time;
    private readonly Lock _gate = new();
    private readonly Dictionary<ReplicaId, Reading> _peers = [];
    private int _members;

    // The interval between the peers' middle two offsets, valid until a peer is forgotten; null if it must be recalculated.
    private (long From, long To, long Until)? _middle;

    /// <summary>Starts with no peer readings.</summary>
    public ClockMonitor(TimeProvider time)
    {
        _time = time;
        Hybrid = new HybridLogicalClock(new BoundedTime(this));
    }

    /// <summary>
    /// The node's hybrid logical clock. Its physical part is capped at the peers' median plus the tolerance, so timestamps follow a forward
    /// jump of the local clock no further than that.
    /// </summary>
    public HybridLogicalClock Hybrid { get; }

    /// <summary>How long after a version expires its value may be dropped.</summary>
    public long ExpiryDelayMilliseconds { get; init; } = DropAfterMilliseconds;

    /// <summary>The physical clock, in milliseconds since 1970 (UTC).</summary>
    public long PhysicalMilliseconds => _time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>How far this clock is ahead of the peers' median; negative if it is behind, and 0 if there are no readings.</summary>
    public long LeadMilliseconds
    {
        get
        {
            lock (_gate) return Lead(out _);
        }
    }

    /// <summary>True if this clock may be used for timestamps: neither the physical clock nor the hybrid clock is too far ahead.</summary>
    public bool CanTimestamp => LeadMilliseconds <= ToleranceMilliseconds && !Hybrid.IsAhead;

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
                var recent = _peers.Values.Count(peer => Monotonic.Milliseconds(_time) - peer.At <= RecentMilliseconds);
                var isChecked = _members > 0 && 2 * (1 + recent) > _members;
                return isChecked && Math.Abs(Lead(out var now)) <= ToleranceMilliseconds ? now - ExpiryDelayMilliseconds : null;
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
            return
            [
                .. _peers.Where(peer => now - peer.Value.At <= RecentMilliseconds)
                    .Select(peer => (peer.Key, peer.Value.Offset - (physical - now)))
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
            _middle = null;
            foreach (var gone in _peers.Keys.Where(peer => !all.Contains(peer)).ToList()) _peers.Remove(gone);
        }
    }

    /// <summary>Records the clock reading in a peer's message.</summary>
    /// <param name="peer">The peer.</param>
    /// <param name="physicalMilliseconds">The peer's physical clock when it sent the message; 0 if the message has none.</param>
    public void Observe(ReplicaId peer, long physicalMilliseconds)
    {
        if (physicalMilliseconds <= 0) return;
        lock (_gate)
        {
            var now = Monotonic.Milliseconds(_time);
            var offset = physicalMilliseconds - now;
            var (window, current, previous) = (now / WindowMilliseconds, offset, offset);
            var isKnown = _peers.TryGetValue(peer, out var last);
            if (isKnown)
            {
                var isSame = last.Window == window;
                current = isSame ? Math.Max(last.Current, offset) : offset;
                previous = isSame ? last.Previous : last.Current;
            }

            var heard = new Reading(now, window, current, previous);
            if (!isKnown || last.Offset != heard.Offset || now - last.At > ForgetMilliseconds) _middle = null;
            _peers[peer] = heard;
        }
    }

    /// <summary>The response to a request for which this node's clock is not reliable enough.</summary>
    public ClockOff Off(string node) =>
        new(node, LeadMilliseconds is var lead && Math.Abs(lead) > ToleranceMilliseconds ? lead : HybridLead);

    private long HybridLead => Hybrid.Next().UnixMilliseconds - PhysicalMilliseconds;

    private long Lead(out long physical)
    {
        var monotonic = Monotonic.Milliseconds(_time);
        physical = PhysicalMilliseconds;
        var own = physical - monotonic;
        return own - Median(own, monotonic);
    }

    /// <summary>The point in the median interval nearest to this node's offset; that offset itself if there are no readings.</summary>
    private long Median(long own, long monotonic)
    {
        if (_middle is not { } middle || monotonic > middle.Until) _middle = middle = Middle(monotonic);
        return Math.Clamp(own, middle.From, middle.To);
    }

    private (long From, long To, long Until) Middle(long monotonic)
    {
        var heard = _peers.Values.Where(peer => monotonic - peer.At <= ForgetMilliseconds).ToList();
        if (heard.Count == 0) return (long.MinValue, long.MaxValue, long.MaxValue);
        var offsets = heard.Select(peer => peer.Offset).Order().ToList();
        return (offsets[(offsets.Count - 1) / 2], offsets[offsets.Count / 2], heard.Min(peer => peer.At) + ForgetMilliseconds);
    }

    /// <summary>The readings of a peer's clock, as offsets from this node's monotonic clock.</summary>
    private readonly record struct Reading(long At, long Window, long Current, long Previous)
    {
        public long Offset => Math.Max(Current, Previous);
    }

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
