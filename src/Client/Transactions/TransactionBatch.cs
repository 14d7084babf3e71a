namespace AkkaKv.Protocol;

/// <summary>One attempt to commit several queued calls: a read of their keys, each callback in order, and one transaction.</summary>
/// <remarks>Each callback sees the writes of those before it. No caller gets a result or an exception before the commit.</remarks>
/// <param name="client">The client.</param>
/// <param name="calls">The calls, in order.</param>
/// <param name="reserves">True to keep the keys locked from the read until the commit, so that other writers cannot interfere.</param>
internal sealed class TransactionBatch(IAkkaKvClient client, IReadOnlyList<QueuedTransaction> calls, bool reserves)
{
    /// <summary>A batch takes no further calls at this number of entries, because only a small transaction can reserve keys.</summary>
    public const int EntryLimit = TransactionLimits.SmallEntries / 2;

    private const int WrittenBytesLimit = TransactionLimits.SmallBytes / 4;

    /// <summary>A batch starts no further callbacks after this time, so that it can commit within its reservation.</summary>
    private static readonly TimeSpan TimeLimit = Reserve.MaximumDuration / 4;

    private readonly Guid _reservation = reserves ? Guid.NewGuid() : Guid.Empty;

    /// <summary>The calls whose runs are part of the commit.</summary>
    private readonly List<(QueuedTransaction Call, TransactionRun Run)> _members = [];

    /// <summary>How long a callback or a direct commit may delay other calls. It could even be waiting for one of them.</summary>
    public static TimeSpan TurnLimit => Reserve.MaximumDuration;

    public static TransactionAborted Conflict { get; } = new("other writers kept changing the keys that it read");

    private TimeProvider Time => client.Options.TimeProvider;

    /// <summary>Completes the calls whose outcome is final; the others need another attempt. Does not throw.</summary>
    /// <returns><see cref="Conflict"/> or another reason why the batch has not committed; null if it has.</returns>
    public async Task<RequestFailure?> RunAsync()
    {
        try
        {
            var reader = new StoredKeyReader(client, CancellationToken.None);
            var unread = await reader.PrefetchAsync(calls.SelectMany(call => call.ExpectedKeys), _reservation).ConfigureAwait(false);
            if (unread is { IsTransient: true })
            {
                if (calls is [var only]) only.Outcome.TrySetException(RequestBuilder.ExceptionOf(unread, null));
                return unread;
            }

            var shared = new TransactionBuffer(reader.ReadAsync);
            await RunCallbacksAsync(shared).ConfigureAwait(false);
            return await CommitAsync(shared.End(commits: true)).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            foreach (var call in calls) call.Outcome.TrySetException(e);
            return null;
        }
    }

    private async Task RunCallbacksAsync(TransactionBuffer shared)
    {
        var startedAt = Time.GetTimestamp();
        var writtenBytes = 0L;
        foreach (var call in calls.Where(call => !call.IsFinished))
        {
            if (await RunCallbackAsync(call, shared).ConfigureAwait(false) is not { } run) return;
            // Conditions are checked before the first operation, so they would miss an earlier callback's write.
            if (run.Required.Any(condition => shared.HasWritten(condition.Key))) return;

            _members.Add((call, run));
            foreach (var condition in run.Required) shared.Require(condition);
            foreach (var write in run.Writes) shared.Write(write);
            writtenBytes += run.Writes.Sum(MultiRequest.BytesOf);
            if (shared.EntryCount >= EntryLimit || writtenBytes >= WrittenBytesLimit || Time.GetElapsedTime(startedAt) >= TimeLimit) return;
        }
    }

    /// <summary>Returns null if the callback has outlasted its turn.</summary>
    private async Task<TransactionRun?> RunCallbackAsync(QueuedTransaction call, TransactionBuffer shared)
    {
        // Only the shared buffer's reads become conditions, so these need no version.
        var buffer = new TransactionBuffer(async key => new(await shared.GetAsync(key).ConfigureAwait(false), Version: ""));
        var running = call.RunAsync(buffer);
        await running.WaitAsync(TurnLimit, Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!running.IsCompleted)
        {
            call.Outcome.TrySetResult(QueueOutcome.TooSlow);
            return null;
        }

        var run = buffer.End(commits: running.IsCompletedSuccessfully);
        call.Expect(run);
        return run;
    }

    private async Task<RequestFailure?> CommitAsync(TransactionRun all)
    {
        var request = all.ToRequest() with { Reservation = _reservation };
        var (reply, retry) = await TransactionSender.Of(client).SendAsync(request, CancellationToken.None).ConfigureAwait(false);
        if (all.ConflictingKey(reply) is not null) return Conflict;

        var failure = reply as RequestFailure;
        foreach (var (call, run) in _members)
        {
            if (failure is null) call.Outcome.TrySetResult(QueueOutcome.Committed);
            else if (IsFinalFor(run, failure)) call.Outcome.TrySetException(TransactionRunner.ExceptionOf(failure, retry));
        }

        return failure;
    }

    /// <summary>Smaller batches isolate the member that caused a failure. But writes that may still commit must not run again.</summary>
    private bool IsFinalFor(TransactionRun run, RequestFailure failure) =>
        calls.Count == 1 || (failure is RequestTimeout && !run.Writes.IsEmpty);
}
