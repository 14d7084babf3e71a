using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace AkkaKv.Node;

/// <summary>Listens on <c>akkakv.redis.port</c>, and passes each connection to the <see cref="RedisServer"/>. Thread-safe.</summary>
internal sealed class RedisListener
{
    /// <summary>After a failover, all the clients of another node connect at once. The operating system may lower this.</summary>
    private const int Backlog = 4096;

    /// <summary>Keepalive probes find clients whose machines have failed. The idle time is the same as in Redis.</summary>
    public const int KeepAliveSeconds = 300;

    private readonly List<Socket> _sockets;
    private readonly Task _accepting;

    private RedisListener(RedisServer server, List<Socket> sockets)
    {
        (Server, _sockets, EndPoint) = (server, sockets, (IPEndPoint)sockets[0].LocalEndPoint!);
        _accepting = Task.WhenAll(sockets.Select(socket => Task.Run(() => AcceptAsync(socket))));
    }

    public RedisServer Server { get; }

    /// <summary>The first address, with the port that was actually bound.</summary>
    public IPEndPoint EndPoint { get; }

    /// <summary>Starts listening. Returns null if the listener is off.</summary>
    /// <exception cref="NodeStartException">The port is in use, or the address does not belong to this machine.</exception>
    public static async Task<RedisListener?> StartAsync(NodeParts node, ILoggerFactory loggers)
    {
        var name = node.Context.Settings.Name;
        if (node.Context.Settings.Redis is not { } settings) return null;
        var addresses = await HttpAddresses
            .OfAsync(name, "akkakv.redis.host", settings.Host, settings.Port, Dns.GetHostAddressesAsync, HttpAddresses.IsOwn)
            .ConfigureAwait(false);
        if (addresses.Count == 0) addresses = [Socket.OSSupportsIPv6 ? IPAddress.IPv6Any : IPAddress.Any];
        var sockets = new List<Socket>();
        try
        {
            foreach (var address in addresses)
            {
                sockets.Add(SocketTransportOptions.CreateDefaultBoundListenSocket(new IPEndPoint(address, settings.Port)));
                sockets[^1].Listen(Backlog);
            }
        }
        catch (SocketException e)
        {
            foreach (var socket in sockets) socket.Dispose();
            throw new NodeStartException(
                $"The node '{name}' cannot listen on {settings.Host}:{settings.Port} (Redis): {e.Message}. "
                + "Choose another port (akkakv.redis.port).", e);
        }

        var log = loggers.CreateLogger<RedisListener>();
        var listener = new RedisListener(new RedisServer(node, settings, log), sockets);
        log.LogInformation("Listening for Redis clients on {Address}", listener.EndPoint);
        return listener;
    }

    /// <summary>Stops listening, lets the commands in flight finish for a limited time, and closes all connections.</summary>
    public async Task StopAsync(TimeSpan limit)
    {
        foreach (var socket in _sockets) socket.Dispose();
        await _accepting.ConfigureAwait(false);
        await Server.DrainAsync(limit).ConfigureAwait(false);
    }

    /// <summary>Closes the port and all connections without waiting. Does nothing after <see cref="StopAsync"/>.</summary>
    public void Abort()
    {
        foreach (var socket in _sockets) socket.Dispose();
        _ = Server.DrainAsync(TimeSpan.Zero);
    }

    private async Task AcceptAsync(Socket listener)
    {
        while (await Listeners.AcceptAsync(listener, SetUp).ConfigureAwait(false) is { } socket) Server.Accept(socket);

        static Socket SetUp(Socket socket)
        {
            (socket.NoDelay, socket.Blocking) = (true, false);
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, KeepAliveSeconds);
            return socket;
        }
    }
}
