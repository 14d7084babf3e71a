namespace AkkaKv.Protocol;

/// <summary>The client's end of a direct connection to one node.</summary>
/// <remarks>
/// A lane sends heartbeats twice a second, and closes if the node is silent. In a large cluster, a lane that waits for nothing is idle
/// instead (<see cref="MayIdle"/>): it sends only a rare keep-alive, and silence counts from the first frame that is left unanswered.
/// </remarks>
internal sealed class LaneLink(string address, LaneSettings settings) : NodeLink(address, new LinkWindow(int.MaxValue, int.MaxValue))
{
    /// <summary>How often an idle lane sends a heartbeat. Nodes rely on this value to recognize a client that is gone.</summary>
    public const int KeepAliveMilliseconds = 20_000;

    private const int HeartbeatMilliseconds = 500;

    private static readonly Backoff ReconnectBackoff = new(500, 4000);

    /// <summary>For an address that has never worked, which usually means that a firewall or NAT is in the way.</summary>
    private static readonly Backoff BlockedBackoff = new(500, 32_000);

    private int _reconnects;
    private long _attemptedAt = long.MinValue / 2;
    private bool _hasOpened;
    private bool _isProbeDue;

    /// <summary>The frame whose acknowledgment answers the outstanding probe; 0 if there is none.</summary>
    private ulong _probeSequence;

    /// <summary>Since when the lane has waited for any message from the node; null if it does not.</summary>
    private long? _waitingSince;

    public LaneOutbox Outbox { get; } = new(settings);

    public LaneInbox Inbox { get; } = new();

    /// <summary>Carries the frames while the link is open.</summary>
    public LaneConnection? Connection { get; private set; }

    /// <summary>A new random number for each connection attempt; 0 before the first.</summary>
    public ulong Session { get; private set; }

    /// <summary>True if the node has granted <see cref="NodeFeature.IdleClientLanes"/>.</summary>
    public bool MayIdle { get; set; }

    /// <summary>How many watches use the lane. They keep it from becoming idle.</summary>
    public int Watches { get; set; }

    public long LastSent { get; set; }

    public override bool IsOpen => Outbox.IsOpen;

    /// <param name="now">Monotonic milliseconds.</param>
    /// <param name="isOptional">True if requests can go over HTTP meanwhile.</param>
    public bool IsReconnectDue(long now, bool isOptional) =>
        !IsOpen && now - _attemptedAt >= (isOptional && !_hasOpened ? BlockedBackoff : ReconnectBackoff).Milliseconds(_reconnects);

    /// <summary>True if the first connection attempt began after the given time, and has no result yet.</summary>
    public bool IsConnectingSince(long time) => !_hasOpened && _reconnects == 0 && Error is null && _attemptedAt > time;

    /// <summary>True if the lane has expected a message since before the given time, and none has arrived.</summary>
    public bool IsSilentSince(long time) => MayIdle ? _waitingSince < time : LastReceivedAt < time;

    /// <summary>Makes an idle lane check that its node still responds.</summary>
    public void Wake(long now) => _waitingSince ??= now;

    public override void OnReceived(long now)
    {
        base.OnReceived(now);
        _waitingSince = null;
    }

    /// <summary>Starts a connection attempt. Each further attempt doubles the delay before the next.</summary>
    public void BeginConnect(ulong session, long now)
    {
        if (Session != 0) _reconnects++;
        (Session, _attemptedAt) = (session, now);
    }

    public void Open(long now, LaneConnection? connection)
    {
        (Connection, Error, _hasOpened) = (connection, null, true);
        (LastReceivedAt, LastSent, AvoidUntil, _reconnects) = (now, now, 0, 0);
        (_isProbeDue, _probeSequence) = (false, 0);
        _waitingSince = null;
        Outbox.Open(Session);
        Inbox.Open(Session);
    }

    public override bool TryEnqueue(ulong number, MessageKind kind, byte[] body, long deadline, long now) =>
        Outbox.TryEnqueue(number, kind, body, deadline);

    public override void Flush(IClientPort port, long ringEpoch, long now)
    {
        while ((Outbox.BorrowNextFrame(now, ringEpoch, default, now) ?? DueHeartbeat(ringEpoch, now)) is { } frame)
        {
            LastSent = now;
            _waitingSince ??= now;
            port.Send(this, frame);
        }
    }

    /// <summary>Sends a heartbeat with the next flush. The node acknowledges it immediately, unless it is overloaded.</summary>
    public void Probe() => (_isProbeDue, _probeSequence) = (true, 0);

    /// <summary>True if an acknowledgment answers the outstanding probe.</summary>
    public bool TryEndProbe(LaneAck ack)
    {
        if (_probeSequence == 0 || ack.Through < _probeSequence) return false;
        _probeSequence = 0;
        return true;
    }

    /// <summary>Ends the session.</summary>
    /// <returns>The numbers of the requests that were not sent.</returns>
    public IReadOnlyList<ulong> Close(long now)
    {
        (Session, _attemptedAt) = (0, now);
        Connection?.Dispose();
        Connection = null;
        return Outbox.Close();
    }

    private LaneFrame? DueHeartbeat(long ringEpoch, long now)
    {
        var isIdle = MayIdle && RequestsInFlight == 0 && Watches == 0 && _waitingSince is null;
        var interval = isIdle ? KeepAliveMilliseconds : HeartbeatMilliseconds;
        if (!IsOpen || !(_isProbeDue || now - LastSent > interval)) return null;
        var heartbeat = Outbox.Heartbeat(ringEpoch, default) with { PhysicalMilliseconds = now };
        if (_isProbeDue) (_isProbeDue, _probeSequence) = (false, heartbeat.Sequence);
        return heartbeat;
    }
}
