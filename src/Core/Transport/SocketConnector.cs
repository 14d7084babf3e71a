using System.Net;
using System.Net.Sockets;

namespace AkkaKv.Protocol;

/// <summary>Opens a TCP connection to whichever address of a host name accepts it first.</summary>
/// <remarks>
/// The runtime tries a name's addresses in turn, so one that drops packets takes the whole timeout. Here, each attempt only gets a head
/// start over the next one, as in Happy Eyeballs (RFC 8305).
/// </remarks>
internal static class SocketConnector
{
    private const int LongestHeadStartMilliseconds = 250;
    private const int ShortestHeadStartMilliseconds = 20;

    /// <summary>The time over which the attempts are spread: half of the shortest connect timeout.</summary>
    private const int SpreadMilliseconds = 1000;

    /// <summary>A <see cref="SocketsHttpHandler.ConnectCallback"/>.</summary>
    public static async ValueTask<Stream> ConnectHttpAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        var socket = await ConnectAsync(context.DnsEndPoint.Host, context.DnsEndPoint.Port, cancellationToken).ConfigureAwait(false);
        try
        {
            // The handler reads this property next. If the peer has reset the connection, it would throw a SocketException there, which
            // no caller expects. An error here becomes an HttpRequestException, and the socket remembers the value.
            _ = socket.RemoteEndPoint;
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Connects a socket for asynchronous I/O.</summary>
    public static async Task<Socket> ConnectAsync(string host, int port, CancellationToken cancellationToken)
    {
        var addresses = KnownAddresses(host) ?? await Dns.GetHostAddressesAsync(host, cancellationToken).ConfigureAwait(false);
        return await RaceAsync(Order(addresses, port), OpenAsync, blocks: false, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Connects with blocking calls on short-lived threads, without the thread pool or the runtime's socket poller.</summary>
    public static Task<Socket> ConnectOnThreadsAsync(string host, int port, CancellationToken cancellationToken) => OnThreadAsync(() =>
    {
        var addresses = Order(KnownAddresses(host) ?? Dns.GetHostAddresses(host), port);
        var race = RaceAsync(addresses, (address, token) => OnThreadAsync(() => Open(address, token)), blocks: true, cancellationToken);
        return race.GetAwaiter().GetResult();
    });

    /// <summary>The addresses of a host that needs no lookup; otherwise null. Nodes listen on 127.0.0.1 by default.</summary>
    internal static IPAddress[]? KnownAddresses(string host)
    {
        if (host.Equals("localhost", StringComparison.OrdinalIgnoreCase)) return [IPAddress.Loopback, IPAddress.IPv6Loopback];
        return IPAddress.TryParse(host, out var address) ? [address] : null;
    }

    /// <summary>Alternates between IPv4 and IPv6, because a missing route affects all addresses of a family.</summary>
    internal static IPEndPoint[] Order(IPAddress[] addresses, int port) =>
    [
        .. addresses.Distinct()
            .GroupBy(address => address.AddressFamily)
            .SelectMany(family => family.Select((address, rank) => (Address: address, Rank: rank)))
            .OrderBy(candidate => candidate.Rank)
            .Select(candidate => new IPEndPoint(candidate.Address, port)),
    ];

    /// <summary>Returns the first connection that opens, and closes the others. If all attempts fail, throws the first's error.</summary>
    internal static async Task<T> RaceAsync<T>(
        IPEndPoint[] addresses, Func<IPEndPoint, CancellationToken, Task<T>> open, bool blocks, CancellationToken cancellationToken)
        where T : IDisposable
    {
        if (addresses.Length == 0) throw new SocketException((int)SocketError.HostNotFound);
        var headStart = Math.Clamp(SpreadMilliseconds / addresses.Length, ShortestHeadStartMilliseconds, LongestHeadStartMilliseconds);
        using var race = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var first = open(addresses[0], race.Token);
        List<Task<T>> running = [first];
        var started = 1;
        try
        {
            while (running.Count > 0)
            {
                var wait = started < addresses.Length ? headStart : Timeout.Infinite;
                if (blocks) Task.WaitAny([.. running], wait, cancellationToken);
                else await Task.WhenAny([.. running, Task.Delay(wait, race.Token)]).ConfigureAwait(false);
                if (running.Find(attempt => attempt.IsCompleted) is { } ended)
                {
                    running.Remove(ended);
                    if (ended.IsCompletedSuccessfully) return ended.Result;
                    Discard(ended);
                }

                // An HTTP handler recognizes its connect timeout only by its own token, and the attempts have a linked one.
                cancellationToken.ThrowIfCancellationRequested();
                if (started < addresses.Length) running.Add(open(addresses[started++], race.Token));
            }

            return await first.ConfigureAwait(false);
        }
        finally
        {
            race.Cancel();
            running.ForEach(Discard);
        }
    }

    /// <summary>Closes the connection of an attempt if it succeeds, and otherwise observes its error.</summary>
    private static void Discard<T>(Task<T> attempt)
        where T : IDisposable => _ = attempt.ContinueWith(
        static ended =>
        {
            if (ended.Exception is null && !ended.IsCanceled) ended.Result.Dispose();
        },
        CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);

    private static async Task<Socket> OpenAsync(IPEndPoint address, CancellationToken cancellationToken)
    {
        var socket = CreateSocket(address);
        try
        {
            await socket.ConnectAsync(address, cancellationToken).ConfigureAwait(false);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private static Socket Open(IPEndPoint address, CancellationToken cancellationToken)
    {
        var socket = CreateSocket(address);
        try
        {
            using (cancellationToken.Register(socket.Dispose)) socket.Connect(address);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private static Socket CreateSocket(IPEndPoint address)
    {
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        if (address.Address.IsIPv4MappedToIPv6) socket.DualMode = true;
        return socket;
    }

    private static Task<T> OnThreadAsync<T>(Func<T> call) =>
        Task.Factory.StartNew(call, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
}
