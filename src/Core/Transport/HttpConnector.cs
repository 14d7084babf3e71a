using System.Net;
using System.Net.Sockets;

namespace AkkaKv.Protocol;

/// <summary>Opens the connections of an HTTP client, and tries both addresses of <c>localhost</c> concurrently.</summary>
/// <remarks>Nodes listen on 127.0.0.1 by default. Windows tries ::1 first, and takes two seconds to report that it was refused.</remarks>
internal static class HttpConnector
{
    /// <summary>Makes the choice predictable if different programs listen on the two addresses.</summary>
    private static readonly TimeSpan HeadStart = TimeSpan.FromMilliseconds(250);

    /// <summary>A <see cref="SocketsHttpHandler.ConnectCallback"/>.</summary>
    public static ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken) =>
        new(ConnectAsync(context.DnsEndPoint, OpenAsync, cancellationToken));

    public static async Task<Stream> ConnectAsync(
        DnsEndPoint server, Func<EndPoint, CancellationToken, Task<Stream>> open, CancellationToken cancellationToken)
    {
        if (!server.Host.Equals("localhost", StringComparison.OrdinalIgnoreCase))
            return await open(server, cancellationToken).ConfigureAwait(false);

        using var race = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var ipv4 = open(new IPEndPoint(IPAddress.Loopback, server.Port), race.Token);
        await EndOf(ipv4.WaitAsync(HeadStart, cancellationToken)).ConfigureAwait(false);
        if (ipv4.IsCompletedSuccessfully) return await ipv4.ConfigureAwait(false);

        var ipv6 = open(new IPEndPoint(IPAddress.IPv6Loopback, server.Port), race.Token);
        var first = await Task.WhenAny(ipv4, ipv6).ConfigureAwait(false);
        if (first.IsCompletedSuccessfully) await race.CancelAsync().ConfigureAwait(false);
        await EndOf(Task.WhenAll(ipv4, ipv6)).ConfigureAwait(false);
        // The handler recognizes its connect timeout only by its own token, and the attempts were canceled with a linked one.
        if (!ipv4.IsCompletedSuccessfully && !ipv6.IsCompletedSuccessfully) cancellationToken.ThrowIfCancellationRequested();
        if (!ipv6.IsCompletedSuccessfully) return await ipv4.ConfigureAwait(false);
        if (ipv4.IsCompletedSuccessfully) await ipv4.Result.DisposeAsync().ConfigureAwait(false);
        return ipv6.Result;

        static async Task EndOf(Task task) => await task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private static async Task<Stream> OpenAsync(EndPoint address, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(address, cancellationToken).ConfigureAwait(false);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
