using System.Collections.Concurrent;
using System.Net;

namespace AkkaKv.Benchmarks;

/// <summary>A fixed number of connections, spread evenly over the servers. The most recently used connection is reused first.</summary>
internal sealed class ConnectionPool : IDisposable
{
    private readonly PlainConnection[] _all;
    private readonly ConcurrentStack<PlainConnection> _idle;
    private readonly SemaphoreSlim _available;

    private ConnectionPool(IReadOnlyList<IPEndPoint> addresses, int size)
    {
        _all = [.. Enumerable.Range(0, size).Select(index => new PlainConnection(addresses[index % addresses.Count]))];
        _idle = new ConcurrentStack<PlainConnection>(_all);
        _available = new SemaphoreSlim(size);
    }

    public int Size => _all.Length;

    /// <summary>Opens the connections one by one, so that they do not overflow a server's accept queue.</summary>
    public static async Task<ConnectionPool> ConnectAsync(IReadOnlyList<IPEndPoint> addresses, int size)
    {
        var pool = new ConnectionPool(addresses, size);
        try
        {
            foreach (var connection in pool._all)
                await connection.ConnectAsync(CancellationToken.None);
            return pool;
        }
        catch
        {
            pool.Dispose();
            throw;
        }
    }

    /// <summary>Waits for an idle connection.</summary>
    public async ValueTask<PlainConnection> RentAsync()
    {
        await _available.WaitAsync().ConfigureAwait(false);
        return _idle.TryPop(out var connection) ? connection : throw new InvalidOperationException("The pool has no idle connection.");
    }

    public void Return(PlainConnection connection)
    {
        _idle.Push(connection);
        _available.Release();
    }

    public void Dispose()
    {
        foreach (var connection in _all)
            connection.Dispose();
        _available.Dispose();
    }
}
