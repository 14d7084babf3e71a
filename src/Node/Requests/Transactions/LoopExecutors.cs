using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Admits and runs the transactions of one event loop. Used only on that loop.</summary>
/// <remarks>
/// Transactions on different keys commit in parallel, each with its own <see cref="TransactionExecutor"/>. A busy loop gathers unrelated
/// writes into batches, which share a decision.
/// </remarks>
/// <param name="engine">The node's transactions.</param>
/// <param name="services">The loop's services.</param>
internal sealed class LoopExecutors(TransactionEngine engine, CommitServices services)
{
    /// <summary>Further transactions join the shortest queue.</summary>
    private const int ExecutorLimit = 256;

    /// <summary>A gathered batch starts once at most one other is running, or after this time for each that is.</summary>
    /// <remarks>An overloaded node thus runs larger batches instead of more of them.</remarks>
    private const int GatherMilliseconds = 5;

    private const int LongestGatherMilliseconds = 250;
    private const int TickMilliseconds = 100;

    private readonly List<TransactionExecutor> _executors = [];
    private readonly TransactionAdmission _admission = new();

    /// <summary>The executor that is gathering unrelated transactions, and has not started.</summary>
    private TransactionExecutor? _gathering;
    private bool _isTicking;

    /// <summary>The transactions that wait or run.</summary>
    public int Count { get; private set; }

    private TransactionEnvironment Environment => services.Environment;

    /// <param name="member">The transaction.</param>
    /// <param name="writer">The executor of this loop that is going to write one of its keys; null if there is none.</param>
    public Task<RequestFailure?> SubmitAsync(SubmittedTransaction member, TransactionExecutor? writer)
    {
        Invariant.Assert(writer is null || writer.Loop == services.Loop);
        if (!_admission.Allows(Count)) return Task.FromResult<RequestFailure?>(Overloaded.Of(OverloadReason.Transactions));
        var running = writer ?? FindExecutorToShare(member.Transaction);
        var executor = running ?? new TransactionExecutor(services);
        executor.Enqueue(member);
        Count++;
        Environment.Scheduler.AddTransaction(member, executor);
        if (running is null) Environment.Detach(ExecuteAsync(executor));
        if (!_isTicking) Environment.Detach(TickAsync());
        return member.Task;
    }

    /// <summary>Runs a transaction that is too large for a batch.</summary>
    public async Task<RequestFailure?> RunLargeAsync(SubmittedTransaction member)
    {
        Count++;
        if (!_isTicking) Environment.Detach(TickAsync());
        var failure = await new LargeExecutor(services, member).RunAsync().ConfigureAwait(false);
        Count--;
        RecordOutcome(failure);
        return failure;
    }

    /// <summary>Returns null if the transaction should have an executor of its own.</summary>
    private TransactionExecutor? FindExecutorToShare(Transaction transaction)
    {
        if (_executors.Count >= ExecutorLimit) return _executors.MinBy(executor => executor.QueueLength);
        return transaction is { IsBrief: true, Writes.Count: > 0 } && Count >= engine.BusyCount ? Gather() : null;
    }

    private async Task ExecuteAsync(TransactionExecutor executor)
    {
        _executors.Add(executor);
        await executor.RunAsync(OnFinished).ConfigureAwait(false);
        _executors.Remove(executor);
        if (_executors.Count <= 1) StartGathered();
    }

    private TransactionExecutor Gather()
    {
        if (_gathering is { } gathering) return gathering;
        var executor = new TransactionExecutor(services) { IsShared = true };
        _gathering = executor;
        Environment.Detach(StartLaterAsync(executor));
        return executor;
    }

    private async Task StartLaterAsync(TransactionExecutor executor)
    {
        var delay = _executors.Count <= 1 ? 0 : Math.Min(_executors.Count * GatherMilliseconds, LongestGatherMilliseconds);
        await Environment.Cluster.DelayAsync(delay).ConfigureAwait(false);
        if (_gathering == executor) StartGathered();
    }

    private void StartGathered()
    {
        if (_gathering is not { } executor) return;
        _gathering = null;
        Environment.Detach(ExecuteAsync(executor));
    }

    private void OnFinished(SubmittedTransaction member)
    {
        Count--;
        if (!member.Transaction.MustGrowAfter(member.Task.Result)) RecordOutcome(member.Task.Result);
        Environment.Scheduler.RemoveTransaction(member);
    }

    private void RecordOutcome(RequestFailure? failure)
    {
        if (failure is null) _admission.RecordCompletion();
        var outcome = failure switch { null => "completed", RequestTimeout => "unknown", _ => "aborted" };
        Environment.Meters.Transactions.Add(1, new KeyValuePair<string, object?>("outcome", outcome));
    }

    private async Task TickAsync()
    {
        _isTicking = true;
        while (Count > 0 || !services.Decisions.IsEmpty)
        {
            await Environment.Cluster.DelayAsync(TickMilliseconds).ConfigureAwait(false);
            services.Decisions.Tick();
            _admission.Tick();
            foreach (var executor in _executors.ToList()) executor.ExpireQueued();
        }

        _isTicking = false;
    }
}
