using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Event;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Accepts lane connections from other nodes and from clients. It reads each connection's hello, then passes the connection to its lane,
/// or to the <see cref="StreamServer"/>.
/// </summary>
/// <remarks>
/// <para>A connection acts for a node only if it names a session that the node opened over Akka.Remote and, with TLS, presents a node's
/// certificate. While access control is on, a TLS connection with a client certificate or none is accepted too, but only as a client that
/// logs in.</para>
/// <para>Bounds: <see cref="HandshakeLimit"/> connections that have not sent a hello yet, each for at most <see cref="HelloTimeout"/>.
/// With TLS, each of them occupies a thread.</para>
/// </remarks>
internal sealed class LaneListener : IDisposable
{
    private const int HandshakeLimit = 256;

    private static readonly TimeSpan HelloTimeout = TimeSpan.FromSeconds(5);

    private readonly Socket _listener;
    private readonly SecuritySettings _security;
    private readonly AccessControl _access;
    private readonly RequestPath _path;
    private readonly IActorRef _clients;
    private readonly StreamServer _streams;
    private readonly ILoggingAdapter _log;
    private readonly Descriptors _descriptors;
    private readonly EventLoop _loop;
    private readonly CancellationTokenSource _closing = new();
    private int _handshakes;

    /// <summary>Starts listening.</summary>
    /// <param name="host">The address to listen on.</param>
    /// <param name="port">The port; 0 for a free one.</param>
    /// <param name="self">This node, which determines the free port that is tried first.</param>
    /// <param name="security">The TLS settings.</param>
    /// <param name="access">Tells whether clients can log in.</param>
    /// <param name="path">The lanes to other members.</param>
    /// <param name="clients">The <see cref="ClientGateActor"/>, for the connections of clients.</param>
    /// <param name="streams">Serves the connections that carry row streams.</param>
    /// <param name="log">The log.</param>
    /// <param name="descriptors">Tells whether a file descriptor is available beyond those reserved for the stores.</param>
    /// <param name="loop">Reads and writes the connections.</param>
    /// <exception cref="SocketException">The port is in use, or the address does not belong to this machine.</exception>
    public LaneListener(
        string host, int port, ReplicaId self, SecuritySettings security, AccessControl access, RequestPath path, IActorRef clients,
        StreamServer streams, ILoggingAdapter log, Descriptors descriptors, EventLoop loop)
    {
        (_security, _path, _clients, _streams, _log, _descriptors, _loop) = (security, path, clients, streams, log, descriptors, loop);
        _access = access;
        var address = IPAddress.TryParse(HostText.ToBind(host), out var parsed) ? parsed : Dns.GetHostAddresses(host)[0];
        try
        {
            _listener = Listen(address, port != 0 ? port : PreferredPort(self));
        }
        catch (SocketException) when (port == 0)
        {
            _listener = Listen(address, 0);
        }

        Port = ((IPEndPoint)_listener.LocalEndPoint!).Port;
        _ = AcceptAsync();
    }

    /// <summary>The port on which it listens.</summary>
    public int Port { get; }

    /// <summary>Stops listening and ends the row streams. Connections that were passed to lanes stay open.</summary>
    public void Dispose()
    {
        _closing.Cancel();
        _listener.Dispose();
    }

    /// <summary>
    /// The same port in the dynamic range after every restart, so that the addresses that clients have learned stay valid.
    /// </summary>
    private static int PreferredPort(ReplicaId self) => 49_152 + (int)(self.Value % 11_000);

    private static Socket Listen(IPAddress address, int port)
    {
        var listener = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            if (address.Equals(IPAddress.IPv6Any)) listener.DualMode = true;
            listener.Bind(new IPEndPoint(address, port));
            listener.Listen();
            return listener;
        }
        catch
        {
            listener.Dispose();
            throw;
        }
    }

    private async Task AcceptAsync()
    {
        while (await Listeners.AcceptAsync(_listener, accepted => accepted).ConfigureAwait(false) is { } socket)
        {
            if (Interlocked.Increment(ref _handshakes) <= HandshakeLimit && _descriptors.AllowPeer) _ = OpenAsync(socket);
            else Reject(socket);
        }
    }

    private void Reject(Socket socket)
    {
        Interlocked.Decrement(ref _handshakes);
        socket.Dispose();
    }

    private async Task ServeStreamAsync(Stream connection, LaneHello hello)
    {
        try
        {
            await _streams.ServeAsync(connection, hello, _closing.Token).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            _log.Error(e, "The row stream to {0} failed unexpectedly", hello.Name);
        }
    }

    private async Task OpenAsync(Socket socket)
    {
        var from = socket.RemoteEndPoint;
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(_closing.Token);
        limit.CancelAfter(HelloTimeout);
        try
        {
            var tls = _security.Remote is { } nodes ? new LaneHandshake(nodes, _security.Clients, _access.Mode != AccessMode.Off) : null;
            var (connection, hello) = await LaneConnection.AcceptAsync(socket, tls?.CreateOptions(), _loop, limit.Token)
                .ConfigureAwait(false);
            var requiresLogin = tls is { IsNode: false };
            if (requiresLogin && (hello.OpensStream || hello.Replica != default))
            {
                _access.Audit.Denied(Caller.Anonymous, connection.RemoteAddress, "connect as a node without a node certificate");
                connection.EndWith(new LaneRefused(hello.Session, "a node must present a node certificate"));
                return;
            }

            if (hello.OpensStream)
            {
                _ = ServeStreamAsync(connection.Detach(), hello);
                return;
            }

            var lane = hello.Replica == default ? _clients : _path.LaneOf(hello.Replica);
            if (lane is null) connection.Dispose();
            else lane.Tell(new ConnectionAccepted(connection, hello) { RequiresLogin = requiresLogin, Certificate = tls?.Client });
        }
        catch (IOException e)
        {
            _log.Debug("Closed a lane connection from {0}: {1}", from, e.Message);
        }
        finally
        {
            Interlocked.Decrement(ref _handshakes);
        }
    }
}
