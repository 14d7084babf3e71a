using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <content>
/// The lane's two TCP connections. Each end connects once it is welcomed, and sends its frames on that connection; the acknowledgements come back
/// on it. If an end cannot connect, it sends its frames as Akka messages.
/// </content>
internal sealed partial class PeerLaneActor
{
    private static readonly TimeSpan ConnectLimit = TimeSpan.FromSeconds(2);

    private LaneConnection? _outgoing;
    private LaneConnection? _incoming;

    /// <summary>The session for which this node is connecting; 0 if it is not.</summary>
    private ulong _connecting;

    private bool ReceiveConnection(object message)
    {
        switch (message)
        {
            case ConnectionAccepted accepted:
                OnAccepted(accepted);
                return true;
            case ConnectionMade made:
                OnMade(made);
                return true;
            case ConnectionNotMade failed:
                OnNotMade(failed);
                return true;
            case ConnectionEnded ended:
                if (ended.Connection == _incoming) _incoming = null;
                if (ended.Connection == _outgoing && _lane.Outbox.IsOpen) Lose($"the connection was lost ({ended.Reason})");
                return true;
            default:
                return false;
        }
    }

    private void Connect(LaneWelcome welcome)
    {
        if (_connecting == welcome.Session) return;
        _connecting = welcome.Session;
        var host = _remote.Path.Address.Host ?? _peer.Host;
        ConnectAsync().PipeTo(Self);

        async Task<object> ConnectAsync()
        {
            using var limit = new CancellationTokenSource(ConnectLimit);
            try
            {
                return new ConnectionMade(
                    await LaneConnection.ConnectAsync(host, welcome.Self.LanePort, _node.Settings.Security.Remote?.ToConnect(host), Hello(welcome.Session), EventLoop.Current, limit.Token).ConfigureAwait(false),
                    welcome);
            }
            catch (Exception e) when (e is IOException or OperationCanceledException)
            {
                return new ConnectionNotMade(welcome, e.Message);
            }
        }
    }

    private void OnMade(ConnectionMade made)
    {
        _connecting = 0;
        if (made.Welcome.Session != _offeredSession || _lane.Outbox.IsOpen)
        {
            made.Connection.Dispose();
            return;
        }

        _outgoing = made.Connection;
        ConnectionEnded.Listen(made.Connection, Self, isOutgoing: true);
        Open(made.Welcome);
    }

    private void OnNotMade(ConnectionNotMade failed)
    {
        _connecting = 0;
        if (failed.Welcome.Session != _offeredSession || _lane.Outbox.IsOpen) return;
        _log.Warning("Frames to {0} go as Akka messages: {1}. Is the port open (akkakv.lanes.port)?", _peer.Name, failed.Reason);
        Open(failed.Welcome);
    }

    private void OnAccepted(ConnectionAccepted accepted)
    {
        if (accepted.Hello.Session != _peerSession || _peerSession == 0)
        {
            accepted.Connection.Dispose();
            return;
        }

        _incoming?.Dispose();
        _incoming = accepted.Connection;
        ConnectionEnded.Listen(accepted.Connection, Self, isOutgoing: false);
    }

    private void CloseIncoming()
    {
        _incoming?.Dispose();
        _incoming = null;
    }

    private void CloseOutgoing()
    {
        _outgoing?.Dispose();
        _outgoing = null;
    }

    /// <summary>Closes the direction to the peer, and tells all senders of requests that its answers are lost.</summary>
    private void Lose(string reason)
    {
        _log.Warning("The lane to {0} is lost: {1}", _peer.Name, reason);
        NoteLaneEnd();
        CloseOutgoing();
        _lane.Outbox.Close();
        _offeredSession = 0;
        Note(false, reason);
        TellLost();
    }

    /// <summary>Tells all senders of requests that the peer may not answer them any more.</summary>
    private void TellLost()
    {
        foreach (var sender in _receivers.Path.Senders) sender.Tell(new PeerLost(_peer.ReplicaId));
    }

    private void Note(bool isOpen, string detail) => _peers.States[_peer.ReplicaId] = new PeerState(isOpen, detail, _isOpenFromThere) { RingEpoch = _peerRingEpoch };

    /// <summary>Notes whether the direction from the peer is open, and which ring the peer uses.</summary>
    /// <param name="isOpen">True once a frame of the session has arrived: before, the peer may not know yet that it was welcomed.</param>
    /// <param name="ringEpoch">The epoch that the peer named last; 0 if it is not known.</param>
    private void NoteFromThere(bool isOpen, long ringEpoch)
    {
        (_isOpenFromThere, _peerRingEpoch) = (isOpen, ringEpoch);
        _peers.States[_peer.ReplicaId] = _peers.States[_peer.ReplicaId] with { IsOpenFromThere = isOpen, RingEpoch = _peerRingEpoch };
    }
}
