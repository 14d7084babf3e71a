namespace AkkaKv.Node;

/// <summary>Disconnects the client with the most unread output, on any loop, when the total is over the limit. Thread-safe.</summary>
internal sealed class OutputLimiter(ByteBudget output)
{
    private readonly Lock _gate = new();

    /// <summary>The open connections, except those that are about to be disconnected. Guarded by the gate.</summary>
    private readonly HashSet<RedisConnection> _candidates = [];

    /// <summary>The output of the connections that are about to be disconnected.</summary>
    private long _evictedBytes;

    public void Add(RedisConnection connection)
    {
        lock (_gate) _candidates.Add(connection);
    }

    public void Remove(RedisConnection connection)
    {
        lock (_gate) _candidates.Remove(connection);
    }

    public void Enforce()
    {
        if (output.Used - Volatile.Read(ref _evictedBytes) > output.Limit && TakeLargest() is { } largest) _ = EvictAsync(largest);
    }

    private RedisConnection? TakeLargest()
    {
        lock (_gate)
        {
            // The budget also counts messages in a closed connection's queue, which are released only when its commands finish.
            if (_candidates.Sum(connection => connection.UnsentBytes) <= output.Limit) return null;
            var largest = _candidates.MaxBy(connection => connection.UnsentBytes)!;
            _candidates.Remove(largest);
            return largest;
        }
    }

    private async Task EvictAsync(RedisConnection connection)
    {
        var bytes = connection.UnsentBytes;
        Interlocked.Add(ref _evictedBytes, bytes);
        await connection.Session.Loop.Resume();
        connection.Abort(Rejection.Output);
        Interlocked.Add(ref _evictedBytes, -bytes);
    }
}
