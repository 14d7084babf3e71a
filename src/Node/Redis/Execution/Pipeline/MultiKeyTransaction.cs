using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Commits one call on several keys, or a batch of a connection's calls, in the <see cref="TransactionEngine"/>.</summary>
/// <remarks>It bypasses the key queues, so it first has them settle the uncertain writes of its keys.</remarks>
internal sealed class MultiKeyTransaction(RedisSession session, int expectedCalls = 1) : LocalBatch(session, expectedCalls)
{
    private readonly List<KeyUse> _uses = [];

    /// <summary>The last run's keys that an uncertain write could still change. If there are any, the run wrote nothing.</summary>
    private List<byte[]> _unsettled = [];

    /// <summary>True if the last run used a key that is not strong.</summary>
    private bool _hasOrdinaryKey;

    /// <summary>The listings that the first call has lacked in the last run. If there are any, the run wrote nothing.</summary>
    private IReadOnlyList<ListingStep>? _wantedListings;

    /// <summary>Monotonic milliseconds. The wait for the <see cref="LargeValueBudget"/> extends it.</summary>
    private long _deadline;

    /// <summary>The number of keys that the calls name, including repetitions.</summary>
    public int KeyCount => _uses.Count;

    /// <summary>Runs a call atomically.</summary>
    /// <param name="call">The call.</param>
    /// <param name="fallback">Runs instead if the call uses a key that is not strong; null to return an error.</param>
    public static ValueTask<RespValue> RunAsync(DataCall call, Func<ValueTask<RespValue>>? fallback = null)
    {
        var transaction = new MultiKeyTransaction(call.Session);
        // The run decides, because a call may name keys that it does not use.
        if (!transaction.TryAdd(call)) transaction.Calls.Add(call);
        return transaction.RunAloneAsync(fallback);
    }

    /// <summary>Adds a call, unless it names an ordinary key, or more keys than fit.</summary>
    public bool TryAdd(DataCall call)
    {
        var before = _uses.Count;
        var rules = Services.Cluster.Ring?.Conflicts;

        // The first call gets the whole limit, however often it repeats a key.
        var limit = Count == 0 ? Services.Transactions.Environment.Sizes.Largest.StoredKeys : Transaction.OrdinaryKeys;
        foreach (var use in before == 0 ? call.Keys.DistinctBy(use => use.Key, KeyComparer.Instance) : call.Keys)
        {
            if (_uses.Count >= limit || rules?.AllowsTransactions(use.Key.Span) == false)
            {
                _uses.RemoveRange(before, _uses.Count - before);
                return false;
            }

            // The call reports a key that is too long.
            if (use.Key.Length <= KeyLimits.MaximumBytes) _uses.Add(use);
        }

        Calls.Add(call);
        return true;
    }

    /// <summary>Commits the only call, and returns its reply.</summary>
    /// <param name="fallback">Runs instead if the call uses a key that is not strong; null to return an error.</param>
    public async ValueTask<RespValue> RunAloneAsync(Func<ValueTask<RespValue>>? fallback)
    {
        Invariant.Assert(Count == 1);
        var fits = await CommitAsync().ConfigureAwait(false);
        if (fits || fallback is null || !_hasOrdinaryKey) return await ReplyAsync(0).ConfigureAwait(false);
        return await fallback().ConfigureAwait(false);
    }

    public override async ValueTask<bool> CommitAsync()
    {
        if (await TransactAsync(Services.Transactions).ConfigureAwait(false) is not { } failure) return true;
        FailAll(call => RedisFailures.ToError(failure, call.MayWrite));
        // An outage may concern only one of the calls.
        if (failure.IsOutage) return Count == 1;
        return failure is RequestTimeout || !(TransactionSize.IsExceededBy(failure) || _hasOrdinaryKey);
    }

    /// <summary>A call that lists keys must come first, because its listings are read outside the transaction.</summary>
    protected override bool Record(CallResult result, KeyView view)
    {
        if (result.Outcome != CallOutcome.NeedsListings) return base.Record(result, view);
        if (AnsweredCount == 0) _wantedListings = result.WantedListings;
        return false;
    }

    private async ValueTask<RequestFailure?> TransactAsync(TransactionEngine engine)
    {
        var startedAt = Services.Cluster.Now;
        _deadline = Services.Cluster.DefaultDeadline;
        var largeBytes = Calls.Sum(LargeValueBytesOf);
        var isBrief = largeBytes == 0 && !Calls.Exists(call => call.HasScript);
        var transaction = CommandKeys.Declare(RunBodyAsync, _uses) with { IsBrief = isBrief };

        // A snapshot is not validated, so it must not precede the settling of one of its keys.
        _unsettled = UncertainAmong(transaction.Reads);
        while (await TrySettleAsync().ConfigureAwait(false) && await TryListAsync().ConfigureAwait(false))
        {
            var failure = await RunWithShareAsync(engine, transaction, largeBytes).ConfigureAwait(false);
            ReleaseReplies();
            if (failure is TransactionAborted && await Services.Keys.ExtendsWaitAsync(failure, startedAt).ConfigureAwait(false))
                _deadline = Services.Cluster.DefaultDeadline;
            else if (failure is not null || (_unsettled.Count == 0 && _wantedListings is null))
                return failure;
        }

        return null;
    }

    /// <summary>The share is not held while keys are settled, because their queues may be waiting for one.</summary>
    private async ValueTask<RequestFailure?> RunWithShareAsync(TransactionEngine engine, Transaction transaction, long largeBytes)
    {
        var cluster = Services.Cluster;
        var budget = Services.Keys.LargeValues;
        var waitingSince = cluster.Now;
        // A large transaction sends its values in slices, and would hold its share for long.
        var isLarge = largeBytes > engine.Environment.Sizes.Ordinary.ValueBytes || KeyCount > Transaction.OrdinaryKeys;
        var shareBytes = await budget.WaitForTransactionShareAsync(isLarge ? 0 : largeBytes).ConfigureAwait(false);
        _deadline += cluster.Now - waitingSince;
        try
        {
            return await engine.RunAsync(transaction, cluster.TimeoutUntil(cluster.FinishBy(_deadline))).ConfigureAwait(false);
        }
        finally
        {
            budget.Release(ref shareBytes);
        }
    }

    /// <summary>Estimates the large values that a call writes from its arguments, other than the text of a script.</summary>
    private static long LargeValueBytesOf(DataCall call)
    {
        if (!call.MayWrite) return 0;

        var bytes = 0L;
        foreach (var (command, arguments) in call.Commands)
        {
            for (var index = command is ScriptCommand ? 2 : 1; index < arguments.Count; index++)
            {
                if (arguments[index].Length >= TimeSlice.LargeValueBytes) bytes += arguments[index].Length;
            }
        }

        return bytes;
    }

    /// <summary>Returns false if a key could not be settled. Every call then has that error as its reply.</summary>
    private async ValueTask<bool> TrySettleAsync()
    {
        foreach (var key in _unsettled)
        {
            var settled = await Services.Keys.SettleAsync(key).ConfigureAwait(false);
            if (!settled.IsError) continue;
            FailAll(_ => settled);
            return false;
        }

        return true;
    }

    /// <summary>Returns false if the keys could not be listed. The first call then has that error as its reply.</summary>
    private async ValueTask<bool> TryListAsync()
    {
        if (_wantedListings is not { } wanted) return true;
        _wantedListings = null;
        var error = await ((CompoundCall)Calls[0]).Listings.ReadAsync(wanted).ConfigureAwait(false);
        _deadline = Services.Cluster.DefaultDeadline;
        if (error is not null) FailFirst(error.Value);
        return error is null;
    }

    private List<byte[]> UncertainAmong(IEnumerable<ReadOnlyMemory<byte>> keys) => Services.Keys.Scheduler.UncertainBytes == 0
        ? []
        : [.. keys.Where(Services.Keys.Scheduler.IsUncertain).Select(key => key.ToArray())];

    private async ValueTask RunBodyAsync(TransactionView view)
    {
        _wantedListings = null;
        await RunAsync(new TransactionKeyView(Services.Keys, view)).ConfigureAwait(false);
        _hasOrdinaryKey = view.HasOrdinaryKey;
        _unsettled = UncertainAmong(view.Keys);
        if (_unsettled.Count > 0) view.DiscardWrites();
    }
}
