namespace AkkaKv.Node;

/// <summary>Runs a command on each of its keys, as separate operations.</summary>
/// <param name="Scope">Where the keys are.</param>
/// <param name="Arguments">The command.</param>
/// <param name="First">The index of the first key.</param>
/// <param name="Count">The number of keys.</param>
/// <param name="Step">The distance between two keys.</param>
internal readonly record struct KeyByKey(IKeyScope Scope, CommandArguments Arguments, int First, int Count, int Step = 1)
{
    /// <summary>The maximum number of one command's keys that are in progress.</summary>
    public const int Concurrency = 256;

    /// <summary>Checks all keys before it runs any. Returns an array of their replies, or the first error.</summary>
    /// <param name="access">How the function uses a key.</param>
    /// <param name="apply">The function, which receives the index of its key in the arguments.</param>
    public async ValueTask<RespValue> RunAsync(KeyAccess access, Func<KeyState, int, RespValue> apply)
    {
        var database = Scope.Database;
        for (var i = 0; i < Count; i++)
        {
            if (Scope.Check(database, Arguments[First + (i * Step)], access) is { } denied) return denied;
        }

        if (Scope is KeyTransaction transaction) return RunInOrder(transaction, access, apply);

        var replies = new RespValue[Count];
        var budget = default(ReplyBudget);
        var running = new ValueTask<RespValue>[Math.Min(Count, Concurrency)];
        for (var start = 0; start < Count; start += Concurrency)
        {
            var end = Math.Min(Count, start + Concurrency);
            for (var i = start; i < end; i++)
            {
                var index = First + (i * Step);
#pragma warning disable CA2012 // Each task is awaited once, below.
                running[i - start] = Scope.RunAsync(database, Arguments[index], access, (key, _) => apply(key, index));
#pragma warning restore CA2012
            }

            var isWithinBudget = true;
            for (var i = start; i < end; i++) isWithinBudget = budget.TryAdd(replies[i] = await running[i - start].ConfigureAwait(false));
            if (ErrorOf(replies.AsSpan(0, end), access) is { } error) return error;
            if (!isWithinBudget && access == KeyAccess.Read) return ReplyBudget.Exceeded;
        }

        return RespValue.Array(replies);
    }

    /// <summary>The keys of a transaction never make a command wait, so they share one callback.</summary>
    private RespValue RunInOrder(KeyTransaction transaction, KeyAccess access, Func<KeyState, int, RespValue> apply)
    {
        var replies = new RespValue[Count];
        var budget = default(ReplyBudget);
        var index = First;
        Func<KeyState, CommandArguments, RespValue> applyToCurrent = (key, _) => apply(key, index);
        for (var i = 0; i < Count; i++, index += Step)
        {
            replies[i] = transaction.Run(transaction.Database, Arguments[index].Span, access, applyToCurrent, arguments: default);
            if (replies[i].IsError) return replies[i];
            if (!budget.TryAdd(replies[i]) && access == KeyAccess.Read) return ReplyBudget.Exceeded;
        }

        return RespValue.Array(replies);
    }

    private static RespValue? ErrorOf(ReadOnlySpan<RespValue> replies, KeyAccess access)
    {
        var (error, mayHaveWritten) = (default(RespValue?), false);
        foreach (var reply in replies)
        {
            if (reply.IsError) error ??= reply;
            mayHaveWritten |= access != KeyAccess.Read && (!reply.IsError || reply.Cause == ErrorCause.Uncertain);
        }

        return error is { } first && mayHaveWritten && replies.Length > 1 ? RedisFailures.PartlyApplied(first) : error;
    }
}
