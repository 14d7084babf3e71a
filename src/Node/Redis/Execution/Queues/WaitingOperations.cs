using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What the operations at the front of a queue need from the read of their key.</summary>
/// <param name="Count">The number of operations.</param>
/// <param name="Level">The highest of their levels.</param>
/// <param name="MayWrite">True if one of them may change the key.</param>
/// <param name="MayUpdate">True if one of them may change the key depending on its value.</param>
/// <param name="HoldsValue">True if one of them keeps the value in memory while it waits.</param>
internal readonly record struct ReadNeeds(int Count, ReadLevel Level, bool MayWrite, bool MayUpdate, bool HoldsValue)
{
    public ReadNeeds With(KeyOperation operation) => new(
        Count + 1,
        Level > operation.ReadLevel ? Level : operation.ReadLevel,
        MayWrite || operation.Access != KeyAccess.Read,
        MayUpdate || operation.Access is KeyAccess.Update or KeyAccess.Delete,
        HoldsValue || operation.HoldsValue);
}

/// <summary>The unanswered operations on one key, in order. Completing one can add others, because callers continue inline.</summary>
/// <remarks>During a transaction, another loop may walk the list. The key's loop then only appends to it.</remarks>
internal sealed class WaitingOperations(LoopQueues queues)
{
    private KeyOperation? _last;

    public KeyOperation? First { get; private set; }

    public int Count { get; private set; }

    public void Add(KeyOperation operation)
    {
        if (_last is null) First = operation;
        else _last.Next = operation;
        _last = operation;
        Count++;
        queues.OperationCount++;
    }

    public ReadNeeds NeedsOfFirst(int count)
    {
        var needs = default(ReadNeeds);
        for (var operation = First; operation is not null && needs.Count < count; operation = operation.Next) needs = needs.With(operation);
        return needs;
    }

    /// <summary>Sends the results of the operations at the front.</summary>
    public void Complete(int count)
    {
        for (var i = 0; i < count; i++) Dequeue().Complete();
    }

    /// <summary>Answers the operations at the front with an error.</summary>
    /// <param name="count">The number of operations.</param>
    /// <param name="failure">The failure.</param>
    /// <param name="isSent">True if the failure is that of their commit.</param>
    public void Fail(int count, RequestFailure failure, bool isSent)
    {
        for (var i = 0; i < count; i++)
        {
            var operation = Dequeue();
            var error = RedisFailures.ToError(failure, isWrite: isSent && operation.Access != KeyAccess.Read);
            operation.Complete(CallResult.Aborted(error));
        }
    }

    public void ThrowAll(Exception fault)
    {
        while (First is not null) Dequeue().Complete(CallResult.Faulted(fault));
    }

    /// <summary>Frees the results of a batch that was not committed, because they can refer to its value.</summary>
    public void DiscardResults()
    {
        var operation = First;
        for (var count = 0; operation is not null && count < CallBatch.CallLimit; count++)
        {
            operation.Result = default;
            operation = operation.Next;
        }
    }

    private KeyOperation Dequeue()
    {
        var operation = First;
        Invariant.Assert(operation is not null);
        First = operation.Next;
        operation.Next = null;
        if (First is null) _last = null;
        Count--;
        queues.OperationCount--;
        return operation;
    }
}
