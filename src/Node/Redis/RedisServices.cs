using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The cluster as Redis commands see it.</summary>
internal interface IRedisCluster
{
    /// <summary>The current ring; null until the node has one.</summary>
    Ring? Ring { get; }

    /// <summary>The maximum size of a value.</summary>
    int ValueBytesLimit { get; }

    /// <summary>The default request timeout.</summary>
    TimeSpan RequestTimeout { get; }

    TimeProvider Time { get; }

    /// <summary>The error to return while this node's clock is too inaccurate to set expiry times; otherwise null.</summary>
    ClockOff? ClockFault { get; }

    /// <summary>Completes on the calling event loop after a delay.</summary>
    ValueTask DelayAsync(int milliseconds);

    /// <summary>The router's event loop, which also runs the key queues.</summary>
    EventLoop Loop { get; }

    /// <summary>Whether every member supports a feature.</summary>
    bool AllNodesSupport(NodeFeature feature);

    /// <summary>
    /// Sends a request to this node's router, and completes on the calling event loop. It never throws, and it does not check access
    /// rights.
    /// </summary>
    ValueTask<ClientReply> SendAsync(IProtocolMessage request);
}

/// <summary>The state that a node's connections share. Any event loop may use it, except where noted.</summary>
/// <param name="cluster">The cluster.</param>
/// <param name="prefixes">The key prefix of each database.</param>
internal sealed class RedisServices(IRedisCluster cluster, IReadOnlyList<ReadOnlyMemory<byte>> prefixes)
{
    private int _asyncFlushes;

    public IRedisCluster Cluster => cluster;

    /// <summary>Used only on the router's loop. Commands call <see cref="RedisSession.RunInQueueAsync"/>.</summary>
    public KeyQueues Keys { get; } = new(cluster);

    public ScriptService Scripts { get => field ?? throw new InvalidOperationException("There is no script service."); init; }

    public NodeParts Node { get => field ?? throw new InvalidOperationException("There is no node."); init; }

    public RedisServer Server { get => field ?? throw new InvalidOperationException("There is no listener."); init; }

    public PubSub PubSub { get => field ?? throw new InvalidOperationException("There is no broker."); init; }

    /// <summary>The number of flushes that are running with <c>ASYNC</c>.</summary>
    public int AsyncFlushes => Volatile.Read(ref _asyncFlushes);

    /// <summary>The key prefix of each database.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> Prefixes => prefixes;

    public bool TryBeginAsyncFlush(int limit)
    {
        if (Interlocked.Increment(ref _asyncFlushes) <= limit) return true;
        EndAsyncFlush();
        return false;
    }

    public void EndAsyncFlush() => Interlocked.Decrement(ref _asyncFlushes);
}
