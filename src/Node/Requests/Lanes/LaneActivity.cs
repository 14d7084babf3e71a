namespace AkkaKv.Node;

/// <summary>
/// Tracks whether an open lane is waiting for its peer. A lane that is not may become idle: it then stops its regular heartbeats, and the
/// peer's silence does not count against it. A pure state machine: callers pass the time in monotonic milliseconds.
/// </summary>
/// <remarks>
/// Requests are counted rather than listed, to keep the request path cheap. A peer drops a request whose deadline has passed without
/// responding, so the count is reset once every deadline has passed.
/// </remarks>
internal sealed class LaneActivity
{
    /// <summary>
    /// How often an idle lane sends a heartbeat. It keeps firewalls from dropping the connection, and gives the peer the clock reading
    /// that <see cref="ClockMonitor.DropsBefore"/> needs once a minute.
    /// </summary>
    public const long KeepAliveMilliseconds = 30_000;

    /// <summary>How long a request without a deadline counts as in flight.</summary>
    private const long NoDeadlineMilliseconds = 60_000;

    private long _requests;
    private long _lastDeadline;
    private bool _hasRequestWithoutDeadline;

    // The latest frame that asked for an acknowledgment; 0 once the peer has sent it.
    private ulong _unacknowledged;
    private long _activeSince;
    private long _tickedAt;

    public bool IsIdle { get; private set; }

    /// <summary>A longer gap between two ticks means that this process or its event loop was paused.</summary>
    public static long LongestTickMilliseconds(NodeSettings settings) =>
        (long)(settings.LaneHeartbeat + (settings.LaneSilence / 4)).TotalMilliseconds;

    /// <summary>Starts a session, with nothing in flight.</summary>
    public void Open(long now) =>
        (_requests, _lastDeadline, _hasRequestWithoutDeadline, _unacknowledged, _activeSince, IsIdle) = (0, 0, false, 0, now, false);

    public void RequestSent(long deadline)
    {
        _requests++;
        if (deadline == long.MaxValue) _hasRequestWithoutDeadline = true;
        else _lastDeadline = Math.Max(_lastDeadline, deadline);
    }

    public void ResponseReceived() => _requests = Math.Max(0, _requests - 1);

    /// <summary>Records a frame that asks for an acknowledgment. This ends an idle period.</summary>
    public void AckRequested(ulong sequence, long now)
    {
        _unacknowledged = sequence;
        Wake(now);
    }

    public void Acknowledged(ulong through)
    {
        if (through >= _unacknowledged) _unacknowledged = 0;
    }

    /// <summary>Excludes a pause of this node from the peer's silence, because nothing was read meanwhile. Call it on every tick.</summary>
    /// <param name="receivedAt">When the peer's latest message arrived.</param>
    /// <param name="longestTick">How much of the time since the previous tick may count as silence, in milliseconds.</param>
    /// <param name="now">In monotonic milliseconds.</param>
    public void DiscountPause(long receivedAt, long longestTick, long now)
    {
        var silentSince = Math.Max(receivedAt, _activeSince);
        var paused = now - Math.Max(silentSince, _tickedAt) - longestTick;
        if (paused > 0) _activeSince = silentSince + paused;
        _tickedAt = now;
    }

    /// <summary>Decides whether the lane is idle. Call it on every tick.</summary>
    /// <param name="mayIdle">False if the lane must send heartbeats even with nothing in flight.</param>
    /// <param name="now">In monotonic milliseconds.</param>
    public void Tick(bool mayIdle, long now)
    {
        if (_hasRequestWithoutDeadline) _lastDeadline = Math.Max(_lastDeadline, now + NoDeadlineMilliseconds);
        _hasRequestWithoutDeadline = false;
        if (now > _lastDeadline) _requests = 0;
        if (mayIdle && _requests == 0 && _unacknowledged == 0) IsIdle = true;
        else Wake(now);
    }

    /// <summary>For how long the lane has waited without receiving anything; 0 while it is idle.</summary>
    /// <param name="receivedAt">When the peer's latest message arrived.</param>
    /// <param name="now">In monotonic milliseconds.</param>
    public long SilentFor(long receivedAt, long now) => IsIdle ? 0 : now - Math.Max(receivedAt, _activeSince);

    private void Wake(long now)
    {
        if (IsIdle) (IsIdle, _activeSince) = (false, now);
    }
}
