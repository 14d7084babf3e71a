using System.Net;
using System.Net.Sockets;

namespace AkkaKv.Protocol;

/// <summary>
/// Polls with <c>Socket.Select</c> on systems without <c>epoll</c>. A UDP socket connected to itself wakes it.
/// </summary>
/// <remarks>The cost of a wait grows with the number of sockets, which suits development machines but not a thousand clients.</remarks>
internal sealed class SelectPoller : ISocketPoller
{
    private readonly Socket _wake = new(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
    private readonly Dictionary<Socket, (SocketPump Socket, bool WantsRead, bool WantsWrite)> _sockets = [];
    private readonly List<Socket> _toRead = [];
    private readonly List<Socket> _toSend = [];

    /// <summary>Creates a poller with no sockets.</summary>
    public SelectPoller()
    {
        _wake.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _wake.Connect(_wake.LocalEndPoint!);
        _wake.Blocking = false;
    }

    /// <summary>Lets tests on Linux use this poller.</summary>
    public static bool IsForced { get; } = Environment.GetEnvironmentVariable("FORCE_SELECT_POLLER") == "1";

    /// <inheritdoc/>
    public void Add(SocketPump socket) => _sockets.Add(socket.Socket, (socket, true, false));

    /// <inheritdoc/>
    public void Remove(SocketPump socket) => _sockets.Remove(socket.Socket);

    /// <inheritdoc/>
    public void Watch(SocketPump socket, bool wantsRead, bool wantsWrite)
    {
        if (_sockets.ContainsKey(socket.Socket)) _sockets[socket.Socket] = (socket, wantsRead, wantsWrite);
    }

    /// <inheritdoc/>
    public void Wait(int milliseconds)
    {
        _toRead.Clear();
        _toSend.Clear();
        _toRead.Add(_wake);
        foreach (var (socket, (_, wantsRead, wantsWrite)) in _sockets)
        {
            if (wantsRead) _toRead.Add(socket);
            if (wantsWrite) _toSend.Add(socket);
        }

        try
        {
            var microseconds = milliseconds < 0 ? -1 : 1_000 * Math.Min(milliseconds, 1_000_000);
            Socket.Select(_toRead, _toSend.Count > 0 ? _toSend : null, null, microseconds);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // Another thread has closed a socket. It has also posted the step that removes the socket from this poller.
            _toRead.Clear();
            _toSend.Clear();
        }
    }

    /// <inheritdoc/>
    public void Dispatch()
    {
        foreach (var socket in _toSend) Tell(socket, canRead: false);
        foreach (var socket in _toRead)
        {
            if (socket != _wake) Tell(socket, canRead: true);
            else ReadWakes();
        }
    }

    /// <inheritdoc/>
    public void Wake()
    {
        try
        {
            _wake.Send([1], SocketFlags.None, out _);
        }
        catch (ObjectDisposedException)
        {
            // The loop has ended.
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _wake.Dispose();

    private void ReadWakes()
    {
        Span<byte> one = stackalloc byte[1];
        while (_wake.Receive(one, SocketFlags.None, out var error) > 0 && error == SocketError.Success)
        {
        }
    }

    private void Tell(Socket socket, bool canRead)
    {
        if (_sockets.TryGetValue(socket, out var known)) known.Socket.Ready(canRead, !canRead);
    }
}
