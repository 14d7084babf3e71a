using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace AkkaKv.Node;

/// <summary>Limits the connections of the HTTP server. Any thread.</summary>
/// <param name="limit">How many connections may be open at a time.</param>
/// <param name="descriptors">The file descriptors that the process has left.</param>
internal sealed class ConnectionLimiter(int limit, Func<Descriptors> descriptors)
{
    /// <summary>How many refused connections may stay open for a moment, so that their clients get the reason.</summary>
    private const int RefusalLimit = 16;

    private int _count;
    private int _refusals;

    /// <summary>The accepted connections that are open now.</summary>
    public int Count => Volatile.Read(ref _count);

    /// <summary>Accepts or refuses a new connection.</summary>
    /// <returns>Null if the connection is accepted; call <see cref="Leave"/> when it ends. Otherwise the reason for the refusal.</returns>
    public string? TryEnter()
    {
        if (Interlocked.Increment(ref _count) > limit)
        {
            Leave();
            return $"it has {limit} connections already (akkakv.http.max-connections)";
        }

        var left = descriptors();
        if (left.AllowClient) return null;
        Leave();
        return $"its process may open {left.Limit} files and connections (ulimit -n), and what is left is for its stores and the other nodes";
    }

    /// <summary>Counts an accepted connection as ended.</summary>
    public void Leave() => Interlocked.Decrement(ref _count);

    /// <summary>
    /// True if a refused connection may stay open for a moment, so that its client gets the reason. Call <see cref="EndRefusal"/> when it ends.
    /// </summary>
    public bool TryBeginRefusal()
    {
        if (Interlocked.Increment(ref _refusals) <= RefusalLimit && descriptors().Left > RefusalLimit) return true;
        EndRefusal();
        return false;
    }

    /// <summary>Counts a refused connection as ended.</summary>
    public void EndRefusal() => Interlocked.Decrement(ref _refusals);
}

/// <summary>Marks a refused connection that stays open for a moment, so that its client gets the reason.</summary>
/// <param name="Reason">The reason, as a clause about the node.</param>
internal sealed record RefusedConnection(string Reason);

/// <summary>Kestrel's socket transport with a <see cref="ConnectionLimiter"/>, which is asked before any other work is done for a connection.</summary>
internal sealed class BoundedTransport(SocketTransportFactory sockets, ConnectionLimiter bound, ILoggerFactory loggers) : IConnectionListenerFactory, IConnectionListenerFactorySelector
{
    /// <summary>Refusals are logged once in this time.</summary>
    private const long LogIntervalMilliseconds = 10_000;

    /// <summary>How long a refused client has to send a request and read the answer.</summary>
    private static readonly TimeSpan RefusalTime = TimeSpan.FromSeconds(1);

    private readonly ILogger _log = loggers.CreateLogger<BoundedTransport>();
    private long _loggedAt = long.MinValue / 2;

    /// <inheritdoc/>
    public bool CanBind(EndPoint endpoint) => sockets.CanBind(endpoint);

    /// <inheritdoc/>
    public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
        new Listener(await sockets.BindAsync(endpoint, cancellationToken).ConfigureAwait(false), this);

    private bool Takes(ConnectionContext connection)
    {
        if (bound.TryEnter() is not { } reason)
        {
            connection.ConnectionClosed.Register(bound.Leave);
            return true;
        }

        if (Environment.TickCount64 - Interlocked.Read(ref _loggedAt) >= LogIntervalMilliseconds)
        {
            Interlocked.Exchange(ref _loggedAt, Environment.TickCount64);
            _log.LogWarning("New HTTP connections are refused: the node has {Count}, and {Reason}", bound.Count, reason);
        }

        if (!bound.TryBeginRefusal()) return false;
        connection.Features.Set(new RefusedConnection(reason));
        connection.ConnectionClosed.Register(bound.EndRefusal);
        _ = EndAsync(connection);
        return true;
    }

    private static async Task EndAsync(ConnectionContext connection)
    {
        await Task.Delay(RefusalTime).ConfigureAwait(false);
        connection.Abort();
    }

    private sealed class Listener(IConnectionListener inner, BoundedTransport transport) : IConnectionListener
    {
        public EndPoint EndPoint => inner.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            while (await inner.AcceptAsync(cancellationToken).ConfigureAwait(false) is { } connection)
            {
                if (transport.Takes(connection)) return connection;
                connection.Abort();
                await connection.DisposeAsync().ConfigureAwait(false);
            }

            return null;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => inner.UnbindAsync(cancellationToken);

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}
