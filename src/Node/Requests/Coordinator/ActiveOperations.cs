using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A coordinator's operations in flight, and the pools from which its reads and writes come.</summary>
/// <remarks>
/// An operation usually ends inside one of its own methods, which then still uses its state. It therefore returns to its pool only in
/// <see cref="Recycle"/>, which the coordinator calls between events. Not thread-safe.
/// </remarks>
internal sealed class ActiveOperations(Coordinator coordinator, int poolLimit)
{
    /// <summary>An idle vectored read keeps lists for up to a thousand keys.</summary>
    private const int VectorPoolLimit = 64;

    private readonly List<Operation> _inFlight = [];
    private readonly List<Operation> _ended = [];

    public OperationPool<ReadOperation> Reads { get; } = new(poolLimit, () => new ReadOperation(coordinator));

    public OperationPool<WriteOperation> Writes { get; } = new(poolLimit, () => new WriteOperation(coordinator));

    public OperationPool<VectorReadOperation> VectorReads { get; } = new(VectorPoolLimit, () => new VectorReadOperation(coordinator));

    public IReadOnlyList<Operation> InFlight => _inFlight;

    public void Add(Operation operation)
    {
        Invariant.Assert(!operation.IsInFlight);
        operation.Slot = _inFlight.Count;
        _inFlight.Add(operation);
    }

    /// <summary>Ends an operation.</summary>
    public void Remove(Operation operation)
    {
        var last = _inFlight[^1];
        (_inFlight[operation.Slot], last.Slot) = (last, operation.Slot);
        _inFlight.RemoveAt(_inFlight.Count - 1);
        operation.Slot = Operation.NoSlot;
        _ended.Add(operation);
    }

    /// <summary>Adds the operations that are due for a tick or their deadline to a list.</summary>
    public void FindDue(long now, List<Operation> due)
    {
        foreach (var operation in _inFlight)
        {
            if (operation.CheckAt <= now) due.Add(operation);
        }
    }

    /// <summary>Returns the ended reads and writes to their pools.</summary>
    public void Recycle()
    {
        foreach (var operation in _ended)
        {
            if (operation is ReadOperation read) Reads.Return(read);
            else if (operation is WriteOperation write) Writes.Return(write);
            else if (operation is VectorReadOperation vector) VectorReads.Return(vector);
        }

        _ended.Clear();
    }
}
