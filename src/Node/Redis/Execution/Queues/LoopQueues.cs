using System.Runtime.InteropServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The queues of the keys that belong to one event loop. Used only on that loop.</summary>
/// <param name="queues">The state that all loops share.</param>
/// <param name="loops">The number of loops, which get equal parts of the limits.</param>
internal sealed class LoopQueues(KeyQueues queues, int loops)
{
    private static readonly RespValue _full = RespValue.Unavailable(
        "TRYAGAIN Too many commands are waiting on this node. Nothing was changed. Try again, or use another node.");

    private readonly Dictionary<byte[], KeyQueue> _byKey = new(KeyComparer.Instance);
    private readonly int _operationLimit = KeyQueues.OperationLimit / loops;

    /// <summary>The number of keys with operations in progress.</summary>
    public int Count => _byKey.Count;

    /// <summary>The number of operations in this loop's queues.</summary>
    public int OperationCount { get; set; }

    public TimeSlice Slice { get; } = new(loops);

    /// <summary>Queues an operation behind the others on its key.</summary>
    public ValueTask<RespValue> RunAsync(KeyOperation operation)
    {
        Add(operation);
        return operation.Completion;
    }

    public void Add(KeyOperation operation)
    {
        if (OperationCount >= _operationLimit)
        {
            operation.Complete(CallResult.Aborted(_full));
            return;
        }

        ref var slot = ref CollectionsMarshal.GetValueRefOrAddDefault(_byKey, operation.Key, out var isRunning);
        var queue = slot ??= new KeyQueue(queues, this, operation.Key);
        queue.Add(operation);
        if (!isRunning) queue.Start();
    }

    public bool HasQueue(byte[] key) => _byKey.ContainsKey(key);

    public void Remove(byte[] key) => _byKey.Remove(key);
}
