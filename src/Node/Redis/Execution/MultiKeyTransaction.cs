using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Commits one call on several keys, or a batch of a connection's calls, in the <see cref="TransactionEngine"/>.</summary>
/// <remarks>It bypasses the key queues, so no other call of its connection may be running.</remarks>
internal sealed class MultiKeyTransaction(RedisServices services) : ICallBatch
{
    /// <summary>A batch leaves out its remaining calls once its replies have this size.</summary>
    private const int BatchReplyBytes = 1024 * 1024;

    /// <summary>A batch leaves out its remaining calls once a run has taken this long.</summary>
    private static readonly TimeSpan BatchTimeLimit = TimeSpan.FromMilliseconds(100);

    private readonly List<TransactionPlan> _plans = [];
    private readonly List<KeyUse> _uses = [];

    /// <summary>The results of the last run. A call has no run of its own if a watched key has changed.</summary>
    private readonly List<(KeyTransaction? Run, RespValue Reply)> _results = [];

    /// <summary>The last run's keys that an uncertain write could still change. If there are any, the run wrote nothing.</summary>
    private List<byte[]> _unsettled = [];

    /// <summary>The replies' share of <see cref="KeyQueues.UncommittedReplies"/>.</summary>
    private long _replyBytes;

    /// <summary>True if the last run used a key that is not strong.</summary>
    private bool _hasOrdinaryKey;

    public int Count => _plans.Count;

    /// <summary>The number of keys that the calls name, including repetitions.</summary>
    public int KeyCount => _uses.Count;

    public int AnsweredCount => _results.Count;

    /// <summary>Runs a call that must be atomic.</summary>
    public static ValueTask<RespValue> RunAsync(DataCall call, RedisServices services)
    {
        var transaction = new MultiKeyTransaction(services);
        // The run decides, because a call may name keys that it does not use.
        if (!transaction.TryAdd(call)) transaction._plans.Add(call.ToPlan());
        return transaction.RunAsync(fallback: null);
    }

    /// <summary>Adds a call, unless it names an ordinary key, or more keys than fit.</summary>
    public bool TryAdd(DataCall call)
    {
        var (before, rules) = (_uses.Count, services.Cluster.Ring?.Conflicts);
        // The first call gets the whole limit, however often it repeats a key.
        foreach (var use in before == 0 ? call.Keys.DistinctBy(use => use.Key, KeyComparer.Instance) : call.Keys)
        {
            if (_uses.Count == Transaction.MaximumKeys || rules?.AllowsTransactions(use.Key.Span) == false)
            {
                _uses.RemoveRange(before, _uses.Count - before);
                return false;
            }

            // The call reports a key that is too long.
            if (use.Key.Length <= KeyLimits.MaximumBytes) _uses.Add(use);
        }

        _plans.Add(call.ToPlan());
        return true;
    }

    /// <summary>Commits the only call, and returns its reply.</summary>
    /// <param name="fallback">Runs instead if the call exceeds a limit or uses an ordinary key; null to return an error.</param>
    public async ValueTask<RespValue> RunAsync(Func<ValueTask<RespValue>>? fallback)
    {
        Invariant.Assert(Count == 1);
        var fits = await CommitAsync().ConfigureAwait(false);
        return fits || fallback is null ? await ReplyAsync(0).ConfigureAwait(false) : await fallback().ConfigureAwait(false);
    }

    public async ValueTask<bool> CommitAsync()
    {
        if (await services.CallEngineAsync(CommitAsync).ConfigureAwait(false) is not { } failure) return true;
        Fail(plan => RedisFailures.ToError(failure, plan.MayWrite));
        return failure is RequestTimeout || !(failure is TooManyEntries or RequestTooLarge || _hasOrdinaryKey);
    }

    public ValueTask<RespValue> ReplyAsync(int index) =>
        _results[index] is ({ IsAborted: false } run, var reply) ? run.RunDeferredAsync(reply) : new(_results[index].Reply);

    private async ValueTask<RequestFailure?> CommitAsync(TransactionEngine engine)
    {
        var transaction = CommandKeys.Declare(RunBodyAsync, _uses) with { IsBrief = !_plans.Exists(plan => plan.HasScript) };
        // A snapshot is not validated, so it must not precede the settling of one of its keys.
        _unsettled = UncertainAmong(transaction.Reads);
        while (await TrySettleAsync().ConfigureAwait(false))
        {
            var failure = await engine.RunAsync(transaction, services.Cluster.RequestTimeout).ConfigureAwait(false);
            services.Keys.ReleaseReply(ref _replyBytes);
            if (failure is not null || _unsettled.Count == 0) return failure;
        }

        return null;
    }

    /// <summary>Returns false if a key could not be settled. Every call then has that error as its reply.</summary>
    private async ValueTask<bool> TrySettleAsync()
    {
        foreach (var key in _unsettled)
        {
            // A queue settles its key's uncertain write before any operation.
            var settled = await services.Keys.RunAsync(key, new VersionOperation(ReadLevel.Value)).ConfigureAwait(false);
            if (!settled.IsError) continue;
            Fail(_ => settled);
            return false;
        }

        return true;
    }

    private List<byte[]> UncertainAmong(IEnumerable<ReadOnlyMemory<byte>> keys) =>
        [.. keys.Where(services.Keys.Uncertain.Contains).Select(key => key.ToArray())];

    private async ValueTask RunBodyAsync(TransactionView view)
    {
        services.Keys.ReleaseReply(ref _replyBytes);
        _results.Clear();
        var keys = new ViewKeys(view, services.Keys);
        var (pacer, time) = (new LoopPacer(services.Cluster), services.Cluster.Time);
        var startedAt = time.GetTimestamp();
        foreach (var plan in _plans)
        {
            _results.Add(await RunCallAsync(plan, view, keys).ConfigureAwait(false));
            if (view.Failure is not null || _results[^1].Reply.IsClusterFailure) break;
            await pacer.YieldIfDueAsync().ConfigureAwait(false);
            if (_replyBytes >= BatchReplyBytes || time.GetElapsedTime(startedAt) >= BatchTimeLimit) break;
        }

        _hasOrdinaryKey = view.Failure is BadRequest or NotReady;
        _unsettled = UncertainAmong(view.Keys);
        if (_unsettled.Count > 0) view.DiscardWrites();
    }

    private async ValueTask<(KeyTransaction?, RespValue)> RunCallAsync(TransactionPlan plan, TransactionView view, ViewKeys keys)
    {
        // Counting reads all of the keys, so that they are loaded together.
        var changed = plan.Watched?.Tags.Count(watched => view.Read(watched.Key).Tag != watched.Value);
        if (changed > 0) return (null, RespValue.NullArray);

        var run = new KeyTransaction(plan) { View = keys, Pages = keys.Pages };
        var reply = await plan.Body(run).ConfigureAwait(false);
        if (keys.Pages.SubmitRequests()) run.Abort(CollectionCommand.MissingPage);
        if (!run.IsAborted && !services.Keys.TryHoldReply(reply, ref _replyBytes)) run.Abort(RedisFailures.TooManyReplies);
        keys.EndCall(isKept: !run.IsAborted);
        return (run, run.Error ?? reply);
    }

    private void Fail(Func<TransactionPlan, RespValue> errorOf)
    {
        _results.Clear();
        foreach (var plan in _plans) _results.Add((null, errorOf(plan)));
    }
}
