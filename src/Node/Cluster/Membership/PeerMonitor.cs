namespace AkkaKv.Node;

/// <summary>
/// Tracks whether this node expects a response from one member, and decides when the member gets a heartbeat. A pure state machine:
/// callers pass the time in monotonic milliseconds.
/// </summary>
/// <remarks>
/// A member's silence counts only while a response is expected, which happens in three ways:
/// <list type="bullet">
/// <item>The member is <b>watched</b>. It gets a heartbeat every interval, unless its lane acknowledges frames that often. The
/// acknowledgments then prove the same, and cost much less than Akka messages.</item>
/// <item>The member is <b>probed</b>. It gets a heartbeat every interval until it echoes one.</item>
/// <item>Its lane awaits an acknowledgment. The data acts as the heartbeat, so the member gets one only if that is slow.</item>
/// </list>
/// </remarks>
internal sealed class PeerMonitor
{
    private readonly long _interval;
    private bool _isProbeRequested = true;

    // When the unanswered probe began, and the send time that an echo must reach to end it.
    private (long Since, long Latest)? _probe;
    private long _ackRequestedAt;
    private long? _acknowledgedAt;
    private long? _repliedAt;

    /// <summary>Starts by watching and probing the member.</summary>
    public PeerMonitor(LivenessSettings settings, long now)
    {
        _interval = settings.Interval;
        RegularSince = ExpectedSince = _ackRequestedAt = now;
    }

    public bool IsWatched { get; private set; } = true;

    /// <summary>Since when the member has been sent a heartbeat every interval because it is watched; null if it is not.</summary>
    public long? RegularSince { get; private set; }

    /// <summary>True if the member is watched, but its acknowledgments replace the regular heartbeats.</summary>
    public bool IsWatchedByLane => IsWatched && RegularSince is null;

    /// <summary>Since when responses have been expected without interruption; null if none is.</summary>
    public long? ExpectedSince { get; private set; }

    /// <summary>True if the latest <see cref="Tick"/> decided to send the member a heartbeat.</summary>
    public bool IsHeartbeatDue { get; private set; } = true;

    /// <summary>True if the member is watched, or has left a probe unanswered for more than one retry.</summary>
    public bool IsMonitored(long now) => IsWatched || now - _probe?.Since > 2 * _interval;

    /// <summary>Starts a probe at the next tick.</summary>
    public void RequestProbe() => _isProbeRequested = true;

    /// <summary>Records that a lane frame has asked the member for an acknowledgment.</summary>
    public void AckRequested(long now)
    {
        _ackRequestedAt = now;
        ExpectedSince ??= now;
    }

    /// <summary>Records that the member has acknowledged a lane frame.</summary>
    public void Acknowledged(long now) => _acknowledgedAt = now;

    /// <summary>Records that the member has echoed the heartbeat that was sent at the given time.</summary>
    public void Echoed(long sentAt)
    {
        if (sentAt >= _probe?.Latest) _probe = null;
    }

    /// <summary>
    /// True if the member's heartbeat needs an immediate reply. Regular heartbeats already carry the echo. The rate
    /// limit keeps a node from replying to every heartbeat that was queued while it was paused.
    /// </summary>
    public bool TryReply(long now)
    {
        if (RegularSince is not null || now - _repliedAt < _interval / 2) return false;
        _repliedAt = now;
        return true;
    }

    /// <summary>Discounts the time for which this process was paused.</summary>
    public void ExtendDeadlines(long milliseconds, long now)
    {
        if (ExpectedSince is { } since) ExpectedSince = Math.Min(now, since + milliseconds);
    }

    /// <summary>Decides whether a heartbeat is due. Call it once per interval.</summary>
    /// <param name="isWatched">True if the member must be watched.</param>
    /// <param name="mayUseLane">False if a watched member needs regular heartbeats even while it acknowledges frames.</param>
    /// <param name="respondedAt">The send time of the latest message that the member is known to have received.</param>
    /// <param name="now">In monotonic milliseconds.</param>
    public void Tick(bool isWatched, bool mayUseLane, long respondedAt, long now)
    {
        // One missing acknowledgment restarts the heartbeats, so a stalled event loop cannot cause a suspicion.
        var isAcknowledging = mayUseLane && now - _acknowledgedAt <= _interval * 3 / 2;
        IsWatched = isWatched;
        RegularSince = isWatched && !isAcknowledging ? RegularSince ?? now : null;
        if (_isProbeRequested) _probe = (_probe?.Since ?? now, now);
        _isProbeRequested = false;
        if (isWatched || _probe is not null)
        {
            ExpectedSince ??= now;
            IsHeartbeatDue = RegularSince is not null || _probe is not null;
            return;
        }

        var awaitsAck = respondedAt < _ackRequestedAt;
        // A lane with requests in flight asks for an acknowledgment every interval, so the expectation must outlast the gap between two.
        if (!awaitsAck && now - _ackRequestedAt > _interval) ExpectedSince = null;
        IsHeartbeatDue = awaitsAck && ExpectedSince is { } since && now - Math.Max(since, respondedAt) > 2 * _interval;
    }
}
