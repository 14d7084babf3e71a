using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Commits one transaction that has outgrown <see cref="SizeRules.Ordinary"/>, outside the queues of the others.</summary>
/// <remarks>
/// Its attempts use the same protocol (<see cref="CommitAttempt"/>). They differ in their resources: the body runs on a thread, values move
/// to a file, steps are sent in slices, and an attempt times out only if it makes no progress for a request timeout.
/// </remarks>
internal sealed class LargeExecutor(CommitServices services, SubmittedTransaction member)
{
    private const int AttemptLimit = 12;

    /// <summary>The limit on the attempts that fail for another reason than a conflict, such as the loss of a node.</summary>
    private const int FaultLimit = 3;

    private readonly LockPlan _locks = new(member.Transaction);
    private ReadOnlyMemory<byte> _conflictingKey;

    /// <summary>The steps of the running attempt; null between attempts.</summary>
    private AttemptSteps? _running;

    private TransactionEnvironment Environment => services.Environment;

    /// <summary>Completes once the intents are resolved, so that the client's next command does not meet them.</summary>
    public async Task<RequestFailure?> RunAsync()
    {
        if (!await services.LargeSlots.TryEnterAsync(Environment.Now + services.Activity.LongestWaitMilliseconds).ConfigureAwait(false))
            return ValueMemory.Scarce;
        try
        {
            Environment.Meters.LargeTransactions.Add(1);
            var running = RetryAsync();
            Environment.Detach(services.Activity.AnnounceAsync(running, () => _running?.Staged.Count > 0));
            var failure = await running.ConfigureAwait(false);
            if (failure is BadRequest { Limit: { } limit }) Environment.OnLimitExceeded(limit, failure.Message);
            return failure;
        }
        catch (Exception e)
        {
            Environment.Report(e);
            return TransactionExecutor.NodeFailed;
        }
        finally
        {
            services.LargeSlots.Leave();
        }
    }

    private async Task<RequestFailure?> RetryAsync()
    {
        List<ReadOnlyMemory<byte>> reads = [.. member.Transaction.Reads.Union(member.DiscoveredKeys, KeyComparer.Instance)];
        var faults = 0;
        for (var attempts = 1; ; attempts++)
        {
            var attempt = new SubmittedTransaction(member.Transaction, member.StartedAt, Environment.DefaultDeadline);
            var failure = await AttemptAsync(attempt, reads).ConfigureAwait(false);
            if (failure is null) return await attempt.Task.ConfigureAwait(false);
            if (failure != AttemptSteps.Contended) faults++;
            if (!failure.IsTransient || failure.IsOutage || faults == FaultLimit || attempts == AttemptLimit) return failure;
            if (failure != AttemptSteps.Contended)
                await Environment.Cluster.DelayAsync((int)Environment.Cluster.RequestTimeout.TotalMilliseconds / 10).ConfigureAwait(false);
            else if (!await TryWaitAfterConflictAsync().ConfigureAwait(false))
                return failure;
        }
    }

    /// <summary>Returns why the attempt has aborted; null if the transaction has its response.</summary>
    private async Task<RequestFailure?> AttemptAsync(SubmittedTransaction transaction, List<ReadOnlyMemory<byte>> reads)
    {
        using var workspace = new LargeWorkspace(Environment, _locks, services.LargeSlots.Memory);
        var steps = new AttemptSteps(services, transaction.Deadline)
        {
            StartedAt = transaction.StartedAt,
            FirstLock = ChooseFirstLock(reads),
            Large = workspace,
        };
        var attempt = new CommitAttempt(services, [transaction], steps);
        _running = steps;
        await attempt.RunAsync(reads).ConfigureAwait(false);
        if (attempt.Commit is { } commit) await commit.ResolveAsync().ConfigureAwait(false);
        _running = null;
        _conflictingKey = steps.ConflictingKey;
        return steps.Failure;
    }

    /// <summary>The first lock waits for its turn, whereas a later one aborts the attempt if an older transaction has the key.</summary>
    private ReadOnlyMemory<byte> ChooseFirstLock(List<ReadOnlyMemory<byte>> reads)
    {
        if (!_locks.MayLock) return default;
        var first = services.Contended.FindAmong(reads);
        if (first.IsEmpty) return reads.Find(_locks.Includes);
        _locks.Add(first);
        return first;
    }

    /// <summary>Returns false if the key stays locked. The transaction then gives up its slot.</summary>
    private async Task<bool> TryWaitAfterConflictAsync()
    {
        Environment.Meters.TransactionConflicts.Add(1);
        if (_conflictingKey.IsEmpty) return true;
        var waitingSince = Environment.Now;
        if (await services.Steps.ReadAsync(_conflictingKey, Environment.DefaultDeadline).ConfigureAwait(false) is null) return false;

        // More locks do not help against a transaction that has held the key for long.
        if (Environment.Now - waitingSince < IntentRecovery.PatienceMilliseconds) _locks.CountConflict();
        return true;
    }
}
