using System.Net;
using Microsoft.AspNetCore.Connections;

namespace AkkaKv.Node;

/// <summary>Limits the HTTP server's connections. Thread-safe.</summary>
/// <param name="limit">The maximum number of open connections.</param>
/// <param name="descriptors">Returns the process's remaining file descriptors.</param>
internal sealed class ConnectionLimiter(int limit, Func<Descriptors> descriptors)
{
    /// <summary>The maximum number of rejected connections that stay open briefly to receive an error response.</summary>
    private const int RefusalLimit = 16;

    private int _count;
    private int _refusals;

    /// <summary>The number of accepted connections that are open.</summary>
    public int Count => Volatile.Read(ref _count);

    /// <summary>Accepts or rejects a new connection.</summary>
    /// <returns>The reason for rejection, or null if the connection is accepted. Call <see cref="Leave"/> when it closes.</returns>
    public string? TryEnter()
    {
        if (Interlocked.Increment(ref _count) > limit)
        {
            Leave();
            return $"it has reached its limit of {limit} connections (akkakv.http.max-connections)";
        }

        var left = descriptors();
        if (left.AllowClient) return null;
        Leave();
        return $"it is close to its limit of {left.Limit} file descriptors (ulimit -n), and reserves the rest for its stores and peers";
    }

    /// <summary>Records that an accepted connection has closed.</summary>
    public void Leave() => Interlocked.Decrement(ref _count);

    /// <summary>
    /// True if a rejected connection can stay open briefly to receive an error response. Call <see cref="EndRefusal"/> when it closes.
    /// </summary>
    public bool TryBeginRefusal()
    {
        if (Interlocked.Increment(ref _refusals) <= RefusalLimit && descriptors().Left > RefusalLimit) return true;
        EndRefusal();
        return false;
    }

    /// <summary>Records that a rejected connection has closed.</summary>
    public void EndRefusal() => Interlocked.Decrement(ref _refusals);
}

/// <summary>Marks a rejected connection that stays open briefly to receive an error response.</summary>
/// <param name="Reason">A clause whose subject is the node, such as "it has reached its limit".</param>
internal sealed record RefusedConnection(string Reason);

/// <summary>Wraps a Kestrel transport to check a <see cref="ConnectionLimiter"/> before any other work on a connection.</summary>
internal sealed class BoundedTransport(IConnectionListenerFactory sockets, ConnectionLimiter bound, ILoggerFactory loggers)
    : IConnectionListenerFactory
{
    /// <summary>Rejections are logged at most once per interval.</summary>
    private const long LogIntervalMilliseconds = 10_000;

    /// <summary>How long a rejected client has to send a request and read the response.</summary>
    private static readonly TimeSpan RefusalTime = TimeSpan.FromSeconds(1);

    private readonly ILogger _log = loggers.CreateLogger<BoundedTransport>();
    private long _loggedAt = long.MinValue / 2;

    /// <inheritdoc/>
    public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
        new Listener(await sockets.BindAsync(endpoint, cancellationToken).ConfigureAwait(false), this);

    private bool Accepts(ConnectionContext connection)
    {
        if (bound.TryEnter() is not { } reason)
        {
            connection.ConnectionClosed.Register(bound.Leave);
            return true;
        }

        if (Environment.TickCount64 - Interlocked.Read(ref _loggedAt) >= LogIntervalMilliseconds)
        {
            Interlocked.Exchange(ref _loggedAt, Environment.TickCount64);
            _log.LogWarning("The node is rejecting new HTTP connections ({Count} open): {Reason}", bound.Count, reason);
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
                if (transport.Accepts(connection)) return connection;
                connection.Abort();
                await connection.DisposeAsync().ConfigureAwait(false);
            }

            return null;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => inner.UnbindAsync(cancellationToken);

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}
