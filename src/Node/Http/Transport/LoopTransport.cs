using System.Buffers;
using System.Net;
using System.Net.Sockets;
using AkkaKv.Protocol;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace AkkaKv.Node;

/// <summary>A Kestrel transport that spreads its connections over dedicated event loops, the <i>HTTP loops</i>.</summary>
/// <remarks>
/// Kestrel's socket transport passes each request between several threads, and makes up to three system calls to read it. An HTTP loop
/// reads, handles and responds on one thread, and exchanges requests with the router in batches (<see cref="RouterHandle"/>). The loops
/// are separate from those of the stores, so HTTP clients cannot delay replication.
/// </remarks>
internal sealed class LoopTransport(IMemoryPoolFactory<byte> pools) : IConnectionListenerFactory, IDisposable
{
    private const int LoopLimit = 16;
    private const int Backlog = 512;

    private readonly EventLoop[] _loops = [.. Enumerable.Range(0, Math.Clamp(Environment.ProcessorCount / 2, 1, LoopLimit))
        .Select(number => new EventLoop($"akkakv-http-{number}"))];

    private readonly MemoryPool<byte> _pool = pools.Create(new MemoryPoolOptions { Owner = "kestrel" });
    private uint _connections;

    /// <summary>Without <c>epoll</c>, an event loop cannot serve thousands of connections.</summary>
    public static bool IsSupported => OperatingSystem.IsLinux();

    public IEnumerable<EventLoop> Loops => _loops;

    /// <inheritdoc/>
    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        try
        {
            var socket = SocketTransportOptions.CreateDefaultBoundListenSocket(endpoint);
            socket.Listen(Backlog);
            return new ValueTask<IConnectionListener>(new Listener(socket, this));
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            throw new AddressInUseException(e.Message, e);
        }
    }

    /// <summary>Stops the loops. Call it only after the server has stopped.</summary>
    public void Dispose()
    {
        foreach (var loop in _loops) loop.Dispose();
        _pool.Dispose();
    }

    private EventLoop NextLoop() => _loops[Interlocked.Increment(ref _connections) % _loops.Length];

    private sealed class Listener(Socket listener, LoopTransport transport) : IConnectionListener
    {
        public EndPoint EndPoint { get; } = listener.LocalEndPoint!;

        public ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default) =>
            new(Listeners.AcceptAsync<ConnectionContext>(
                listener, socket => new LoopHttpConnection(socket, transport.NextLoop(), transport._pool), cancellationToken));

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => DisposeAsync();

        public ValueTask DisposeAsync()
        {
            listener.Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
