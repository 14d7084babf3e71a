using AkkaKv.Protocol;

namespace AkkaKv;

/// <summary>Runs one callback until its reads are still current when it commits.</summary>
/// <remarks>
/// A callback that writes continues in the <see cref="TransactionScheduler"/> once its keys are contended. One that only reads gets a
/// snapshot of its keys after repeated conflicts, which needs no validation.
/// </remarks>
internal sealed class TransactionRunner(IAkkaKvClient client, CancellationToken cancellationToken)
{
    private const int OptimisticRuns = 2;

    /// <summary>Even a callback that outlasts the client's timeout gets this many runs.</summary>
    private const int MinimumRuns = OptimisticRuns + 2;

    private readonly StoredKeyReader _reader = new(client, cancellationToken);
    private readonly long _startedAt = client.Options.TimeProvider.GetTimestamp();

    /// <summary>The number of runs outside a queue.</summary>
    private int _runs;

    /// <summary>The key that caused the latest conflict, if any.</summary>
    private ReadOnlyMemory<byte>[] _conflictingKeys = [];

    private TimeProvider Time => client.Options.TimeProvider;

    private TransactionScheduler Scheduler => TransactionScheduler.Of(client);

    public static AkkaKvException ExceptionOf(RequestFailure failure, Transact retry) => failure is RequestTimeout
        ? new AkkaKvTimeoutException(failure, retry: retry.IsReadOnly ? null : retry)
        : RequestBuilder.ExceptionOf(failure, null);

    public async Task<T> RunAsync<T>(Func<AkkaKvTransaction, Task<T>> body)
    {
        TransactionCallback.RejectNesting();
        var wasTooSlow = false;
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var buffer = new TransactionBuffer(_reader.ReadAsync);
            var runStartedAt = Time.GetTimestamp();
            var result = InvokeAsync(buffer);
            // An exception may be due to inconsistent reads, so it also waits for validation.
            await ((Task)result).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var run = buffer.End(commits: result.IsCompletedSuccessfully);
            var isStillTooSlow = wasTooSlow && Time.GetElapsedTime(runStartedAt) >= TransactionBatch.TurnLimit;
            _runs++;

            var committing = wasTooSlow || run.OnlyReads ? TryCommitAsync(run) : TryCommitIfUncontendedAsync(run);
            if (await committing.ConfigureAwait(false)) return await result.ConfigureAwait(false);
            if (_runs >= MinimumRuns && Time.GetElapsedTime(_startedAt) >= client.Options.Timeout)
                throw new AkkaKvUnavailableException(TransactionBatch.Conflict);

            _reader.DiscardPrefetched();
            if (run.OnlyReads && _runs >= OptimisticRuns) await _reader.PrefetchAsync(run.ReadKeys).ConfigureAwait(false);
            if (run.OnlyReads || isStillTooSlow) continue;

            var outcome = await RunInQueueAsync(run, turn => result = InvokeAsync(turn)).ConfigureAwait(false);
            if (outcome == QueueOutcome.Committed) return await result.ConfigureAwait(false);
            wasTooSlow = true;
        }

        Task<T> InvokeAsync(TransactionBuffer buffer) => TransactionCallback.RunAsync(client, buffer, body);
    }

    /// <summary>Sends nothing if another call of this client is updating one of the keys, because one of the two would fail.</summary>
    private async Task<bool> TryCommitIfUncontendedAsync(TransactionRun run)
    {
        ReadOnlyMemory<byte>[] keys = [.. run.UpdatedKeys];
        if (Scheduler.TryBeginCommit(keys) is not { } queue) return false;
        var committing = TryCommitAsync(run);
        // A commit that has stalled lets the waiting calls compete with it.
        await ((Task)committing).WaitAsync(TransactionBatch.TurnLimit, Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Scheduler.EndCommit(queue, keys, FailureOf(committing));
        return await committing.ConfigureAwait(false);
    }

    private static RequestFailure? FailureOf(Task<bool> commit) => commit switch
    {
        { IsCompletedSuccessfully: true, Result: true } => null,
        { Exception.InnerException: AkkaKvException error } => error.Failure,
        _ => TransactionBatch.Conflict,
    };

    /// <summary>Returns false after a conflict, which has certainly changed nothing.</summary>
    private async Task<bool> TryCommitAsync(TransactionRun run)
    {
        if (run.OnlyReads && run.ReadKeys.All(_reader.HasPrefetched)) return true;
        var (reply, retry) = await TransactionSender.Of(client).SendAsync(run.ToRequest(), cancellationToken).ConfigureAwait(false);
        if (run.ConflictingKey(reply) is not { } key) return reply is RequestFailure failure ? throw ExceptionOf(failure, retry) : true;
        _conflictingKeys = [key];
        return false;
    }

    /// <summary>Returns only when the callback is no longer running, unless the call is canceled.</summary>
    private async Task<QueueOutcome> RunInQueueAsync(TransactionRun previous, Func<TransactionBuffer, Task> invoke)
    {
        var keys = previous.UpdatedKeys.Union(_conflictingKeys, KeyComparer.Instance);
        var call = new QueuedTransaction(previous, [.. keys], _startedAt, invoke);
        using var cancellation = cancellationToken.Register(() => call.Outcome.TrySetCanceled(cancellationToken));
        Scheduler.Enqueue(call);
        var outcome = await call.Outcome.Task.ConfigureAwait(false);
        if (outcome == QueueOutcome.TooSlow)
            await call.LastRun.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return outcome;
    }
}
