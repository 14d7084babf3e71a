using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Commits a queue of transactions, one batch at a time, and retries each batch until its deadline.</summary>
/// <remarks>A batch that is waiting when the one before it commits may chain to it (<see cref="UnresolvedCommit"/>).</remarks>
internal sealed class TransactionExecutor(CommitServices services)
{
    /// <summary>Each transaction adds a revision, so this must stay below <see cref="RegisterInheritance.RevisionsPerRound"/>.</summary>
    private const int BatchLimit = 128;

    /// <summary>A batch that only reads is cheap to repeat, so it locks its keys only after this many conflicts.</summary>
    private const int OptimisticReads = 3;

    private readonly List<SubmittedTransaction> _queue = [];

    /// <summary>The response after an unexpected exception.</summary>
    public static RequestTimeout NodeFailed { get; } = new(0, 0) { Cause = "The node failed; see its log." };

    /// <summary>The index of the only event loop that may use this executor.</summary>
    public int Loop => services.Loop;

    public int QueueLength => _queue.Count;

    /// <summary>True if the transactions may be unrelated, so that a blocked key splits their batch.</summary>
    public bool IsShared { get; init; }

    public void Enqueue(SubmittedTransaction transaction) => _queue.Add(transaction);

    /// <summary>Fails the queued transactions whose deadline has passed.</summary>
    public void ExpireQueued() => Expire([.. _queue], AttemptSteps.Contended);

    /// <summary>Runs until the queue is empty.</summary>
    /// <param name="onFinished">Called for each transaction once its intents are gone.</param>
    public async Task RunAsync(Action<SubmittedTransaction> onFinished)
    {
        UnresolvedCommit? previous = null;
        List<SubmittedTransaction> previousBatch = [];
        while (_queue.Count > 0)
        {
            var batch = TakeBatch();
            var commit = await CommitAsync([.. batch], previous).ConfigureAwait(false);
            previousBatch.ForEach(onFinished);
            if (commit is not null && ShouldChainTo(commit))
            {
                previous = commit;
                previousBatch = batch;
                continue;
            }

            await ResolveAsync(commit).ConfigureAwait(false);
            previous = null;
            previousBatch = [];
            batch.ForEach(onFinished);
        }

        Invariant.Assert(previous is null);
    }

    private static List<ReadOnlyMemory<byte>> ReadsOf(IEnumerable<SubmittedTransaction> batch) =>
        [.. batch.SelectMany(member => member.Transaction.Reads).Distinct(KeyComparer.Instance)];

    private List<SubmittedTransaction> TakeBatch()
    {
        var (count, keys) = (1, KeysOf(_queue[0].Transaction));
        while (count < Math.Min(_queue.Count, BatchLimit) && (keys += KeysOf(_queue[count].Transaction)) <= Transaction.OrdinaryKeys)
            count++;
        var batch = _queue[..count];
        _queue.RemoveRange(0, count);
        return batch;

        // A transaction that asks for locks waits for its client, so it runs alone.
        static int KeysOf(Transaction transaction) =>
            transaction.LocksKeys ? Transaction.OrdinaryKeys + 1 : Math.Max(transaction.Reads.Count, transaction.Writes.Count);
    }

    /// <summary>True if the next transaction may write, and would otherwise wait for the commit's resolves.</summary>
    /// <remarks>A batch on contended keys locks them, and so waits in any case. It should keep growing meanwhile.</remarks>
    private bool ShouldChainTo(UnresolvedCommit commit) =>
        _queue is [{ Transaction: { LocksKeys: false, Writes.Count: > 0 } next }, ..]
        && next.Writes.Concat(next.Reads).Any(commit.HasIntentIn) && services.Contended.FindAmong(next.Reads).IsEmpty;

    private async ValueTask ResolveAsync(UnresolvedCommit? commit)
    {
        try
        {
            if (commit is not null) await commit.ResolveAsync().ConfigureAwait(false);
        }
        catch (Exception e)
        {
            services.Environment.Report(e);
        }
    }

    private async ValueTask CommitAndResolveAsync(List<SubmittedTransaction> batch)
    {
        var commit = await CommitAsync(batch, previous: null).ConfigureAwait(false);
        await ResolveAsync(commit).ConfigureAwait(false);
    }

    /// <summary>Responds to every transaction, and resolves the previous commit. Returns the batch's own commit, if it has one.</summary>
    private async ValueTask<UnresolvedCommit?> CommitAsync(List<SubmittedTransaction> batch, UnresolvedCommit? previous)
    {
        UnresolvedCommit? commit = null;
        try
        {
            commit = await RetryAsync(batch, previous).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            services.Environment.Report(e);
            foreach (var member in batch) member.TrySetResult(NodeFailed);
        }

        await ResolveAsync(previous).ConfigureAwait(false);
        return commit;
    }

    private async ValueTask<UnresolvedCommit?> RetryAsync(List<SubmittedTransaction> batch, UnresolvedCommit? previous)
    {
        var isLocking = batch[0].Transaction.LocksKeys;
        var conflicts = 0;
        var failures = 0;
        var reads = ReadsOf(batch);
        RequestFailure cause = AttemptSteps.Contended;
        var startedAt = services.Environment.Now;
        while (Expire(batch, cause) > 0)
        {
            RecordDelay(batch, cause, services.Environment.Now - startedAt);
            var first = services.Contended.FindAmong(reads);
            isLocking |= !first.IsEmpty && batch.Exists(static member => member.Transaction.Writes.Count > 0);
            if (isLocking) await ResolveAsync(previous).ConfigureAwait(false);
            var steps = new AttemptSteps(services, batch.Min(static member => member.Deadline))
            {
                StartedAt = isLocking ? batch.Min(static member => member.StartedAt) : 0,
                WaitsWhenBlocked = !IsShared || batch.Count == 1,
                FirstLock = first,
                Previous = previous is { IsResolving: false } ? previous : null,
            };
            var attempt = new CommitAttempt(services, batch, steps);
            await attempt.RunAsync(reads).ConfigureAwait(false);
            if (steps.Failure is null) return attempt.Commit;
            cause = steps.Failure;
            if (cause == AttemptSteps.Contended)
            {
                services.Environment.Meters.TransactionConflicts.Add(1);
                if (attempt.Run is { } run) reads = [.. run.Reads];
                if (steps.ConflictingKey.IsEmpty) continue;
                services.Contended.Add(steps.ConflictingKey);
                // An older attempt has the key. Waiting for it is safe now that this one has no intents.
                if (isLocking) await services.Steps.ReadAsync(steps.ConflictingKey, steps.Deadline).ConfigureAwait(false);
                conflicts++;
                isLocking |= conflicts >= OptimisticReads || attempt.Run?.Writes.Count > 0;
            }
            else if (batch.Count > 1 && TransactionSize.IsExceededBy(cause))
            {
                await CommitAndResolveAsync(batch[..(batch.Count / 2)]).ConfigureAwait(false);
                reads = ReadsOf(batch.Where(member => !member.Task.IsCompleted));
            }
            else if (batch.Count > 1)
            {
                // The failure may concern only one of them.
                var half = batch.Count / 2;
                await StepSender.ForEachAsync([batch[..half], batch[half..]], CommitAndResolveAsync).ConfigureAwait(false);
            }
            else if (cause is { IsTransient: true, IsOutage: false } && !attempt.HasWaitedForMemory)
            {
                await services.Environment.Cluster.BackOffAsync(failures++).ConfigureAwait(false);
            }
            else
            {
                batch[0].DiscoveredKeys = [.. attempt.Run?.Reads ?? []];
                batch[0].SetResult(cause);
            }
        }

        return null;
    }

    /// <summary>Records the time that a batch has lost to its earlier attempts.</summary>
    private void RecordDelay(List<SubmittedTransaction> batch, RequestFailure cause, long milliseconds)
    {
        var delays = services.Environment.Meters.Delays;
        if (!delays.IsLong(milliseconds)) return;
        var kind = cause == AttemptSteps.Contended ? DelayKind.Conflict : DelayKind.Retry;
        var keys = batch.SelectMany(member => member.Transaction.Writes.Concat(member.Transaction.Reads));
        foreach (var key in keys.Distinct(KeyComparer.Instance)) delays.Record(kind, key.Span, milliseconds);
    }

    /// <summary>Fails the transactions whose deadline has passed, removes all that have a response, and counts the others.</summary>
    private int Expire(List<SubmittedTransaction> transactions, RequestFailure cause)
    {
        foreach (var member in transactions)
        {
            if (member.Deadline <= services.Environment.Now) member.TrySetResult(cause);
        }

        transactions.RemoveAll(static member => member.Task.IsCompleted);
        return transactions.Count;
    }
}
