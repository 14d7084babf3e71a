using System.Runtime.CompilerServices;

namespace AkkaKv.Protocol;

/// <summary>Keeps a client's <c>TransactAsync</c> calls from conflicting with each other. Thread-safe.</summary>
/// <remarks>
/// <para>A call commits its first run directly, unless another call is updating one of its keys. In that case, or after a conflict, it
/// joins the <see cref="TransactionQueue"/> of those keys, which commits its calls in batches (<see cref="TransactionBatch"/>).</para>
/// <para>A call whose keys have different queues merges them. No queue therefore waits for another, and there is no deadlock. Safety
/// depends only on the conditions of each commit.</para>
/// </remarks>
internal sealed class TransactionScheduler(IAkkaKvClient client)
{
    private static readonly ConditionalWeakTable<IAkkaKvClient, TransactionScheduler> ByClient = [];

    private readonly Lock _gate = new();

    /// <summary>The keys of the direct commits and of the queued calls, with the number of those that use each.</summary>
    private readonly Dictionary<ReadOnlyMemory<byte>, (TransactionQueue Queue, int Users)> _keys = new(KeyComparer.Instance);
    private int _queuedCount;

    public static TransactionScheduler Of(IAkkaKvClient client) => ByClient.GetValue(client, static owner => new(owner));

    /// <summary>Makes later calls on these keys wait for <see cref="EndCommit"/>. Returns null if one of the keys is in use.</summary>
    public TransactionQueue? TryBeginCommit(ReadOnlyMemory<byte>[] keys)
    {
        lock (_gate)
        {
            if (Array.Exists(keys, _keys.ContainsKey)) return null;
            var queue = Acquire(keys);
            queue.Running++;
            return queue;
        }
    }

    public void EndCommit(TransactionQueue queue, ReadOnlyMemory<byte>[] keys, RequestFailure? failure)
    {
        lock (_gate)
        {
            Release(keys);
            EndAttempt(queue.Current, failure);
        }
    }

    /// <exception cref="AkkaKvException">Too many calls are queued.</exception>
    public void Enqueue(QueuedTransaction call)
    {
        lock (_gate)
        {
            if (_queuedCount - client.Options.RequestsInFlight >= client.Options.RequestsWaiting)
            {
                throw new AkkaKvUnavailableException(new Overloaded(TimeSpan.FromMilliseconds(100)))
                {
                    Detail = "The client has too many pending transactions. Start fewer at a time, or increase RequestsWaiting.",
                };
            }

            _queuedCount++;
            var queue = Acquire(call.ContendedKeys);
            queue.Add(call);
            StartBatchIfIdle(queue);
        }
    }

    private void StartBatchIfIdle(TransactionQueue queue)
    {
        if (!queue.CanStartBatch) return;
        queue.Running++;
        var calls = queue.TakeBatch();
        var batch = new TransactionBatch(client, calls, queue.NeedsReservation);
        _ = Task.Run(() => RunBatchAsync(queue, calls, batch));
    }

    private async Task RunBatchAsync(TransactionQueue origin, List<QueuedTransaction> calls, TransactionBatch batch)
    {
        var startedAt = client.Options.TimeProvider.GetTimestamp();
        var failure = await batch.RunAsync().ConfigureAwait(false);
        // A larger batch must still commit well within the timeout.
        var isQuick = client.Options.TimeProvider.GetElapsedTime(startedAt) < client.Options.Timeout / 8;
        lock (_gate)
        {
            var queue = origin.Current;
            var isFinished = calls.ToLookup(call => call.IsFinished);
            foreach (var call in isFinished[true]) Remove(call);
            queue.ReturnToFront(isFinished[false]);
            if (failure is null && isQuick) queue.GrowBatches();
            if (failure is not null && failure != TransactionBatch.Conflict) queue.ShrinkBatches(calls.Count);
            EndAttempt(queue, failure);
        }
    }

    private void EndAttempt(TransactionQueue queue, RequestFailure? failure)
    {
        queue.Running--;
        if (failure == TransactionBatch.Conflict) queue.RecordConflict();
        if (failure is null) queue.RecordCommit(client.Options.TimeProvider.GetTimestamp());
        else FailOverdue(queue, failure);
        StartBatchIfIdle(queue);
    }

    private void FailOverdue(TransactionQueue queue, RequestFailure failure)
    {
        // The outcome of these calls is not in doubt, because none of their writes was sent.
        var reason = failure is RequestTimeout ? new TransactionAborted("the cluster did not respond before its timeout") : failure;
        foreach (var call in queue.TakeOverdue(failure, client.Options))
        {
            call.Outcome.TrySetException(RequestBuilder.ExceptionOf(reason, null));
            Remove(call);
        }
    }

    /// <summary>Counts a user of each key, and returns the one queue that they all have from now on.</summary>
    private TransactionQueue Acquire(ReadOnlyMemory<byte>[] keys)
    {
        TransactionQueue? queue = null;
        foreach (var key in keys)
        {
            if (_keys.TryGetValue(key, out var used)) queue = TransactionQueue.Merge(queue ?? used.Queue.Current, used.Queue.Current);
        }

        queue ??= new TransactionQueue();
        foreach (var key in keys) _keys[key] = (queue, _keys.GetValueOrDefault(key).Users + 1);
        return queue;
    }

    private void Remove(QueuedTransaction call)
    {
        _queuedCount--;
        Release(call.ContendedKeys);
    }

    private void Release(ReadOnlyMemory<byte>[] keys)
    {
        foreach (var key in keys)
        {
            var (queue, users) = _keys[key];
            if (users == 1) _keys.Remove(key);
            else _keys[key] = (queue, users - 1);
        }
    }
}
