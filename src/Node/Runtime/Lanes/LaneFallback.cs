using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Carries a peer lane over Akka remoting while it has no TCP connection. If the peer has a lane port, this class also decides when to try
/// connecting again, and when the lane may switch to the new connection.
/// </summary>
/// <remarks>
/// <code>
/// OnConnectFailed   inactive  -> retrying
/// BeginSwitch       retrying  -> switching
/// OnEnded           switching -> retrying
/// TryEndSwitch      switching -> inactive
/// Reset             any state -> inactive
/// </code>
/// <para>Sending works in every state, because a lane to a peer without a lane port never tries to connect.</para>
/// <para>The peer drops a frame that a later one has overtaken. A connection that is made while the lane is open therefore stands by until
/// the peer has acknowledged all messages that went through Akka. Only heartbeats, which may be lost, are sent meanwhile.</para>
/// </remarks>
/// <param name="lane">The lane actor, which is the only caller of this class.</param>
/// <param name="peer">The member at the other end.</param>
/// <param name="address">The peer's address.</param>
/// <param name="log">The lane actor's log.</param>
internal sealed class LaneFallback(IActorRef lane, LanePeer peer, PeerAddress address, ILoggingAdapter log)
{
    /// <summary>How long the lane waits before it tries to connect again.</summary>
    private const long ReconnectMilliseconds = 2_000;

    /// <summary>Set while the open lane has no connection although the peer has a lane port: its welcome, and the last attempt.</summary>
    private (LaneWelcome Welcome, long AttemptEndedAt)? _retry;

    /// <summary>The connection that becomes the outgoing one when the peer acknowledges the frame with this sequence number.</summary>
    private (LaneConnection Connection, ulong Sequence)? _standby;

    /// <summary>True while a connection stands by. The lane must then send only heartbeats.</summary>
    public bool IsSwitching => _standby is not null;

    /// <summary>True if the lane has failed to connect, and no connection stands by.</summary>
    public bool NeedsConnection => _retry is not null && !IsSwitching;

    public void Send(LaneFrame frame) => address.Lane.Tell(frame.ToOwned(), lane);

    public void Send(LaneAck ack) => address.Lane.Tell(ack, lane);

    /// <summary>Schedules the next attempt. Only the first failure is logged.</summary>
    public void OnConnectFailed(ConnectionNotMade failed, long now)
    {
        var wasRetrying = _retry is not null;
        // The cause is often temporary. For example, DNS may still return the previous address of a restarted container.
        _retry = (failed.Welcome, now);
        if (wasRetrying) return;
        log.Warning(
            "Cannot connect to the lane port of {0}, so frames are sent as Akka messages: {1}. Check that akkakv.lanes.port is reachable",
            peer.Name, failed.Reason.TrimEnd('.'));
    }

    /// <summary>Returns the welcome to connect with if another attempt is due; otherwise null.</summary>
    public LaneWelcome? DueRetry(long now) =>
        NeedsConnection && _retry is var (welcome, endedAt) && now - endedAt >= ReconnectMilliseconds ? welcome : null;

    /// <summary>Starts the switch from Akka messages to a connection.</summary>
    /// <param name="connected">The new connection.</param>
    /// <param name="now">The monotonic time in milliseconds.</param>
    /// <param name="heartbeat">The sequence number of a heartbeat that follows all earlier frames through Akka.</param>
    public void BeginSwitch(ConnectionMade connected, long now, ulong heartbeat)
    {
        _retry = (connected.Welcome, now);
        _standby = (connected.Connection, heartbeat);
        ConnectionEnded.Listen(connected.Connection, lane);
    }

    /// <summary>If this acknowledgment completes the switch, returns the connection, which the caller then owns; otherwise null.</summary>
    public ConnectionMade? TryEndSwitch(ulong acknowledged)
    {
        if (_standby is not { } standby || acknowledged < standby.Sequence) return null;
        var connected = new ConnectionMade(standby.Connection, _retry!.Value.Welcome);
        (_retry, _standby) = (null, null);
        log.Info("Connected to the lane port of {0}; frames are no longer sent as Akka messages", peer.Name);
        return connected;
    }

    /// <summary>Abandons the switch if the closed connection was standing by.</summary>
    public void OnEnded(LaneConnection connection)
    {
        if (connection == _standby?.Connection) _standby = null;
    }

    /// <summary>Stops retrying, and closes the connection that stands by.</summary>
    public void Reset()
    {
        _standby?.Connection.Dispose();
        (_retry, _standby) = (null, null);
    }
}
