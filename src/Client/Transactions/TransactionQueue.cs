namespace AkkaKv.Protocol;

/// <summary>The calls that contend for a group of keys. The lock of <see cref="TransactionScheduler"/> guards it.</summary>
internal sealed class TransactionQueue
{
    /// <summary>With the run before it was queued, a call thus gets four runs, however slow they are.</summary>
    private const int MinimumConflicts = 3;

    private const int InitialBatchSize = 64;

    private readonly LinkedList<QueuedTransaction> _waiting = [];
    private TransactionQueue? _mergedInto;
    private int _batchSize = InitialBatchSize;

    /// <summary>The number of conflicts since the last commit.</summary>
    private int _conflicts;

    /// <summary>The timestamp of the last commit.</summary>
    private long _committedAt = long.MinValue;

    /// <summary>This queue, or the one that has taken over its calls.</summary>
    public TransactionQueue Current
    {
        get
        {
            var current = this;
            while (current._mergedInto is { } next) current = next;
            return current;
        }
    }

    /// <summary>The commits and batches in flight. There are several only after a merge.</summary>
    public int Running { get; set; }

    /// <summary>True once another writer has caused a conflict.</summary>
    public bool NeedsReservation { get; private set; }

    public bool CanStartBatch => Running == 0 && _waiting.Count > 0;

    /// <summary>Moves the calls of the shorter queue to the longer one, and returns that.</summary>
    public static TransactionQueue Merge(TransactionQueue first, TransactionQueue second)
    {
        if (first == second) return first;
        if (first._waiting.Count < second._waiting.Count) return Merge(second, first);
        foreach (var call in second._waiting) first._waiting.AddLast(call);
        second._waiting.Clear();
        second._mergedInto = first;
        first.Running += second.Running;
        first.NeedsReservation |= second.NeedsReservation;
        first._committedAt = Math.Max(first._committedAt, second._committedAt);
        return first;
    }

    public void Add(QueuedTransaction call) => _waiting.AddLast(call);

    public void ReturnToFront(IEnumerable<QueuedTransaction> calls)
    {
        foreach (var call in calls.Reverse()) _waiting.AddFirst(call);
    }

    public List<QueuedTransaction> TakeBatch()
    {
        var batch = new List<QueuedTransaction>();
        var keys = new HashSet<ReadOnlyMemory<byte>>(KeyComparer.Instance);
        while (_waiting.First is { Value: var call } && batch.Count < _batchSize)
        {
            keys.UnionWith(call.ExpectedKeys);
            if (keys.Count > TransactionBatch.EntryLimit && batch.Count > 0) break;
            batch.Add(call);
            _waiting.RemoveFirst();
        }

        return batch;
    }

    public void RecordCommit(long timestamp)
    {
        _committedAt = timestamp;
        _conflicts = 0;
    }

    public void RecordConflict()
    {
        _conflicts++;
        NeedsReservation = true;
    }

    public void GrowBatches() => _batchSize = Math.Min(2 * _batchSize, TransactionBatch.EntryLimit);

    public void ShrinkBatches(int failedSize) => _batchSize = Math.Max(1, failedSize / 2);

    /// <summary>After a failed attempt, removes the calls that have waited a whole timeout without a commit in this queue.</summary>
    public List<QueuedTransaction> TakeOverdue(RequestFailure failure, AkkaKvOptions options)
    {
        if (!failure.IsTransient || (failure == TransactionBatch.Conflict && _conflicts < MinimumConflicts)) return [];
        var isOverdue = _waiting.ToLookup(
            call => options.TimeProvider.GetElapsedTime(Math.Max(call.StartedAt, _committedAt)) >= options.Timeout);
        _waiting.Clear();
        ReturnToFront(isOverdue[false]);
        return [.. isOverdue[true]];
    }
}
