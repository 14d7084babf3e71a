using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The two TCP connections of a peer lane. Each end connects after its hello is accepted, sends its frames on that connection, and receives
/// the acknowledgments on it. An end that cannot connect sends its frames as Akka messages instead, and keeps trying to connect.
/// </summary>
/// <remarks>
/// The peer drops a frame that a later one has overtaken. A connection that is made while the lane is open therefore stands by until the
/// peer has acknowledged all messages that went through Akka. Only heartbeats, which may be lost, are sent meanwhile.
/// </remarks>
/// <param name="lane">The lane actor. It receives the connections' messages and events, and is the only caller of this class.</param>
/// <param name="address">The peer's address.</param>
/// <param name="tls">The TLS settings; null for plaintext.</param>
internal sealed class PeerConnections(IActorRef lane, PeerAddress address, PeerTls? tls)
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);

    private LaneConnection? _outgoing;
    private LaneConnection? _incoming;

    /// <summary>The connection that becomes the outgoing one when the peer acknowledges the frame with this sequence number.</summary>
    private (LaneConnection Connection, ulong Sequence)? _standby;

    /// <summary>The session of the connection attempt in progress; 0 if there is none.</summary>
    private ulong _connectingSession;

    /// <summary>False while frames are sent as Akka messages.</summary>
    public bool HasOutgoing => _outgoing is not null;

    /// <summary>True while a connection stands by. The lane must then send only heartbeats.</summary>
    public bool IsSwitching => _standby is not null;

    /// <summary>
    /// Connects to the peer's lane port, unless an attempt for this session is in progress. The lane actor receives
    /// <see cref="ConnectionMade"/> or <see cref="ConnectionNotMade"/>, and must then call <see cref="EndConnect"/>.
    /// </summary>
    public void BeginConnect(string host, LaneWelcome welcome, LaneHello hello)
    {
        if (_connectingSession == welcome.Session) return;
        _connectingSession = welcome.Session;
        ConnectAsync(host, welcome, hello).PipeTo(lane);
    }

    public void EndConnect() => _connectingSession = 0;

    public void UseOutgoing(LaneConnection connection)
    {
        _outgoing = connection;
        ConnectionEnded.Listen(connection, lane);
    }

    /// <summary>Starts the switch from Akka messages to a connection.</summary>
    /// <param name="connection">The new connection.</param>
    /// <param name="heartbeat">The sequence number of a heartbeat that follows all earlier frames through Akka.</param>
    public void BeginSwitch(LaneConnection connection, ulong heartbeat)
    {
        _standby = (connection, heartbeat);
        ConnectionEnded.Listen(connection, lane);
    }

    /// <summary>Returns true if this acknowledgment completes the switch.</summary>
    public bool TryEndSwitch(ulong acknowledged)
    {
        if (_standby is not { } standby || acknowledged < standby.Sequence) return false;
        (_outgoing, _standby) = (standby.Connection, null);
        return true;
    }

    public void UseIncoming(LaneConnection connection)
    {
        _incoming?.Dispose();
        _incoming = connection;
        ConnectionEnded.Listen(connection, lane);
    }

    /// <summary>Sends a frame. Returns false if the outgoing connection has closed.</summary>
    public bool TrySend(LaneFrame frame)
    {
        if (_outgoing is not null) return _outgoing.Send(frame);
        address.Lane.Tell(frame.ToOwned(), lane);
        return true;
    }

    /// <summary>Sends an acknowledgment on the incoming connection, or through Akka if that fails.</summary>
    public void Send(LaneAck ack)
    {
        if (_incoming?.Send(ack) != true) address.Lane.Tell(ack, lane);
    }

    /// <summary>Handles a closed connection. Returns true if it was the outgoing one.</summary>
    public bool OnEnded(LaneConnection connection)
    {
        if (connection == _incoming) _incoming = null;
        if (connection == _standby?.Connection) _standby = null;
        return connection == _outgoing;
    }

    public void CloseIncoming()
    {
        _incoming?.Dispose();
        _incoming = null;
    }

    public void CloseOutgoing()
    {
        _outgoing?.Dispose();
        _standby?.Connection.Dispose();
        (_outgoing, _standby) = (null, null);
    }

    private async Task<object> ConnectAsync(string host, LaneWelcome welcome, LaneHello hello)
    {
        if (EventLoop.Current is not { } loop) return new ConnectionNotMade(welcome, "the lane's dispatcher is not an event loop");
        using var timeout = new CancellationTokenSource(ConnectTimeout);
        try
        {
            var connection = await LaneConnection
                .ConnectAsync(host, welcome.Self.LanePort, tls?.ToConnect(host), hello, loop, timeout.Token)
                .ConfigureAwait(false);
            return new ConnectionMade(connection, welcome);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return new ConnectionNotMade(welcome, e.Message);
        }
    }
}
