namespace AkkaKv.Node;

/// <summary>Runs a call whose keys are known only once it has run. The keys that it uses select its commit.</summary>
/// <remarks>
/// <code>
/// No key        no commit
/// One key       a write in that key's queue
/// Several keys  a transaction
/// </code>
/// A run that needs other keys has changed nothing, so the call starts over.
/// </remarks>
internal static class CommitChoice
{
    /// <summary>A script that derives its key from the time can choose another key in each run.</summary>
    private const int KeyChoiceLimit = 8;

    /// <summary>Runs and commits a call, and then runs its deferred commands.</summary>
    /// <param name="call">The call.</param>
    /// <param name="key">The key that it is expected to use, or that it watches. If null, a first run finds the key.</param>
    public static async ValueTask<RespValue> RunAsync(CompoundCall call, TransactionKey? key)
    {
        var session = call.Session;
        var access = call.MayWrite ? KeyAccess.Update : KeyAccess.Read;
        for (var choices = 0; choices < KeyChoiceLimit; choices++)
        {
            if (key is not null && KeyAccessRules.Check(session, key.Database, key.Stored, access) is { } denied)
            {
                // The call may only read this key, and write others.
                if (MayUseSeveralKeys(call)) break;
                if (choices > 0 || call.Watched is not null) return denied;
                key = null;
            }

            var result = await RunOnAsync(call, key).ConfigureAwait(false);
            if (result.Outcome == CallOutcome.NeedsSeveralKeys && MayUseSeveralKeys(call))
            {
                session.HasUsedSeveralKeys = true;
                break;
            }

            if (result.Outcome != CallOutcome.NeedsOtherKey) return await result.ReplyAsync(session).ConfigureAwait(false);
            key = result.WantedKey;
        }

        return MayUseSeveralKeys(call) ? await MultiKeyTransaction.RunAsync(call).ConfigureAwait(false) : RedisFailures.CrossSlot;
    }

    private static bool MayUseSeveralKeys(DataCall call) => call.OnlyKey is null;

    private static async ValueTask<CallResult> RunOnAsync(CompoundCall call, TransactionKey? key)
    {
        var session = call.Session;
        if (key is null) return await new EmptyView(session.Services.Keys).RunAsync(call).ConfigureAwait(false);
        var operation = new CallOperation(call, key.Stored, KeyAccessRules.CheckStrong(session, key.Database, key.Stored));
        await session.RunInQueueAsync(operation).ConfigureAwait(false);
        return operation.Result;
    }
}
