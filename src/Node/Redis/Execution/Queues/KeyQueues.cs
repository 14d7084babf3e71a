using System.Runtime.InteropServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The queues of all keys that have operations in progress on this node. Used only on the router's event loop.</summary>
internal sealed class KeyQueues(IClusterClient cluster)
{
    /// <summary>The maximum number of waiting operations. The listener also limits each connection's commands and their size.</summary>
    public const int OperationLimit = 1 << 19;

    /// <summary>Smaller replies are bounded by the number of operations.</summary>
    public const int SmallReplyBytes = 4 * 1024;

    private static readonly RespValue _full = RespValue.Unavailable(
        "TRYAGAIN Too many commands are waiting on this node. Nothing was changed. Try again, or use another node.");

    private readonly Dictionary<byte[], KeyQueue> _queues = new(KeyComparer.Instance);
    private readonly NodeWriter _writer = new(cluster.Time, Guid.NewGuid);

    public IClusterClient Cluster => cluster;

    public TransactionEngine? Transactions { get; set; }

    /// <summary>The number of keys with operations in progress.</summary>
    public int Count => _queues.Count;

    /// <summary>The memory for the large replies that wait for their commit.</summary>
    public ByteBudget UncommittedReplies { get; } = new(2L * ReplyBudget.BytesLimit);

    public LargeValueBudget LargeValues { get; } = new();

    public UncertainKeys Uncertain => field ??= new(this);

    public LookupCounts Lookups { get; } = new();

    public TimeSlice Slice { get; } = new();

    /// <summary>The number of operations in all queues.</summary>
    public int OperationCount { get; set; }

    /// <summary>Queues an operation behind the others on its key.</summary>
    public ValueTask<RespValue> RunAsync(KeyOperation operation)
    {
        Add(operation);
        return operation.Completion;
    }

    /// <summary>Settles a key's uncertain write, which its queue does before any operation. Returns an error if that fails.</summary>
    public ValueTask<RespValue> SettleAsync(byte[] key) => RunAsync(new TagOperation(key, ReadLevel.Value));

    public void Add(KeyOperation operation)
    {
        if (OperationCount >= OperationLimit)
        {
            operation.Complete(CallResult.Aborted(_full));
            return;
        }

        ref var slot = ref CollectionsMarshal.GetValueRefOrAddDefault(_queues, operation.Key, out var isRunning);
        var queue = slot ??= new KeyQueue(this, operation.Key);
        queue.Add(operation);
        if (!isRunning) queue.Start();
    }

    /// <summary>
    /// Returns the ID for a request to a strong key. A key has at most one write in flight, so all keys share one writer. That keeps
    /// registers small, and each write prevents an earlier one with an unknown outcome from taking effect after it.
    /// </summary>
    public WriteId NextWriteId() => _writer.Next();

    /// <summary>Makes later write IDs exceed the stamp that a key has asked for.</summary>
    public void Advance(StaleWrite stale) => _writer.Next(stale.Stamp);

    public bool HasQueue(byte[] key) => _queues.ContainsKey(key);

    public void Remove(byte[] key) => _queues.Remove(key);
}
