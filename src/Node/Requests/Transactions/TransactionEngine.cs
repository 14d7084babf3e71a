using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Runs a node's transactions. It has no threads or sockets. Any of the node's event loops may use it.</summary>
/// <remarks>
/// A transaction runs on its caller's loop (<see cref="LoopExecutors"/>), unless it uses a key which another is going to write. It then
/// joins that transaction's executor (<see cref="KeyScheduler"/>), on whichever loop that is, so a hot key gets batches instead of
/// conflicts. Safety does not depend on this: transactions on different loops conflict as those of different nodes do.
/// </remarks>
internal sealed class TransactionEngine
{
    /// <summary>An executor can end, and another can start on a third loop, while a transaction is moving to it.</summary>
    private const int MoveLimit = 3;

    private readonly CommitServices _services;
    private readonly LoopExecutors[] _byLoop;
    private int _tieBreaker;

    public TransactionEngine(TransactionEnvironment environment)
    {
        Environment = environment;
        _services = new CommitServices(environment);
        _byLoop = [.. Enumerable.Range(0, Loops.LoopCount).Select(loop => new LoopExecutors(this, _services.ForLoop(loop)))];
        _tieBreaker = environment.NewId().GetHashCode();
        Recovery = new IntentRecovery(environment, _services.Steps);
    }

    public TransactionEnvironment Environment { get; }

    public KeyScheduler Scheduler => Environment.Scheduler;

    /// <summary>Used only on the first loop.</summary>
    public IntentRecovery Recovery { get; }

    public StepSender Steps => _services.Steps;

    public PageCache Pages => _services.Pages;

    public LargeActivity LargeActivity => _services.Activity;

    public ContendedKeys Contended => _services.Contended;

    /// <summary>The transactions that wait or run.</summary>
    public int Count => _byLoop.Sum(loop => loop.Count);

    /// <summary>The number of transactions from which a loop gathers unrelated ones.</summary>
    public int BusyCount { get; set; } = 8;

    /// <summary>True once the ring has <see cref="NodeFeature.Transactions"/>.</summary>
    public bool IsEnabled => Environment.Cluster.Ring?.Document.Features.Contains(NodeFeature.Transactions) == true;

    private IEventLoops Loops => Environment.Loops;

    /// <summary>
    /// Runs a transaction, and completes on the calling loop. The caller checks access rights, and must await the task only once.
    /// </summary>
    /// <returns>
    /// Null if the last run of the body has committed, and <see cref="RequestTimeout"/> if it may have. After any other failure, nothing
    /// was changed.
    /// </returns>
    /// <param name="transaction">The transaction.</param>
    /// <param name="timeout">The time for its ordinary attempts. A large transaction continues for as long as it makes progress.</param>
    public async Task<RequestFailure?> RunAsync(Transaction transaction, TimeSpan timeout)
    {
        if (Validate(transaction) is { } invalid) return invalid;
        var loop = Loops.CallingLoop;
        var member = new SubmittedTransaction(transaction, NextStart(), Environment.Now + (long)timeout.TotalMilliseconds);
        var declared = new TransactionSize { UsedKeys = Math.Max(transaction.Reads.Count, transaction.Writes.Count) };
        var failure = declared.ExcessOver(Environment.Sizes.Ordinary)
            ?? await SubmitAsync(member, loop, movesLeft: transaction.LocksKeys ? 0 : MoveLimit).ConfigureAwait(false);
        return transaction.MustGrowAfter(failure) ? await _byLoop[loop].RunLargeAsync(member).ConfigureAwait(false) : failure;
    }

    private Task<RequestFailure?> SubmitAsync(SubmittedTransaction member, int loop, int movesLeft)
    {
        var writer = Scheduler.ExecutorFor(member.Transaction);
        if (writer is null || writer.Loop == loop) return _byLoop[loop].SubmitAsync(member, writer);
        return movesLeft > 0 ? MoveAsync(member, writer.Loop, movesLeft - 1) : _byLoop[loop].SubmitAsync(member, writer: null);
    }

    private Task<RequestFailure?> MoveAsync(SubmittedTransaction member, int loop, int movesLeft) =>
        Loops.CallAsync(loop, moved => new ValueTask<RequestFailure?>(SubmitAsync(moved, loop, movesLeft)), member).AsTask();

    /// <summary>The time in milliseconds, followed by bits that make ties between transactions and between nodes unlikely.</summary>
    private ulong NextStart()
    {
        var now = Environment.Cluster.Time.GetUtcNow().ToUnixTimeMilliseconds();
        return HybridTimestamp.Of(now, (ushort)Interlocked.Increment(ref _tieBreaker)).Value;
    }

    private RequestFailure? Validate(Transaction transaction)
    {
        if (Environment.Cluster.Ring is not { } ring) return new NotReady("it has no ring yet");
        foreach (var key in transaction.Reads)
        {
            if (TransactionView.Validate(key, ring) is { } failure) return failure;
        }

        return null;
    }
}
