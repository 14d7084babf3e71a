using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The queues of all keys that have operations in progress on this node, and the state that they share. Thread-safe.</summary>
/// <remarks>A key has one queue, on the event loop of its router, coordinator and store (<see cref="LoopQueues"/>).</remarks>
internal sealed class KeyQueues
{
    /// <summary>The maximum number of waiting operations. The listener also limits each connection's commands and their size.</summary>
    public const int OperationLimit = 1 << 19;

    /// <summary>Smaller replies are bounded by the number of operations.</summary>
    public const int SmallReplyBytes = 4 * 1024;

    private readonly Traffic? _traffic;
    private readonly NodeWriter _writer;
    private readonly Lock _writerGate = new();

    /// <param name="cluster">The cluster.</param>
    /// <param name="scheduler">The node's scheduler, which its transactions also use.</param>
    /// <param name="memory">The node's request memory.</param>
    /// <param name="traffic">The node's event loops; null to keep all queues on the caller's thread.</param>
    public KeyQueues(IClusterClient cluster, KeyScheduler scheduler, MemoryAccountant memory, Traffic? traffic = null)
    {
        Cluster = cluster;
        Scheduler = scheduler;
        _traffic = traffic;
        _writer = new NodeWriter(cluster.Time, Guid.NewGuid);
        Settler = new KeySettler(this);
        UncommittedReplies = memory.Open("uncommitted-replies", 2L * ReplyBudget.BytesLimit);
        LargeValues = new LargeValueBudget(memory);
        var loops = traffic?.Loops.Length ?? 1;
        ByLoop = [.. Enumerable.Range(0, loops).Select(_ => new LoopQueues(this, loops))];
    }

    public IClusterClient Cluster { get; }

    public KeyScheduler Scheduler { get; }

    /// <summary>Must be used on its own loop (<see cref="CallEngineAsync"/>).</summary>
    public TransactionEngine? Transactions { get; set; }

    public ImmutableArray<LoopQueues> ByLoop { get; }

    /// <summary>The number of keys with operations in progress.</summary>
    public int Count => ByLoop.Sum(loop => loop.Count);

    /// <summary>The number of operations in all queues.</summary>
    public int OperationCount => ByLoop.Sum(loop => loop.OperationCount);

    /// <summary>The memory for the large replies that wait for their commit.</summary>
    public MemoryAccount UncommittedReplies { get; }

    public LargeValueBudget LargeValues { get; }

    public KeySettler Settler { get; }

    public LookupCounts Lookups { get; } = new();

    /// <summary>The calling loop's time slice.</summary>
    public TimeSlice Slice => Here.Slice;

    private LoopQueues Here => ByLoop.Length == 1 ? ByLoop[0] : ByLoop[_traffic!.Loops.IndexOf(LoopAwaiters.CallingLoop)];

    /// <summary>
    /// Queues an operation behind the others on its key, and completes on the calling loop. Connections use a <see cref="KeyQueueLink"/>
    /// instead, which moves operations in batches.
    /// </summary>
    public ValueTask<RespValue> RunAsync(KeyOperation operation) =>
        ByLoop.Length == 1 ? ByLoop[0].RunAsync(operation) : RunOnLoopAsync(operation);

    /// <summary>Settles a key's uncertain write, which its queue does before any operation. Returns an error if that fails.</summary>
    public ValueTask<RespValue> SettleAsync(byte[] key) => RunAsync(new TagOperation(key, ReadLevel.Value));

    /// <summary>Runs a function on the engine's event loop, and completes on the caller's. The simulation has no loops.</summary>
    public ValueTask<T> CallEngineAsync<T>(Func<TransactionEngine, ValueTask<T>> function) =>
        EventLoop.Current is null ? function(Transactions!) : Cluster.Loop.CallAsync(function, Transactions!);

    /// <summary>
    /// Returns the ID for a request to a strong key. A key has at most one write in flight, so all keys share one writer. That keeps
    /// registers small, and each write prevents an earlier one with an unknown outcome from taking effect after it.
    /// </summary>
    public WriteId NextWriteId()
    {
        lock (_writerGate) return _writer.Next();
    }

    /// <summary>Makes later write IDs exceed the stamp that a key has asked for.</summary>
    public void Advance(StaleWrite stale)
    {
        lock (_writerGate) _writer.Next(stale.Stamp);
    }

    private ValueTask<RespValue> RunOnLoopAsync(KeyOperation operation)
    {
        var index = Scheduler.LoopOf(operation.Key);
        return _traffic!.Loops[index].CallAsync(ByLoop[index].RunAsync, operation);
    }
}
