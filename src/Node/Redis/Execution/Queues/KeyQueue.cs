using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Runs the operations that wait for one key, in order and in batches. It exists only while it has operations.</summary>
/// <remarks>
/// <para>A batch commits as one write (<see cref="OneKeyCommit"/>). It becomes a transaction if it needs the pages of a collection, or if
/// it would conflict with a transaction of this node. Such a batch may run on another event loop.</para>
/// <para>After a failure that had no effect, the batch is applied again instead of being resent, because the key's value, its rule and
/// its clients may have changed. All requests of consecutive attempts share one deadline.</para>
/// </remarks>
internal sealed class KeyQueue : OneKeyQueue
{
    private readonly KeyQueues _queues;
    private readonly LoopQueues _loop;
    private readonly WaitingOperations _waiting;
    private readonly OneKeyCommit _oneKey;
    private bool _hasStarted;

    /// <summary>The number of consecutive attempts that have failed.</summary>
    private int _failures;

    /// <summary>When those attempts end, in monotonic milliseconds.</summary>
    private long _deadline;

    /// <summary>When the first of them began.</summary>
    private long _startedAt;

    /// <summary>True if the next batch must be a transaction.</summary>
    private bool _needsTransaction;

    /// <summary>The maximum number of operations in a transaction. It shrinks after one that was too large.</summary>
    private int _transactionLimit = CallBatch.CallLimit;

    public KeyQueue(KeyQueues queues, LoopQueues loop, byte[] key)
        : base(key)
    {
        _queues = queues;
        _loop = loop;
        _waiting = new WaitingOperations(loop);
        _oneKey = new OneKeyCommit(queues, key, _waiting);
    }

    private IClusterClient Cluster => _queues.Cluster;

    /// <summary>The first operation starts the queue.</summary>
    public void Add(KeyOperation operation)
    {
        _waiting.Add(operation);
        if (_hasStarted) return;
        _hasStarted = true;
        _ = RunAsync();
    }

    private async Task RunAsync()
    {
        try
        {
            while (_waiting.First is not null)
            {
                if (_failures == 0)
                {
                    _startedAt = Cluster.Now;
                    _deadline = Cluster.DefaultDeadline;
                }

                var attempt = await AttemptAsync().ConfigureAwait(false);
                _oneKey.ReleaseValue();
                await ContinueAfterAsync(attempt).ConfigureAwait(false);
            }
        }
        catch (Exception e)
        {
            // Nothing awaits this method, so the connections report the bug.
            _waiting.ThrowAll(e);
        }
        finally
        {
            _oneKey.ReleaseValue();
            _loop.Remove(this);
        }
    }

    private ValueTask<BatchAttempt> AttemptAsync()
    {
        var first = _waiting.First!;
        var ring = Cluster.Ring;
        var isStrong = ring?.Conflicts.IsStrong(Key) == true;
        if (first.NeedsStrongKey && !isStrong)
        {
            var reason = ring is null ? "it has no ring yet" : "the consistency of the keys with this prefix is changing";
            return new(BatchAttempt.Failed(new NotReady(reason)));
        }

        var turn = isStrong ? _queues.Scheduler.TurnOf(Key) : KeyTurn.Free;
        return turn == KeyTurn.Uncertain ? SettleAndCommitAsync() : CommitAsync(turn, isStrong);
    }

    private async ValueTask<BatchAttempt> SettleAndCommitAsync()
    {
        if (await _oneKey.FenceAsync(_deadline).ConfigureAwait(false) is { } unsettled) return BatchAttempt.Failed(unsettled);
        return await CommitAsync(_queues.Scheduler.TurnOf(Key), isStrong: true).ConfigureAwait(false);
    }

    private ValueTask<BatchAttempt> CommitAsync(KeyTurn turn, bool isStrong)
    {
        // Only this queue can make its key uncertain.
        Invariant.Assert(turn != KeyTurn.Uncertain);
        var wouldConflict = turn == KeyTurn.InTransaction && _waiting.First!.Access != KeyAccess.Read;
        return _needsTransaction || wouldConflict ? TransactAsync(isStrong) : _oneKey.RunAsync(isStrong, _deadline);
    }

    /// <summary>Commits a batch in the engine, which can also load and write a collection's pages.</summary>
    private async ValueTask<BatchAttempt> TransactAsync(bool isStrong)
    {
        var needs = _waiting.NeedsOfFirst(_transactionLimit);
        var batch = new QueuedBatch(_queues, _waiting, needs.Count, isStrong) { Limit = _transactionLimit };
        TransactionKeyView? keys = null;
        var transaction = new Transaction(RunBatchAsync) { Reads = [Key], Writes = needs.MayWrite ? [Key] : [] };
        var timeout = Cluster.TimeoutUntil(Cluster.FinishBy(_deadline));
        var failure = await _queues.Transactions!.RunAsync(transaction, timeout).ConfigureAwait(false);
        batch.ReleaseReplies();
        if (TransactionSize.IsExceededBy(failure) && batch.Count > 1)
        {
            _transactionLimit = batch.Count / 2;
            return BatchAttempt.NeedsTransaction;
        }

        // After a batch that has written pages, the next one will probably do so too.
        _needsTransaction = failure is null && keys!.HasWrittenPages;
        _transactionLimit = Math.Min(2 * _transactionLimit, CallBatch.CallLimit);
        if (failure is null) _waiting.Complete(batch.Count);
        else if (failure is RequestTimeout) _waiting.Fail(Math.Max(1, batch.Count), failure, isSent: true);
        else return BatchAttempt.Failed(failure);
        return BatchAttempt.Answered;

        ValueTask RunBatchAsync(TransactionView view)
        {
            keys = new TransactionKeyView(_queues, view) { OnlyKey = Key };
            return batch.RunAsync(keys);
        }
    }

    /// <summary>Waits until the next attempt may begin, or answers the operations that must not have one.</summary>
    private ValueTask ContinueAfterAsync(BatchAttempt attempt)
    {
        if (attempt.End != AttemptEnd.Answered) _waiting.DiscardResults();
        if (attempt.End == AttemptEnd.NeedsMemory) return _oneKey.WaitForMemoryAsync();
        if (attempt.End == AttemptEnd.NeedsTransaction) _needsTransaction = true;
        if (attempt.Failure is { } failure) return ContinueAfterAsync(NodeWriter.Interpret(failure));
        _failures = 0;
        return default;
    }

    private async ValueTask ContinueAfterAsync(RequestFailure failure)
    {
        if (Cluster.Now >= _deadline && await _queues.ExtendsWaitAsync(failure, _startedAt).ConfigureAwait(false))
            _deadline = Cluster.DefaultDeadline;

        // A lasting failure may concern only the first operation.
        var mayRepeat = failure.IsTransient || failure is PreconditionFailed or StaleWrite;
        if (!mayRepeat || failure.IsOutage || Cluster.Now >= _deadline)
        {
            _failures = 0;
            _waiting.Fail(mayRepeat ? _waiting.Count : 1, failure, isSent: false);
            return;
        }

        // The reservation of the next attempt resolves a conflict, so it need not wait.
        _failures++;
        var isConflict = failure is PreconditionFailed;
        if (!isConflict) await Cluster.BackOffAsync(_failures - 1).ConfigureAwait(false);
        _queues.Transactions?.Environment.Meters.Delays
            .Record(isConflict ? DelayKind.Conflict : DelayKind.Retry, Key, Cluster.Now - _startedAt);
    }
}
