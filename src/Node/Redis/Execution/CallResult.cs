namespace AkkaKv.Node;

/// <summary>A command, script or <c>EXEC</c> that a <see cref="CallBatch"/> can run.</summary>
internal interface ICall
{
    /// <summary>True if the call's reply needs no share of memory, because the limit on the values in its key's queue covers it.</summary>
    bool IsCoveredByValue => false;

    /// <summary>Runs the call. It may run again, so it must have no effect outside the view. It completes on the calling loop.</summary>
    ValueTask<CallResult> ApplyAsync(KeyView view);
}

/// <summary>How one run of a call has ended. Only the changes of a run that is <see cref="Done"/> are kept.</summary>
internal enum CallOutcome
{
    /// <summary>The reply says why the call has changed nothing.</summary>
    Aborted,
    Done,

    /// <summary>The call needs pages of a collection that the view has not loaded, or cannot write.</summary>
    NeedsPages,

    /// <summary>The first key that the call used is not the view's.</summary>
    NeedsOtherKey,

    /// <summary>The call has used a second key in a view of one.</summary>
    NeedsSeveralKeys,

    /// <summary>A script has called <c>SCAN</c> or <c>KEYS</c>, and that listing has not been read.</summary>
    NeedsListings,

    /// <summary>The call has thrown an exception, which is a bug.</summary>
    Faulted,
}

/// <summary>The result of one run of a call.</summary>
/// <param name="Outcome">How the run has ended.</param>
/// <param name="Reply">What the client gets if the call does not run again.</param>
internal readonly record struct CallResult(CallOutcome Outcome, RespValue Reply)
{
    public static CallResult NeedsPages => new(CallOutcome.NeedsPages, CollectionCommand.MissingPage);

    public static CallResult NeedsSeveralKeys => new(CallOutcome.NeedsSeveralKeys, RedisFailures.CrossSlot);

    /// <summary>The commands that must run after the commit; null for none.</summary>
    public IReadOnlyList<DeferredCommand>? Deferred { get; init; }

    /// <summary>The key of <see cref="CallOutcome.NeedsOtherKey"/>.</summary>
    public TransactionKey? WantedKey { get; private init; }

    /// <summary>The listings of <see cref="CallOutcome.NeedsListings"/>.</summary>
    public IReadOnlyList<ListingStep>? WantedListings { get; private init; }

    /// <summary>The exception of <see cref="CallOutcome.Faulted"/>.</summary>
    public Exception? Fault { get; private init; }

    public bool IsDone => Outcome == CallOutcome.Done;

    /// <summary>True if the later calls of the same connection must not run, because they may depend on this one.</summary>
    public bool EndsPipeline => Outcome == CallOutcome.Faulted || Reply.IsClusterFailure;

    public static CallResult Done(RespValue reply) => new(CallOutcome.Done, reply);

    public static CallResult Aborted(RespValue reply) => new(CallOutcome.Aborted, reply);

    public static CallResult NeedsOtherKey(TransactionKey key) =>
        new(CallOutcome.NeedsOtherKey, RedisFailures.CrossSlot) { WantedKey = key };

    public static CallResult NeedsListings(IReadOnlyList<ListingStep> steps) =>
        new(CallOutcome.NeedsListings, RedisFailures.CrossSlot) { WantedListings = steps };

    public static CallResult Faulted(Exception fault) => new(CallOutcome.Faulted, default) { Fault = fault };

    /// <summary>Runs the deferred commands, and returns the client's reply. Call it once, after the commit.</summary>
    public ValueTask<RespValue> ReplyAsync(RedisSession session)
    {
        if (Fault is not null) return ValueTask.FromException<RespValue>(Fault);
        return Deferred is null ? new(Reply) : DeferredCommand.RunAsync(Deferred, session, Reply);
    }
}

/// <summary>A key in its stored form, and the database in which a call has named it.</summary>
internal sealed record TransactionKey(int Database, byte[] Stored);
