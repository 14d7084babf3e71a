using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Makes a connection's calls take effect in the order in which they were sent. Used only on its event loop.</summary>
/// <remarks>
/// A call starts at once if none is running, or if all running calls are in the queue of its only key. Otherwise it waits. When the running
/// calls have finished, those that wait commit together as one transaction, or as a <see cref="ReadBatch"/> if they only read. The
/// connection bounds their number. A call that writes a contended key always waits, and its batch goes to the
/// <see cref="CommandForwarder"/>.
/// </remarks>
internal sealed class CommandPipeline(RedisSession session)
{
    /// <summary>A transaction takes about as long as three calls in a row, so a shorter sequence runs one by one.</summary>
    private const int SmallestBatch = 3;

    private const int LargestBatch = 256;

    /// <summary>After a <see cref="ReadBatch"/> has answered nothing, this many batches do not try one.</summary>
    private const int BatchesAfterFailedRead = 4;

    /// <summary>A batch of a few reads has no room for a reply of this size.</summary>
    private const int LargeReplyBytes = RegisterVectorQuery.MinimumRecordBytes;

    private readonly Queue<WaitingCall> _waiting = new();
    private int _running;

    /// <summary>The running call that started last; null during a batch.</summary>
    private DataCall? _last;

    /// <summary>True while calls on different keys may be running.</summary>
    private bool _isUnordered;
    private bool _isAdvancing;

    /// <summary>True while the connection has further input to parse, for which calls wait.</summary>
    private bool _isGathering;

    /// <summary>The number of batches that must start before the next <see cref="ReadBatch"/>.</summary>
    private int _batchesUntilRead;

    /// <summary>
    /// True if the next value is probably large. Reads of one key then run alone: a transaction would load all of their values, and could
    /// answer only the first.
    /// </summary>
    private bool _expectsLargeValue;

    /// <summary>Shrinks after a batch that did not fit, and grows again with each call that finishes.</summary>
    private int _batchLimit = LargestBatch;

    /// <summary>
    /// True after a failed write, when no further call may run: it may depend on that one, as the release of a lock does on the write
    /// before it. The connection resets this once it has answered all of its input.
    /// </summary>
    public bool HasFailed { get; set; }

    /// <summary>True while the connection has no room for replies.</summary>
    public bool IsPaused { get; private set; }

    private RedisServices Services => session.Services;

    public ValueTask<RespValue> RunAsync(DataCall call)
    {
        if (HasFailed) return new(RedisFailures.Skipped);
        if (Services.Forwarder?.IsUnsettled(call) == true)
        {
            HasFailed = call.MayWrite && Services.OrdersPipelines;
            return RejectUnsettledAsync();
        }

        var isRemote = Services.Forwarder?.RouteOf(call) is not null;
        var mayJoinLaterCalls = _isGathering && (call.IsPlainRead || (call.CanJoinBatch && Services.OrdersPipelines));
        var prefersBatch = isRemote || mayJoinLaterCalls || (call.IsPlainRead && call.OnlyKey is null);
        if (_waiting.Count == 0 && !prefersBatch && TryAdmit(call)) return RunAloneAsync(call);
        var waiting = new WaitingCall(call) { IsRemote = isRemote };
        _waiting.Enqueue(waiting);
        if (!_isGathering) Advance();
        return new(waiting.Task);
    }

    /// <summary>Lets calls wait for those that follow them in the same input. <see cref="Dispatch"/> must follow.</summary>
    public void Gather() => _isGathering = true;

    /// <summary>Starts the calls that have waited for further input.</summary>
    public void Dispatch()
    {
        _isGathering = false;
        Advance();
    }

    /// <summary>Starts no further waiting calls until <see cref="Resume"/>.</summary>
    public void Pause() => IsPaused = true;

    public void Resume()
    {
        IsPaused = false;
        Advance();
    }

    private static bool HaveSameKey(DataCall call, DataCall? other) =>
        call.OnlyKey is { } key && other?.OnlyKey is { } otherKey && key.Span.SequenceEqual(otherKey.Span);

    private async ValueTask<RespValue> RejectUnsettledAsync()
    {
        await Services.Cluster.DelayAsync(RedisFailures.WorkerDelayMilliseconds).ConfigureAwait(false);
        return RedisFailures.Unsettled;
    }

    private bool MayReorder(DataCall? call) => !Services.OrdersPipelines && call?.IsQueuedAtOnce == true;

    /// <summary>Counts a call as running, if it may start now.</summary>
    private bool TryAdmit(DataCall call)
    {
        var isInOrder = _running == 0 || (!_isUnordered && HaveSameKey(call, _last));
        if (!isInOrder && !(MayReorder(call) && MayReorder(_last))) return false;
        (_running, _last, _isUnordered) = (_running + 1, call, !isInOrder);
        return true;
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<RespValue> RunAloneAsync(DataCall call)
    {
        var hasFailed = true;
        try
        {
            var reply = await call.RunAloneAsync().ConfigureAwait(false);
            hasFailed = reply.IsClusterFailure && call.MayWrite;
            if (call.IsPlainRead && !reply.IsClusterFailure) _expectsLargeValue = reply.Bytes.Length >= LargeReplyBytes;
            if (_batchLimit < LargestBatch) _batchLimit++;
            return reply;
        }
        finally
        {
            OnFinished(hasFailed);
        }
    }

    private void OnFinished(bool hasFailed)
    {
        HasFailed |= hasFailed && Services.OrdersPipelines;
        while (HasFailed && _waiting.TryDequeue(out var skipped)) skipped.SetResult(RedisFailures.Skipped);
        if (--_running == 0) _last = null;
        Advance();
    }

    private void Advance()
    {
        if (_isAdvancing) return;
        _isAdvancing = true;
        while (!IsPaused && _waiting.TryPeek(out var next))
        {
            if (_running == 0 && CollectBatch() is { } batch) _ = RunBatchAsync(batch);
            else if (_running > 0 && next.IsRemote) break;
            else if (TryAdmit(next.Call)) _ = _waiting.Dequeue().CompleteAsync(RunAloneAsync(next.Call));
            else break;
        }

        _isAdvancing = false;
    }

    /// <summary>Returns the batch at the front of the queue; null if the first call should run alone.</summary>
    private IPipelineBatch? CollectBatch()
    {
        if (CollectRemoteBatch() is { } remote) return remote;
        if (_expectsLargeValue && _waiting.Peek().Call is { IsPlainRead: true, OnlyKey: not null }) return null;
        if (CollectReads() is { } reads) return reads;
        return CollectTransaction();
    }

    /// <summary>Returns the reads at the front of the queue, if they have several keys and are most of the waiting calls.</summary>
    private ReadBatch? CollectReads()
    {
        if (!_waiting.Peek().Call.IsPlainRead || !Services.HasVectorReads) return null;
        if (_batchesUntilRead > 0)
        {
            _batchesUntilRead--;
            return null;
        }

        var batch = new ReadBatch(session, Math.Min(_waiting.Count, LargestBatch));
        foreach (var waiting in _waiting)
        {
            if (batch.KeyCount >= LargestBatch || !batch.TryAdd(waiting.Call)) break;
        }

        // A transaction for the other calls would include a few reads without another round trip.
        var isWorthARound = batch.KeyCount >= LargestBatch || 2 * batch.Count >= _waiting.Count;
        return batch.KeyCount > 1 && isWorthARound ? batch : null;
    }

    /// <summary>Returns the longest batch at the front of the queue that another node should run, if any.</summary>
    private ForwardedBatch? CollectRemoteBatch()
    {
        if (Services.Forwarder is not { Keys.IsEmpty: false } || _waiting.Peek().WasDeclined) return null;
        if (!_waiting.Take(_batchLimit + 1).Any(waiting => waiting.IsRemote)) return null;
        var batch = new ForwardedBatch(session);
        foreach (var waiting in _waiting)
        {
            if (!batch.TryAdd(waiting.Call)) break;
        }

        return batch.Route is null ? null : batch;
    }

    /// <summary>Returns the longest transaction at the front of the queue, if it saves commits.</summary>
    private MultiKeyTransaction? CollectTransaction()
    {
        var smallest = _waiting.Peek().Call.ExpectsSeveralKeys ? 2 : SmallestBatch;
        if (_waiting.Count < smallest || MayReorder(_waiting.Peek().Call)) return null;
        var batch = new MultiKeyTransaction(session, Math.Min(_waiting.Count, _batchLimit));
        var steps = 0;
        DataCall? previous = null;
        foreach (var waiting in _waiting)
        {
            var isFull = batch.Count >= _batchLimit || batch.KeyCount >= LargestBatch;
            if (isFull || !waiting.Call.CanJoinBatch || !batch.TryAdd(waiting.Call)) break;
            // Consecutive calls on one key would share a commit in its queue.
            if (!HaveSameKey(waiting.Call, previous)) steps++;
            previous = waiting.Call;
        }

        return steps >= smallest ? batch : null;
    }

    /// <summary>The calls stay in the queue until they have a reply.</summary>
    private async Task RunBatchAsync(IPipelineBatch batch)
    {
        var replied = 0;
        _running++;
        try
        {
            var answered = await batch.CommitAsync().ConfigureAwait(false) ? batch.AnsweredCount : 0;
            AdaptTo(batch, answered);
            while (replied < answered)
            {
                var reply = await batch.ReplyAsync(replied).ConfigureAwait(false);
                replied++;
                var waiting = _waiting.Dequeue();
                HasFailed |= reply.IsClusterFailure && waiting.Call.MayWrite && Services.OrdersPipelines;
                waiting.SetResult(reply);
            }
        }
        catch (Exception e)
        {
            // Nothing awaits this method, so the connection reports the bug.
            HasFailed = true;
            for (; replied < batch.Count; replied++) _waiting.Dequeue().SetException(e);
        }

        OnFinished(hasFailed: false);
    }

    /// <summary>Chooses the kind and the size of the next batches from what a batch has achieved.</summary>
    private void AdaptTo(IPipelineBatch batch, int answered)
    {
        if (batch is ReadBatch reads)
        {
            _expectsLargeValue = reads.IsFirstKeyUnsettled;
            if (answered == 0) _batchesUntilRead = BatchesAfterFailedRead;
            // A transaction for several of these calls would load more values than it may hold.
            if (answered == 0 && reads.HasOmittedValues) _batchLimit = 1;
            return;
        }

        if (answered == 0) _waiting.Peek().WasDeclined = true;
        if (batch is MultiKeyTransaction) _batchLimit = NextBatchLimit(batch.Count, answered);
    }

    private int NextBatchLimit(int count, int answered)
    {
        if (answered == 0) return count / 4;
        if (answered < count) return answered;
        return Math.Min(_batchLimit + answered, LargestBatch);
    }

    private sealed class WaitingCall(DataCall call) : TaskCompletionSource<RespValue>
    {
        public DataCall Call => call;

        public bool IsRemote { get; init; }

        /// <summary>True once a batch that began with this call has run nothing. The call is then not forwarded.</summary>
        public bool WasDeclined { get; set; }

        public async Task CompleteAsync(ValueTask<RespValue> running)
        {
            try
            {
                SetResult(await running.ConfigureAwait(false));
            }
            catch (Exception e)
            {
                SetException(e);
            }
        }
    }
}
