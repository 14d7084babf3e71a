using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A function that runs atomically on strong keys.</summary>
/// <param name="Body">
/// May run several times, and on values that are inconsistent or only guessed, so it must have no effect outside the view. Only its last
/// run counts, and only if the transaction succeeds. It is called on any event loop. It may move to another thread, but must complete on
/// the one that called it.
/// </param>
internal sealed record Transaction(Func<TransactionView, ValueTask> Body)
{
    public const int MaximumKeys = 1024;
    public const int MaximumWriteBytes = 8 * 1024 * 1024;
    public const int MaximumReadBytes = 16 * 1024 * 1024;

    /// <summary>The limit on the pages and anchors that it writes, which do not count as keys.</summary>
    public const int MaximumPages = 4096;

    /// <summary>The limit on the pages that it loads, which do not count as reads.</summary>
    public const int MaximumLoadedPageBytes = 32 * 1024 * 1024;

    /// <summary>Keys that are read before the first run. The body may use others, at the cost of another run.</summary>
    public IReadOnlyCollection<ReadOnlyMemory<byte>> Reads { get; init; } = [];

    /// <summary>Keys that the body may write. The node's other transactions on them queue behind this one instead of conflicting.</summary>
    public IReadOnlyCollection<ReadOnlyMemory<byte>> Writes { get; init; } = [];

    /// <summary>
    /// True to lock the keys before the body reads them, even if there has been no conflict. The body then runs on the caller's loop.
    /// </summary>
    public bool LocksKeys { get; init; }

    /// <summary>True if the body takes little time, so that it may share a batch with unrelated transactions.</summary>
    public bool IsBrief { get; init; }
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
}
