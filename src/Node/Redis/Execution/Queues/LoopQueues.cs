namespace AkkaKv.Node;

/// <summary>Starts and counts the queues of the keys that belong to one event loop. Used only on that loop.</summary>
/// <param name="queues">The state that all loops share.</param>
/// <param name="loops">The number of loops, which get equal parts of the limits.</param>
internal sealed class LoopQueues(KeyQueues queues, int loops)
{
    private static readonly RespValue _full = RespValue.Unavailable(
        "TRYAGAIN Too many commands are waiting on this node. Nothing was changed. Try again, or use another node.");

    private readonly int _operationLimit = KeyQueues.OperationLimit / loops;
    private Func<byte[], OneKeyQueue>? _createQueue;

    /// <summary>The number of keys with operations in progress.</summary>
    public int Count { get; private set; }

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

        _createQueue ??= CreateQueue;
        var queue = (KeyQueue)queues.Scheduler.GetOrAddQueue(operation.Key, _createQueue);
        queue.Add(operation);
    }

    /// <summary>Forgets a queue that has no more operations.</summary>
    public void Remove(KeyQueue queue)
    {
        queues.Scheduler.RemoveQueue(queue);
        Count--;
    }

    private KeyQueue CreateQueue(byte[] key)
    {
        Count++;
        return new KeyQueue(queues, this, key);
    }
}
