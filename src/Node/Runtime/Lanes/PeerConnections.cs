using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Part of a frame has arrived. On a congested link, a whole frame can take longer than a timeout.</summary>
internal sealed class FrameProgress : INoSerializationVerificationNeeded
{
    public static FrameProgress Instance { get; } = new();
}

/// <summary>
/// The two TCP connections of a peer lane. Each end connects after its hello is accepted, sends its frames on that connection, and receives
/// the acknowledgments on it. Without a connection, the lane uses its <see cref="LaneFallback"/>.
/// </summary>
/// <param name="lane">The lane actor. It receives the connections' messages and events, and is the only caller of this class.</param>
/// <param name="tls">The TLS settings; null for plaintext.</param>
/// <param name="time">The clock.</param>
internal sealed class PeerConnections(IActorRef lane, PeerTls? tls, TimeProvider time)
{
    private const long ConnectMilliseconds = 2_000;

    /// <summary>The minimum time between two <see cref="FrameProgress"/> messages.</summary>
    private const long ProgressMilliseconds = 200;

    private LaneConnection? _outgoing;
    private LaneConnection? _incoming;

    /// <summary>The session of the connection attempt in progress; 0 if there is none.</summary>
    private ulong _connectingSession;
    private long _nextProgressAt = long.MinValue;

    /// <summary>False while frames are sent as Akka messages.</summary>
    public bool HasOutgoing => _outgoing is not null;

    /// <summary>
    /// Connects to the peer's lane port, unless an attempt for this session is in progress. The lane actor receives
    /// <see cref="ConnectionMade"/> or <see cref="ConnectionNotMade"/>, and must then call <see cref="EndConnect"/>.
    /// </summary>
    public void BeginConnect(string host, LaneWelcome welcome, LaneHello hello, DelayAllowance delay)
    {
        if (_connectingSession == welcome.Session) return;
        _connectingSession = welcome.Session;
        ConnectAsync(host, welcome, hello, TimeSpan.FromMilliseconds(ConnectMilliseconds + (2 * delay.Measured))).PipeTo(lane);
    }

    public void EndConnect() => _connectingSession = 0;

    public void UseOutgoing(LaneConnection connection)
    {
        _outgoing = connection;
        ConnectionEnded.Listen(connection, lane);
    }

    /// <summary>Takes over the connection that ended a <see cref="LaneFallback"/>. The lane actor already receives its messages.</summary>
    public void AdoptOutgoing(LaneConnection connection) => _outgoing = connection;

    public void UseIncoming(LaneConnection connection)
    {
        _incoming?.Dispose();
        _incoming = connection;
        connection.OnPartialRead = ReportProgress;
        ConnectionEnded.Listen(connection, lane);
    }

    /// <summary>Sends a frame. Requires <see cref="HasOutgoing"/>, and returns false if that connection has closed.</summary>
    public bool TrySend(LaneFrame frame) => _outgoing!.Send(frame);

    /// <summary>Sends an acknowledgment on the incoming connection. Returns false if there is none, or if it has closed.</summary>
    public bool TrySend(LaneAck ack) => _incoming?.Send(ack) == true;

    /// <summary>Acknowledges no frame, but shows the peer that its bytes arrive while its heartbeats wait behind them.</summary>
    public void AcknowledgeProgress(ulong session) => TrySend(new LaneAck(session, Through: 0));

    /// <summary>Handles a closed connection. Returns true if it was the outgoing one.</summary>
    public bool OnEnded(LaneConnection connection)
    {
        if (connection == _incoming) _incoming = null;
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
        _outgoing = null;
    }

    private void ReportProgress()
    {
        var now = Monotonic.Milliseconds(time);
        if (now < _nextProgressAt) return;
        _nextProgressAt = now + ProgressMilliseconds;
        lane.Tell(FrameProgress.Instance, ActorRefs.NoSender);
    }

    private async Task<object> ConnectAsync(string host, LaneWelcome welcome, LaneHello hello, TimeSpan limit)
    {
        if (EventLoop.Current is not { } loop) return new ConnectionNotMade(welcome, "the lane's dispatcher is not an event loop");
        using var timeout = new CancellationTokenSource(limit);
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
