using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Runs the operations that wait for one key, in order and in batches. It exists only while it has operations.</summary>
/// <remarks>
/// <code>
/// Read     the key, unless the first operation overwrites it
///   |
/// Apply    the waiting operations to a copy; those before the first change are answered at once
///   |
/// Commit   the last state in one write, on the condition that the key is as it was read; then answer the batch
/// </code>
/// <para>An operation is linearized at the read or at the commit. Replies are computed on this node, and sent only once the write that they
/// depend on is known to have been chosen. The register remembers that for each write ID, so a failover loses no reply.</para>
/// <para>After a conflict, the batch is applied again. The read is then a <see cref="Reserve"/>, which delays the other writers until the
/// commit, so a batch cannot starve on a busy key.</para>
/// <para>A batch that must load or write the pages of a collection runs as a <see cref="TransactedBatch"/> instead.</para>
/// </remarks>
internal sealed class KeyQueue(KeyQueues queues, byte[] key)
{
    private const int BatchLimit = 1_024;

    /// <summary>How many batches reserve the key after a conflict, before a plain read is tried again.</summary>
    private const int ReservingBatches = 32;

    private const int ShortestReservationMilliseconds = 100;

    /// <summary>A batch takes no further operations once the replies that wait for its commit have this size.</summary>
    private const int BatchReplyBytes = 1024 * 1024;

    /// <summary>A batch takes no further operations after this time, so that it can commit within its reservation.</summary>
    private static readonly TimeSpan ApplyTimeLimit = TimeSpan.FromMilliseconds(ShortestReservationMilliseconds / 4);

    /// <summary>Ends an attempt whose value does not fit in the <see cref="LargeValueBudget"/>. It never reaches a client.</summary>
    private static readonly Overloaded _overBudget = new(TimeSpan.Zero);

    private KeyOperation? _first;
    private KeyOperation? _last;

    /// <summary>The number of consecutive attempts that answered no operation.</summary>
    private int _failures;

    /// <summary>The timestamp at which the first of those attempts began.</summary>
    private long _failingSince;

    /// <summary>The current attempt's share of the <see cref="LargeValueBudget"/>.</summary>
    private int _shareBytes;

    /// <summary>True if the next batch must be a transaction.</summary>
    private bool _needsTransaction;
    private int _transactedLimit = BatchLimit;

    private int _reservingBatches;
    private int _reservationMilliseconds = ShortestReservationMilliseconds;

    /// <summary>The operations at the front of the queue that wait for one write.</summary>
    private readonly record struct Batch(int Count, KeySnapshot Result, WriteCondition Condition);

    private IClusterClient Cluster => queues.Cluster;

    private bool CanReserve => Cluster.AllNodesSupport(NodeFeature.Reservations);

    private long UnixMilliseconds => Cluster.Time.GetUtcNow().ToUnixTimeMilliseconds();

    public void Add(KeyOperation operation)
    {
        if (_last is null) _first = operation;
        else _last.Next = operation;
        _last = operation;
        queues.OperationCount++;
    }

    public void Start() => _ = RunAsync();

    private async Task RunAsync()
    {
        try
        {
            while (_first is not null)
            {
                if (_failures == 0) _failingSince = Cluster.Time.GetTimestamp();
                var failure = await AttemptAsync().ConfigureAwait(false) is { } cause ? NodeWriter.Interpret(cause) : null;
                queues.LargeValues.Release(ref _shareBytes);
                if (failure is not null) DiscardResults();

                if (failure is null)
                    _failures = 0;
                else if (ReferenceEquals(failure, _overBudget))
                    _shareBytes = await queues.LargeValues.WaitForShareAsync(Cluster.Loop).ConfigureAwait(false);
                else if (!failure.IsTransient && failure is not (PreconditionFailed or StaleWrite))
                    Fail(1, failure, isSent: false);
                else if (Cluster.Time.GetElapsedTime(_failingSince) >= Cluster.RequestTimeout)
                    Fail(CountWaiting(), failure, isSent: false);
                else if (failure is PreconditionFailed)
                    _failures++;
                else
                    await Cluster.BackOffAsync(++_failures).ConfigureAwait(false);
            }
        }
        catch (Exception e)
        {
            // Nothing awaits this method, so the connections report the bug.
            while (_first is not null) Dequeue().Throw(e);
        }
        finally
        {
            queues.LargeValues.Release(ref _shareBytes);
            queues.Remove(key);
        }
    }

    /// <summary>Runs one batch. Returns a failure if the operations that still wait had no effect because of it.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<RequestFailure?> AttemptAsync()
    {
        var isStrong = Cluster.Ring?.Conflicts.IsStrong(key) == true;
        if (!isStrong && NeedsStrongKey(_first!))
            return new NotReady(Cluster.Ring is null ? "it has no ring yet" : "the consistency of the keys with this prefix is changing");

        if (isStrong && queues.Uncertain.Contains(key) && await FenceAsync().ConfigureAwait(false) is { } unsettled) return unsettled;
        if (_needsTransaction || (isStrong && _first!.Access != KeyAccess.Read && queues.Transactions?.IsWriting(key) == true))
            return await TransactAsync().ConfigureAwait(false);

        var (read, readers, holdsValue) = _first!.Access == KeyAccess.Overwrite ? (null, 1, false) : PlanRead(isStrong);
        var response = read is null ? null : await Cluster.SendAsync(read).ConfigureAwait(false);
        if (response is RequestFailure unread) return unread;

        var (value, version) = response is null ? (KeySnapshot.Unread, default) : (KeySnapshot.Of(response), KeyVersion.Of(response));
        if (holdsValue && !queues.LargeValues.TryCover(ref _shareBytes, value.Value.Length)) return _overBudget;
        var batch = await ApplyAsync(value, version, readers, isStrong).ConfigureAwait(false);
        if (batch.Count == 0)
        {
            _reservingBatches = 0;
            if (read is Reserve { Duration.Ticks: > 0 }) await Cluster.SendAsync(Reservation(0)).ConfigureAwait(false);
            return null;
        }

        // A short command such as SETRANGE can create a large value.
        if (!queues.LargeValues.TryCover(ref _shareBytes, batch.Result.Value.Length)) return _overBudget;

        // Expiry times come from this node's clock, which the coordinator does not check.
        if (batch.Result.ExpiresAt is not null && Cluster.ClockFault is { } off) return off;
        if (isStrong && queues.Uncertain.IsFull) return UncertainKeys.Full;
        var write = batch.Result.ToWrite(key, batch.Condition, isStrong ? queues.NextWriteId() : null, UnixMilliseconds);
        var sentAt = Cluster.Time.GetTimestamp();
        var outcome = await Cluster.SendAsync(write).ConfigureAwait(false);
        if (outcome is RequestTimeout && isStrong) outcome = await Cluster.ResolveAsync(write, sentAt).ConfigureAwait(false);
        if (outcome is RequestTimeout && isStrong) queues.Uncertain.Add(key);
        return Finish(batch, outcome, wasReserved: read is Reserve { Duration.Ticks: > 0 });
    }

    private async ValueTask<RequestFailure?> TransactAsync()
    {
        var batch = new TransactedBatch(queues, key, _first!, _transactedLimit);
        var failure = await batch.CommitAsync().ConfigureAwait(false);
        var isTooLarge = failure is TooManyEntries or RequestTooLarge && batch.Count > 1;
        _needsTransaction = isTooLarge || (failure is null && batch.HasWrittenPages);
        _transactedLimit = isTooLarge ? batch.Count / 2 : Math.Min(2 * _transactedLimit, BatchLimit);
        if (failure is RequestTimeout) Fail(Math.Max(1, batch.Count), failure, isSent: true);
        for (var i = 0; i < batch.Count && failure is null; i++) Dequeue().Complete();
        return isTooLarge || failure is RequestTimeout ? null : failure;
    }

    /// <summary>Ensures that a write with an unknown outcome has either taken effect or never will.</summary>
    private async ValueTask<RequestFailure?> FenceAsync()
    {
        // A register records a rejected retry, and then ignores the earlier writes of the same writer.
        var fence = new Delete(key) { Condition = WriteCondition.Never, WriteId = queues.NextWriteId().AsRetry() };
        var failure = (RequestFailure)await Cluster.SendAsync(fence).ConfigureAwait(false);
        if (failure.Outcome != AttemptOutcome.Final) return failure;
        queues.Uncertain.MarkSettled(key);
        return null;
    }

    /// <summary>Chooses the cheapest read that serves the waiting operations, and counts them.</summary>
    private (ClientRequest? Read, int Readers, bool HoldsValue) PlanRead(bool isStrong)
    {
        var (level, mayWrite, holdsValue, count) = (ReadLevel.Value, false, false, 0);
        for (var operation = _first; operation is not null && count < BatchLimit; operation = operation.Next, count++)
        {
            level = (ReadLevel)Math.Max((int)level, (int)operation.ReadLevel);
            mayWrite |= operation.Access is KeyAccess.Update or KeyAccess.Delete;
            holdsValue |= operation.HoldsValue;
        }

        if (isStrong && level == ReadLevel.Tag) return (Reservation(0) with { IsLocal = true }, count, holdsValue);
        return isStrong && mayWrite && _reservingBatches > 0 && CanReserve
            ? (Reservation(_reservationMilliseconds), count, holdsValue)
            : (new Get(key) { OmitsMetadata = level == ReadLevel.Value || !isStrong, ReturnsHead = true }, count, holdsValue);
    }

    /// <summary>Applies operations from the front of the queue, and returns those that must wait for a commit.</summary>
    /// <param name="value">The value that was read, or <see cref="KeySnapshot.Unread"/>.</param>
    /// <param name="version">The version of that value.</param>
    /// <param name="readers">The number of operations that arrived before the read was sent. For later ones, it may be stale.</param>
    /// <param name="isStrong">Whether the key is strong.</param>
    private async ValueTask<Batch> ApplyAsync(KeySnapshot value, KeyVersion version, int readers, bool isStrong)
    {
        var (now, startedAt, valueBytesLimit) = (UnixMilliseconds, default(long?), Cluster.ValueBytesLimit);
        var (count, condition, operation) = (0, default(WriteCondition), _first!);
        var (replies, hash) = (default(ReplyBudget), default(HashValue));
        var pages = queues.Transactions is { } engine ? new PageFinder(engine) : null;
        while (true)
        {
            var state = value.ToState(now, valueBytesLimit);
            (state.StoredKey, state.PageSource, state.DecodedHash) = (key, pages, hash);
            queues.Lookups.Record(operation.Access, state);
            var isChanged = await queues.Slice.ApplyAsync(operation, state, version).ConfigureAwait(false);
            if (_needsTransaction = pages?.HasRequests == true || (isChanged && NeedsTransaction(state))) return default;
            if (isChanged) value = KeySnapshot.Of(state);
            // An aborted transaction leaves changes that must not reach the next operation.
            hash = isChanged || !state.IsChanged ? state.DecodedHash : null;
            if (isChanged || count > 0) replies.TryAdd(operation.Reply);
            if (isChanged && count == 0 && isStrong && operation.Access != KeyAccess.Overwrite) condition = version.Condition;
            if (isChanged || count > 0) count++;
            else Dequeue().Complete();

            var next = count == 0 ? (--readers > 0 ? _first : null) : operation.Next is { UsesVersion: false } later ? later : null;
            if (next is null || count == BatchLimit || (!isStrong && NeedsStrongKey(next)) || replies.Bytes >= BatchReplyBytes) break;

            // The first operation is not timed, because it may have waited for a slice, or decoded a hash that the others reuse.
            var timestamp = TimeSlice.ReadClock(Cluster.Time);
            if (Cluster.Time.GetElapsedTime(startedAt ??= timestamp, timestamp) >= ApplyTimeLimit) break;
            operation = next;
        }

        return new Batch(count, value, condition);
    }

    private RequestFailure? Finish(Batch batch, ClientReply outcome, bool wasReserved)
    {
        switch (outcome)
        {
            case WriteDone:
                if (_reservingBatches > 0) _reservingBatches--;
                for (var i = 0; i < batch.Count; i++) Dequeue().Complete();
                return null;
            case RequestTimeout timeout:
                Fail(batch.Count, timeout, isSent: true);
                return null;
            case PreconditionFailed:
                _reservingBatches = ReservingBatches;
                // The reservation has probably expired, because the network or a script is slow.
                if (wasReserved)
                    _reservationMilliseconds = Math.Min(2 * _reservationMilliseconds, (int)Reserve.MaximumDuration.TotalMilliseconds);
                break;
            case StaleWrite stale:
                queues.Advance(stale);
                break;
        }

        return (RequestFailure)outcome;
    }

    /// <summary>Answers operations at the front of the queue with an error.</summary>
    private void Fail(int count, RequestFailure failure, bool isSent)
    {
        _failures = 0;
        for (var i = 0; i < count; i++)
        {
            var operation = Dequeue();
            operation.Fail(RedisFailures.ToError(failure, isWrite: isSent && operation.Access != KeyAccess.Read));
        }
    }

    /// <summary>Frees the results of a batch that was not committed, because they can refer to its value.</summary>
    private void DiscardResults()
    {
        var operation = _first;
        for (var count = 0; operation is not null && count < BatchLimit; operation = operation.Next, count++) operation.DiscardResult();
    }

    /// <summary>The first collection also needs one, because that makes the ring exclude the releases that would misread it.</summary>
    private bool NeedsTransaction(KeyState changed) =>
        changed.PageWrites is not null || (changed.HeadType is not null && queues.Transactions?.IsEnabled == false);

    private static bool NeedsStrongKey(KeyOperation operation) => operation.Access == KeyAccess.Update || operation.UsesVersion;

    private Reserve Reservation(int milliseconds) => new(key, TimeSpan.FromMilliseconds(milliseconds)) { WriteId = queues.NextWriteId() };

    private int CountWaiting()
    {
        var count = 0;
        for (var operation = _first; operation is not null; operation = operation.Next) count++;
        return count;
    }

    private KeyOperation Dequeue()
    {
        var operation = _first!;
        (_first, operation.Next) = (operation.Next, null);
        if (_first is null) _last = null;
        queues.OperationCount--;
        return operation;
    }
}
