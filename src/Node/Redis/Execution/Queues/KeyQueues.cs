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

    private readonly NodeWriter _writer;

    /// <param name="cluster">The cluster.</param>
    /// <param name="scheduler">The node's scheduler, which its transactions also use.</param>
    /// <param name="memory">The node's request memory.</param>
    public KeyQueues(IClusterClient cluster, KeyScheduler scheduler, MemoryAccountant memory)
    {
        Cluster = cluster;
        Scheduler = scheduler;
        _writer = new NodeWriter(cluster.Time, Guid.NewGuid);
        Settler = new KeySettler(this);
        UncommittedReplies = memory.Open("uncommitted-replies", 2L * ReplyBudget.BytesLimit);
        LargeValues = new LargeValueBudget(memory, Loops.LoopCount);
        ByLoop = [.. Enumerable.Range(0, Loops.LoopCount).Select(_ => new LoopQueues(this, Loops.LoopCount))];
    }

    public IClusterClient Cluster { get; }

    public KeyScheduler Scheduler { get; }

    public IEventLoops Loops => Scheduler.Loops;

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
    public TimeSlice Slice => ByLoop[Loops.CallingLoop].Slice;

    /// <summary>
    /// Queues an operation behind the others on its key, and completes on the calling loop. Connections use a <see cref="KeyQueueLink"/>
    /// instead, which moves operations in batches.
    /// </summary>
    public ValueTask<RespValue> RunAsync(KeyOperation operation) =>
        ByLoop.Length == 1 ? ByLoop[0].RunAsync(operation) : RunOnLoopAsync(operation);

    /// <summary>Settles a key's uncertain write, which its queue does before any operation. Returns an error if that fails.</summary>
    public ValueTask<RespValue> SettleAsync(byte[] key) => RunAsync(new TagOperation(key, ReadLevel.Value));

    /// <inheritdoc cref="LargeActivity.ExtendsAsync"/>
    public ValueTask<bool> ExtendsWaitAsync(RequestFailure? failure, long waitingSince) =>
        Transactions?.LargeActivity.ExtendsAsync(failure, waitingSince) ?? default;

    /// <summary>Gives a request another timeout whenever it has timed out while a large transaction may have held its keys.</summary>
    /// <param name="sendAsync">Tries the request until the deadline that it receives.</param>
    /// <param name="firstDeadline">Monotonic milliseconds.</param>
    public async ValueTask<ClientReply> RepeatWhileHeldAsync(Func<long, ValueTask<ClientReply>> sendAsync, long firstDeadline)
    {
        var waitingSince = Cluster.Now;
        var reply = await sendAsync(firstDeadline).ConfigureAwait(false);
        while (await ExtendsWaitAsync(reply as RequestFailure, waitingSince).ConfigureAwait(false))
            reply = await sendAsync(Cluster.DefaultDeadline).ConfigureAwait(false);
        return reply;
    }

    /// <summary>
    /// Returns the ID for a request to a strong key. A key has at most one write in flight, so all keys share one writer. That keeps
    /// registers small, and each write prevents an earlier one with an unknown outcome from taking effect after it.
    /// </summary>
    public WriteId NextWriteId() => _writer.Next();

    /// <summary>Makes later write IDs exceed the stamp that a key has asked for.</summary>
    public void Advance(StaleWrite stale) => _writer.Next(stale.Stamp);

    private ValueTask<RespValue> RunOnLoopAsync(KeyOperation operation)
    {
        var index = Scheduler.LoopOf(operation.Key);
        return Loops.CallAsync(index, ByLoop[index].RunAsync, operation);
    }
}
