using System.Runtime.CompilerServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Commits the batches of one <see cref="KeyQueue"/>, each as one write.</summary>
/// <remarks>
/// <code>
/// Read     the key, unless the first operation overwrites it
///   |
/// Run      the waiting operations on a copy; those before the first change are answered at once
///   |
/// Write    the last state, on the condition that the key is as it was read; then answer the batch
/// </code>
/// <para>An operation is linearized at the read or at the write. Replies are computed on this node, and sent only once the write that they
/// depend on is known to have been chosen. The register remembers that for each write ID, so a failover loses no reply.</para>
/// <para>After a conflict, the read is a <see cref="Reserve"/>, which delays the other writers until the write. A batch thus cannot starve
/// on a busy key.</para>
/// </remarks>
internal sealed class OneKeyCommit(KeyQueues queues, byte[] key, WaitingOperations waiting)
{
    /// <summary>How many batches reserve the key after a conflict, before a plain read is tried again.</summary>
    private const int ReservingBatches = 32;

    private const int ShortestReservationMilliseconds = 100;

    /// <summary>The current attempt's share of the <see cref="LargeValueBudget"/>.</summary>
    private int _shareBytes;
    private int _reservingBatches;
    private int _reservationMilliseconds = ShortestReservationMilliseconds;

    private IClusterClient Cluster => queues.Cluster;

    /// <summary>Makes one attempt to commit the operations at the front of the queue. <see cref="ReleaseValue"/> must follow.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<BatchAttempt> RunAsync(bool isStrong, long deadline)
    {
        var isBlind = waiting.First!.Access == KeyAccess.Overwrite;
        var needs = waiting.NeedsOfFirst(isBlind ? 1 : CallBatch.CallLimit);
        var read = isBlind ? null : ChooseRead(needs, isStrong, deadline);
        var response = read is null ? null : await Cluster.SendAsync(read).ConfigureAwait(false);
        if (response is RequestFailure unread) return BatchAttempt.Failed(unread);

        var value = response is null ? KeySnapshot.Unread : KeySnapshot.Of(response);
        if (needs.HoldsValue && !queues.LargeValues.TryCover(ref _shareBytes, value.Value.Length)) return BatchAttempt.NeedsMemory;

        var version = response is null ? default : KeyVersion.Of(response);
        var isReserved = read is Reserve { Duration.Ticks: > 0 };
        var view = new OneKeyView(queues, key, value, version.Tag);
        var batch = new QueuedBatch(queues, waiting, needs.Count, isStrong);
        try
        {
            await batch.RunAsync(view).ConfigureAwait(false);
            if (batch.Count == 0 || view.NeedsTransaction)
            {
                _reservingBatches = 0;
                if (isReserved) await Cluster.SendAsync(Reservation(0, deadline)).ConfigureAwait(false);
                return view.NeedsTransaction ? BatchAttempt.NeedsTransaction : BatchAttempt.Answered;
            }

            // A short command such as SETRANGE can create a large value.
            if (!queues.LargeValues.TryCover(ref _shareBytes, view.Value.Value.Length)) return BatchAttempt.NeedsMemory;
            queues.LargeValues.Shrink(ref _shareBytes, Math.Max(value.Value.Length, view.Value.Value.Length));
            if (FindObstacle(view.Value, isStrong) is { } obstacle) return BatchAttempt.Failed(obstacle);

            // The operation that is now first has made the first change, and all later ones build on it.
            var dependsOnRead = isStrong && waiting.First!.Access != KeyAccess.Overwrite;
            Invariant.Assert(response is not null || !dependsOnRead);
            var condition = dependsOnRead ? version.Condition : default;
            var finishBy = Cluster.FinishBy(deadline);
            var write = CreateWrite(view.Value, condition, isStrong, deadline);
            var outcome = await Cluster.SendAsync(write).ConfigureAwait(false);
            if (outcome is RequestTimeout && isStrong) outcome = await ResolveAsync(write, finishBy).ConfigureAwait(false);
            batch.ReleaseReplies();
            return Finish(batch.Count, outcome, isReserved);
        }
        finally
        {
            batch.ReleaseReplies();
        }
    }

    /// <summary>Ensures that a write with an unknown outcome has either taken effect or never will. Returns the failure, if any.</summary>
    public async ValueTask<RequestFailure?> FenceAsync(long deadline)
    {
        // A register records a rejected retry, and then ignores the earlier writes of the same writer.
        var id = queues.NextWriteId().AsRetry();
        var fence = new Delete(key) { Condition = WriteCondition.Never, WriteId = id, Timeout = TimeoutUntil(deadline) };
        var failure = (RequestFailure)await Cluster.SendAsync(fence).ConfigureAwait(false);
        if (failure.Outcome != AttemptOutcome.Final) return failure;
        queues.Scheduler.MarkSettled(key);
        return null;
    }

    /// <summary>Returns the memory of the attempt that has ended.</summary>
    public void ReleaseValue() => queues.LargeValues.Release(ref _shareBytes);

    /// <summary>Waits until the next attempt has memory for any value.</summary>
    public async ValueTask WaitForMemoryAsync()
    {
        Invariant.Assert(_shareBytes == 0);
        _shareBytes = await queues.LargeValues.WaitForShareAsync().ConfigureAwait(false);
    }

    /// <summary>Chooses the cheapest read that serves the operations.</summary>
    private ClientRequest ChooseRead(ReadNeeds needs, bool isStrong, long deadline)
    {
        if (isStrong && needs.MayUpdate && _reservingBatches > 0) return Reservation(_reservationMilliseconds, deadline);
        var omitsMetadata = needs.Level == ReadLevel.Value || !isStrong;
        var get = new Get(key) { OmitsMetadata = omitsMetadata, ReturnsHead = true, Timeout = TimeoutUntil(deadline) };
        if (isStrong || !needs.MayUpdate || Cluster.Ring is not { } ring) return get;

        // DEL writes nothing if it finds no value, so its read must not be degraded. Any context ensures that.
        return get with { Context = ring.ContextCodec.Seal(CausalContext.OfMissingKey(Token.Of(key))) };
    }

    private Reserve Reservation(int milliseconds, long deadline) =>
        new(key, TimeSpan.FromMilliseconds(milliseconds)) { WriteId = queues.NextWriteId(), Timeout = TimeoutUntil(deadline) };

    /// <summary>Why a value must not be written now; usually null.</summary>
    private RequestFailure? FindObstacle(KeySnapshot value, bool isStrong)
    {
        // Expiry times come from this node's clock, which the coordinator does not check.
        if (value.ExpiresAt is not null && Cluster.ClockFault is { } off) return off;
        return isStrong && queues.Settler.IsFull ? KeySettler.Full : null;
    }

    private WriteRequest CreateWrite(KeySnapshot value, WriteCondition condition, bool isStrong, long deadline)
    {
        var now = Cluster.Time.GetUtcNow().ToUnixTimeMilliseconds();
        return value.ToWrite(key, condition, isStrong ? queues.NextWriteId() : null, now, TimeoutUntil(deadline));
    }

    /// <summary>Finds the outcome of a write that has timed out. Returns <see cref="RequestTimeout"/> if it stays unknown.</summary>
    private async ValueTask<ClientReply> ResolveAsync(WriteRequest write, long finishBy)
    {
        var outcome = await queues.RepeatWhileHeldAsync(deadline => Cluster.ResolveAsync(write, deadline), finishBy).ConfigureAwait(false);
        if (outcome is RequestTimeout) queues.Settler.Add(key);
        return outcome;
    }

    private BatchAttempt Finish(int count, ClientReply outcome, bool wasReserved)
    {
        switch (outcome)
        {
            case WriteDone:
                if (_reservingBatches > 0) _reservingBatches--;
                waiting.Complete(count);
                return BatchAttempt.Answered;
            case RequestTimeout timeout:
                waiting.Fail(count, timeout, isSent: true);
                return BatchAttempt.Answered;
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

        return BatchAttempt.Failed((RequestFailure)outcome);
    }

    /// <summary>Null, for the node's default, while little of the time has passed. That is the case for nearly all requests.</summary>
    private TimeSpan? TimeoutUntil(long deadline)
    {
        var timeout = Cluster.TimeoutUntil(Cluster.FinishBy(deadline));
        return timeout >= 0.9 * Cluster.RequestTimeout ? null : timeout;
    }
}
