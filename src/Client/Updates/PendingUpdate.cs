namespace AkkaKv.Protocol;

/// <summary>One call of <c>UpdateAsync</c>. The queue's lock guards the settable properties.</summary>
/// <param name="options">The caller's options.</param>
/// <param name="canMerge">True if the update has a merge function.</param>
/// <param name="apply">
/// Runs the caller's function on the previous update's write or, if that is null, on the reply to the read. Returns null to abort.
/// </param>
internal sealed class PendingUpdate(AkkaKvWriteOptions options, bool canMerge, Func<ClientReply, WriteRequest?, WriteRequest?> apply)
{
    private readonly ExecutionContext? _callerContext = ExecutionContext.Capture();

    public AkkaKvWriteOptions Options => options;

    /// <summary>True if the update creates a sibling rather than fail for lack of a quorum.</summary>
    public bool AllowsSiblings => canMerge && !options.IsStrict;

    /// <summary>True once the update is stored; false if it was removed from the queue without being stored.</summary>
    public TaskCompletionSource<bool> Outcome { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>True while the update is part of a running attempt, and so cannot be withdrawn.</summary>
    public bool IsInFlight { get; set; }

    /// <summary>True after a timeout or cancellation: the update gets no further attempt.</summary>
    public bool IsWithdrawn { get; set; }

    /// <summary>The conflict with another writer that ended the latest attempt, if any.</summary>
    public PreconditionFailed? Conflict { get; set; }

    /// <summary>True if one read and one write can serve both updates.</summary>
    public bool CanBatchWith(PendingUpdate other) =>
        (options.Consistency, options.IsStrict, options.Timeout, AllowsSiblings)
        == (other.Options.Consistency, other.Options.IsStrict, other.Options.Timeout, other.AllowsSiblings);

    /// <summary>Computes the put or delete, with the caller's culture and async-local state.</summary>
    public WriteRequest? Apply(ClientReply read, WriteRequest? previous)
    {
        if (_callerContext is null) return apply(read, previous);
        WriteRequest? write = null;
        ExecutionContext.Run(_callerContext, _ => write = apply(read, previous), null);
        return write;
    }
}
