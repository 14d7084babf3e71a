namespace AkkaKv.Node;

/// <summary>The state that a node's connections share. Any event loop may use it, except where noted.</summary>
/// <param name="cluster">The cluster.</param>
/// <param name="prefixes">The key prefix of each database.</param>
/// <param name="scheduler">The node's scheduler, which its transactions also use.</param>
/// <param name="memory">The node's request memory; null for no shared limit.</param>
internal sealed class RedisServices(
    IClusterClient cluster, IReadOnlyList<ReadOnlyMemory<byte>> prefixes, KeyScheduler scheduler, MemoryAccountant? memory = null)
{
    private int _asyncFlushes;

    public IClusterClient Cluster => cluster;

    /// <summary>Commands call <see cref="RedisSession.RunInQueueAsync"/>.</summary>
    public KeyQueues Keys { get; } = new(cluster, scheduler, memory ?? MemoryAccountant.Unlimited());

    /// <summary>Commits operations on several keys.</summary>
    public TransactionEngine Transactions
    {
        get => Keys.Transactions ?? throw new InvalidOperationException("There is no transaction engine.");
        init => Keys.Transactions = value;
    }

    /// <summary>The blocked commands. Used only on the first loop.</summary>
    public KeyWaiters Waiters { get => field ?? throw new InvalidOperationException("There are no watches."); init; }

    /// <summary>Null if all commands run on this node.</summary>
    public CommandForwarder? Forwarder { get; set; }

    public bool HasVectorReads => ReadKeys.IsSupported(cluster.Ring);

    /// <summary>True if a connection's commands on different keys keep their order.</summary>
    public bool OrdersPipelines { get; init; } = true;

    public ScriptService Scripts { get => field ?? throw new InvalidOperationException("There is no script service."); init; }

    public DatabaseSizes DatabaseSizes { get; } = new(prefixes.Count);

    public NodeParts Node { get => field ?? throw new InvalidOperationException("There is no node."); init; }

    public RedisServer Server { get => field ?? throw new InvalidOperationException("There is no listener."); init; }

    public DatabaseGate DatabaseGate => field ??= new DatabaseGate(Server.Settings);

    public PubSub PubSub { get => field ?? throw new InvalidOperationException("There is no broker."); init; }

    /// <summary>The number of flushes that are running with <c>ASYNC</c>.</summary>
    public int AsyncFlushes => Volatile.Read(ref _asyncFlushes);

    /// <summary>The key prefix of each database.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> Prefixes => prefixes;

    /// <summary>Runs a function on the first event loop, and completes on the caller's.</summary>
    public ValueTask<T> CallFirstLoopAsync<T>(Func<ValueTask<T>> function) => Keys.Loops.CallAsync(0, static run => run(), function);

    public bool TryBeginAsyncFlush(int limit)
    {
        if (Interlocked.Increment(ref _asyncFlushes) <= limit) return true;
        EndAsyncFlush();
        return false;
    }

    public void EndAsyncFlush() => Interlocked.Decrement(ref _asyncFlushes);
}
