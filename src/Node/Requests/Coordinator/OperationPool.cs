using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Ended operations of one type, kept for reuse. The latest is reused first, because it is still in the CPU cache.</summary>
/// <param name="limit">The maximum number of idle operations.</param>
/// <param name="create">Creates an operation when none is idle.</param>
internal sealed class OperationPool<T>(int limit, Func<T> create)
    where T : Operation
{
    private readonly Stack<T> _idle = new();

    public T Take() => _idle.TryPop(out var operation) ? operation : create();

    /// <summary>Takes back an operation that nothing refers to any longer, including the call stack.</summary>
    public void Return(T operation)
    {
        Invariant.Assert(!operation.IsInFlight && operation.PendingRequests.Count == 0);
        if (_idle.Count == limit) return;
        operation.Clear();
        _idle.Push(operation);
    }
}
