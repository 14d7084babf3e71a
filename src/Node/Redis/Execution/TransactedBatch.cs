using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Commits the front of a <see cref="KeyQueue"/> as a transaction, which can also load and write a collection's pages.</summary>
/// <param name="queues">The node's queues.</param>
/// <param name="key">The stored key.</param>
/// <param name="first">The first operation.</param>
/// <param name="limit">The maximum number of operations.</param>
internal sealed class TransactedBatch(KeyQueues queues, byte[] key, KeyOperation first, int limit)
{
    /// <summary>The batch takes no further operations once its writes or its replies have this size.</summary>
    private const int BytesLimit = 2 * 1024 * 1024;

    private static readonly TimeSpan TimeLimit = TimeSpan.FromMilliseconds(50);

    /// <summary>The number of operations that arrived before the key was read. Later ones must follow a write.</summary>
    private int _readers;

    /// <summary>The number of operations in the last run.</summary>
    public int Count { get; private set; }

    /// <summary>True if the last run changed a collection that has pages, so that the next batch will probably do so too.</summary>
    public bool HasWrittenPages { get; private set; }

    /// <inheritdoc cref="TransactionEngine.RunAsync"/>
    public Task<RequestFailure?> CommitAsync()
    {
        var mayWrite = false;
        for (var operation = first; operation is not null && _readers < limit; operation = operation.Next, _readers++)
            mayWrite |= operation.Access != KeyAccess.Read;
        var transaction = new Transaction(RunAsync) { Reads = [key], Writes = mayWrite ? [key] : [] };
        return queues.Transactions!.RunAsync(transaction, queues.Cluster.RequestTimeout);
    }

    private async ValueTask RunAsync(TransactionView view)
    {
        var (cluster, read) = (queues.Cluster, view.Read(key));
        var version = new KeyVersion(ETag: null, read.Tag);
        var (keys, pacer) = (new ViewKeys(view, queues), new LoopPacer(cluster));
        var (hasWritten, replies, startedAt) = (false, default(ReplyBudget), cluster.Time.GetTimestamp());
        // A repeated run takes no new operations, because they could keep requesting pages.
        (limit, Count, HasWrittenPages) = (Count > 0 ? Count : limit, 0, false);
        for (var operation = first; operation is not null && Count < limit; operation = operation.Next)
        {
            if (hasWritten ? operation.UsesVersion : Count == _readers) break;
            hasWritten |= await ApplyAsync(operation, keys, version).ConfigureAwait(false);
            Count++;
            replies.TryAdd(operation.Reply);
            await pacer.YieldIfDueAsync().ConfigureAwait(false);
            var isFull = Math.Max(view.WriteBytes, replies.Bytes) >= BytesLimit || cluster.Time.GetElapsedTime(startedAt) >= TimeLimit;
            if (isFull || view.Failure is not null) break;
        }
    }

    private async ValueTask<bool> ApplyAsync(KeyOperation operation, ViewKeys keys, KeyVersion version)
    {
        var state = keys.Open(key, KeyAccess.Update);
        var isChanged = await operation.ApplyAsync(state, version).ConfigureAwait(false);
        if (isChanged || !state.IsChanged) keys.Store(state);
        var error = keys.Pages.SubmitRequests() ? CollectionCommand.MissingPage
            : keys.Failure is { } failure ? RedisFailures.ToError(failure, isWrite: false)
            : default;
        if (error.IsError) operation.Reject(error);
        keys.EndCall(isKept: !error.IsError);
        HasWrittenPages |= state.PageWrites is not null;
        return isChanged && !error.IsError;
    }
}
