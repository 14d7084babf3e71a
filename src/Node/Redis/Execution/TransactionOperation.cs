namespace AkkaKv.Node;

/// <summary>What <c>EXEC</c> or a script runs.</summary>
/// <param name="Session">The connection.</param>
/// <param name="Database">The database that is selected at the start.</param>
/// <param name="MayWrite">False if no command can change the key. Otherwise the user needs the right to write it.</param>
/// <param name="Body">Runs the commands. It may be called several times, and only the last call counts.</param>
internal sealed record TransactionPlan(RedisSession Session, int Database, bool MayWrite, Func<KeyTransaction, ValueTask<RespValue>> Body)
{
    /// <summary>The keys that must not have changed; null without <c>WATCH</c>.</summary>
    public WatchedKeys? Watched { get; init; }

    public bool HasScript { get; init; }

    public bool CanUseSeveralKeys => Session.Services.HasTransactions;
}

/// <summary>The key of a transaction, in its stored form.</summary>
internal sealed record TransactionKey(int Database, byte[] Stored);

/// <summary>A transaction or script in the queue of its key.</summary>
internal sealed class TransactionOperation(TransactionPlan plan, TransactionKey key, RespValue? writeError)
    : KeyOperation(plan.MayWrite && writeError is null ? KeyAccess.Update : KeyAccess.Read)
{
    /// <summary>A script that derives its key from the time can choose another key in each run.</summary>
    private const int KeyChoiceLimit = 8;

    /// <summary>The reply's share of <see cref="KeyQueues.UncommittedReplies"/>.</summary>
    private long _replyBytes;

    /// <summary>The run that produced the reply; null if the operation failed or the watched key has changed.</summary>
    private KeyTransaction? _run;

    public override ReadLevel ReadLevel => plan.Watched switch
    {
        null => base.ReadLevel,
        { WasFirstMissing: true } => ReadLevel.Tag,
        _ => ReadLevel.ETag,
    };

    public override bool UsesVersion => plan.Watched is not null;

    public override bool HoldsValue => true;

    private KeyQueues Queues => plan.Session.Services.Keys;

    /// <summary>Runs a transaction in the queue of the first key that it touches, and then its deferred commands.</summary>
    /// <param name="call">The transaction. It moves to the transaction engine if it touches a second key.</param>
    /// <param name="key">The key that it is expected to touch, or that it watches. If null, a first run finds the key.</param>
    public static async ValueTask<RespValue> RunAsync(DataCall call, TransactionKey? key)
    {
        var plan = call.ToPlan();
        var session = plan.Session;
        for (var choices = 0; choices < KeyChoiceLimit; choices++)
        {
            var access = plan.MayWrite ? KeyAccess.Update : KeyAccess.Read;
            if (key is not null && KeyAccessRules.Check(session, key.Database, key.Stored, access) is { } denied)
            {
                // The transaction may only read this key, and write others.
                if (CanMove()) return await MultiKeyTransaction.RunAsync(call, session.Services).ConfigureAwait(false);
                if (choices > 0 || plan.Watched is not null) return denied;
                key = null;
            }

            KeyTransaction? run;
            RespValue reply;
            if (key is null)
            {
                run = new KeyTransaction(plan);
                reply = await plan.Body(run).ConfigureAwait(false);
            }
            else
            {
                var operation = new TransactionOperation(plan, key, KeyAccessRules.CheckStrong(session, key.Database, key.Stored));
                reply = await session.RunInQueueAsync(key.Stored, operation).ConfigureAwait(false);
                run = operation._run;
            }

            if (run is null) return reply;
            if (run.NeedsSeveralKeys && CanMove())
            {
                session.HasUsedSeveralKeys = true;
                return await MultiKeyTransaction.RunAsync(call, session.Services).ConfigureAwait(false);
            }

            if (run.WantedKey is null) return run.Error ?? await run.RunDeferredAsync(reply).ConfigureAwait(false);
            key = run.WantedKey;
        }

        return CanMove() ? await MultiKeyTransaction.RunAsync(call, session.Services).ConfigureAwait(false) : RedisFailures.CrossSlot;

        bool CanMove() => call.OnlyKey is null && plan.CanUseSeveralKeys;
    }

    public override void Complete()
    {
        Queues.ReleaseReply(ref _replyBytes);
        base.Complete();
    }

    public override void DiscardResult()
    {
        _run = null;
        Queues.ReleaseReply(ref _replyBytes);
        base.DiscardResult();
    }

    protected override async ValueTask<(RespValue Reply, bool IsKept)> EvaluateAsync(KeyState state, KeyVersion version)
    {
        DiscardResult();
        if (plan.Watched is { } watched && watched.Tags[key.Stored] != version.Tag) return (RespValue.NullArray, false);
        var run = _run = new KeyTransaction(plan, key, state, writeError) { Pages = state.PageSource as PageFinder };
        var reply = await plan.Body(run).ConfigureAwait(false);
        if (!run.IsAborted && !Queues.TryHoldReply(reply, ref _replyBytes)) run.Abort(RedisFailures.TooManyReplies);
        return run.IsAborted ? default : (reply, true);
    }
}
