using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Runs a node's transactions. It has no threads or sockets, and must be used on one event loop.</summary>
/// <remarks>
/// Transactions on different keys commit in parallel, each with its own <see cref="TransactionExecutor"/>. One that uses a key which
/// another is going to write joins that executor's queue (<see cref="KeyScheduler"/>), so a hot key gets batches instead of conflicts.
/// A busy node also gathers unrelated writes into batches, which share a decision. Safety depends on neither.
/// </remarks>
internal sealed class TransactionEngine
{
    /// <summary>Further transactions join the shortest queue.</summary>
    private const int ExecutorLimit = 256;

    /// <summary>A gathered batch starts once at most one other is running, or after this time for each that is.</summary>
    /// <remarks>An overloaded node thus runs larger batches instead of more of them.</remarks>
    private const int GatherMilliseconds = 5;

    private const int LongestGatherMilliseconds = 250;

    private const int TickMilliseconds = 100;

    private readonly List<TransactionExecutor> _executors = [];
    private readonly CommitServices _services;
    private readonly TransactionAdmission _admission = new();

    /// <summary>The executor that is gathering unrelated transactions, and has not started.</summary>
    private TransactionExecutor? _gathering;
    private ushort _tieBreaker;
    private bool _isTicking;

    public TransactionEngine(TransactionEnvironment environment)
    {
        Environment = environment;
        _services = new CommitServices(environment, new StepSender(environment));
        _tieBreaker = (ushort)environment.NewId().GetHashCode();
        Recovery = new IntentRecovery(environment, _services.Steps);
    }

    public static BadRequest Unsupported { get; } = new(
        "Not every node is known to support transactions. Nothing was changed. Upgrade all nodes, with akkakv.transactions on.");

    public TransactionEnvironment Environment { get; }

    public KeyScheduler Scheduler => Environment.Scheduler;

    public IntentRecovery Recovery { get; }

    public StepSender Steps => _services.Steps;

    public PageCache Pages => _services.Pages;

    public ContendedKeys Contended => _services.Contended;

    /// <summary>The transactions that wait or run.</summary>
    public int Count { get; private set; }

    /// <summary>The <see cref="Count"/> from which the node gathers unrelated transactions.</summary>
    public int BusyCount { get; set; } = 8;

    /// <summary>False during a rolling upgrade from a release without transactions. Any thread may read it.</summary>
    public bool IsSupported => IsEnabled || Environment.Cluster.AllNodesSupport(NodeFeature.Transactions);

    /// <summary>True once the ring excludes the releases without transactions.</summary>
    public bool IsEnabled => Environment.Cluster.Ring?.Document.Features.Contains(NodeFeature.Transactions) == true;

    /// <summary>Runs a transaction. The caller checks access rights, and must await the task only once.</summary>
    /// <returns>
    /// Null if the last run of the body has committed, and <see cref="RequestTimeout"/> if it may have. After any other failure, nothing
    /// was changed.
    /// </returns>
    public Task<RequestFailure?> RunAsync(Transaction transaction, TimeSpan timeout)
    {
        if (Validate(transaction) is { } failure) return Task.FromResult<RequestFailure?>(failure);
        var member = new SubmittedTransaction(transaction, NextStart(), Environment.Now + (long)timeout.TotalMilliseconds);
        var running = FindExecutor(transaction);
        if (transaction is { IsBrief: true, Writes.Count: > 0 } && Count >= BusyCount) running ??= Gather();
        var executor = running ?? new TransactionExecutor(_services);
        executor.Enqueue(member);
        Count++;
        Scheduler.AddTransaction(member, executor);
        if (running is null) Environment.Detach(ExecuteAsync(executor));
        if (!_isTicking) Environment.Detach(TickAsync());
        return member.Task;
    }

    /// <summary>The time in milliseconds, followed by bits that make ties between transactions and between nodes unlikely.</summary>
    private ulong NextStart() => HybridTimestamp.Of(Environment.Cluster.Time.GetUtcNow().ToUnixTimeMilliseconds(), ++_tieBreaker).Value;

    private RequestFailure? Validate(Transaction transaction)
    {
        if (Environment.Cluster.Ring is not { } ring) return new NotReady("it has no ring yet");
        if (!IsSupported) return Unsupported;
        if (transaction.Reads.Count > Transaction.MaximumKeys) return new TooManyEntries(transaction.Reads.Count, Transaction.MaximumKeys);
        foreach (var key in transaction.Reads)
        {
            if (TransactionView.Validate(key, ring) is { } failure) return failure;
        }

        return _admission.Allows(Count) ? null : new Overloaded(TimeSpan.FromMilliseconds(100));
    }

    private TransactionExecutor? FindExecutor(Transaction transaction)
    {
        if (Scheduler.ExecutorFor(transaction) is { } writer) return writer;
        return _executors.Count < ExecutorLimit ? null : _executors.MinBy(executor => executor.QueueLength);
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
        if (_gathering is null) Environment.Detach(StartLaterAsync(_gathering = new TransactionExecutor(_services) { IsShared = true }));
        return _gathering;

        async Task StartLaterAsync(TransactionExecutor executor)
        {
            var delay = _executors.Count <= 1 ? 0 : Math.Min(_executors.Count * GatherMilliseconds, LongestGatherMilliseconds);
            await Environment.Cluster.DelayAsync(delay).ConfigureAwait(false);
            if (_gathering == executor) StartGathered();
        }
    }

    private void StartGathered()
    {
        (var executor, _gathering) = (_gathering, null);
        if (executor is not null) Environment.Detach(ExecuteAsync(executor));
    }

    private void OnFinished(SubmittedTransaction member)
    {
        Count--;
        if (member.Task.Result is null) _admission.RecordCompletion();
        var outcome = member.Task.Result switch { null => "completed", RequestTimeout => "unknown", _ => "aborted" };
        Environment.Meters.Transactions.Add(1, new KeyValuePair<string, object?>("outcome", outcome));
        Scheduler.RemoveTransaction(member);
    }

    private async Task TickAsync()
    {
        for (_isTicking = true; Count > 0 || !_services.Decisions.IsEmpty;)
        {
            await Environment.Cluster.DelayAsync(TickMilliseconds).ConfigureAwait(false);
            _services.Decisions.Tick();
            _admission.Tick();
            foreach (var executor in _executors.ToList()) executor.ExpireQueued();
        }

        _isTicking = false;
    }
}
