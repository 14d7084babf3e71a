using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A function that runs atomically on strong keys.</summary>
/// <param name="Body">
/// May run several times, and on values that are inconsistent or only guessed, so it must have no effect outside the view. Only its last
/// run counts, and only if the transaction succeeds. It is called on any event loop. It may move to another thread, but must complete on
/// the one that called it. A large transaction calls it on a <see cref="BodyThread"/> instead, where it must complete synchronously.
/// </param>
internal sealed record Transaction(Func<TransactionView, ValueTask> Body)
{
    /// <summary>The limit on the keys of a batch. A transaction with more is a large one (<see cref="LargeExecutor"/>).</summary>
    public const int OrdinaryKeys = 1_024;

    /// <summary>Keys that are read before the first run. The body may use others, at the cost of another run.</summary>
    public IReadOnlyCollection<ReadOnlyMemory<byte>> Reads { get; init; } = [];

    /// <summary>Keys that the body may write. The node's other transactions on them queue behind this one instead of conflicting.</summary>
    public IReadOnlyCollection<ReadOnlyMemory<byte>> Writes { get; init; } = [];

    /// <summary>
    /// True to lock the keys before the body reads them, even if there has been no conflict. The body then runs on the caller's loop.
    /// </summary>
    public bool LocksKeys { get; init; }

    /// <summary>False to fail instead of becoming a large transaction.</summary>
    public bool MayGrow { get => field && !LocksKeys; init; } = true;

    /// <summary>True if the body takes little time, so that it may share a batch with unrelated transactions.</summary>
    public bool IsBrief { get; init; }

    /// <summary>True if the result of an ordinary attempt only means that the transaction must be repeated as a large one.</summary>
    public bool MustGrowAfter(RequestFailure? failure) => MayGrow && TransactionSize.IsExceededBy(failure);
}

/// <summary>A transaction that waits or runs.</summary>
/// <param name="transaction">The transaction.</param>
/// <param name="startedAt">The stamp that orders it among conflicting transactions.</param>
/// <param name="deadline">Monotonic milliseconds.</param>
internal sealed class SubmittedTransaction(Transaction transaction, ulong startedAt, long deadline) : TaskCompletionSource<RequestFailure?>
{
    public Transaction Transaction => transaction;

    public ulong StartedAt => startedAt;

    public long Deadline => deadline;

    /// <summary>The keys that the transaction had read when it outgrew an ordinary attempt.</summary>
    public IReadOnlyCollection<ReadOnlyMemory<byte>> DiscoveredKeys { get; set; } = [];
}
