using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary><c>MULTI</c>, <c>EXEC</c>, <c>DISCARD</c>, <c>WATCH</c> and <c>UNWATCH</c>.</summary>
internal static class TransactionCommands
{
    /// <summary>If <c>MULTI</c> failed just before the node joins its cluster, the commands that follow it would run one by one.</summary>
    private const CommandTraits Control = CommandTraits.ControlsTransaction | CommandTraits.WhileLoading;

    public static IReadOnlyList<RedisCommand> All { get; } =
    [
        new SessionCommand("multi", 1, Control | CommandTraits.Concurrent, (session, _) => new(Multi(session.Transaction))),
        new SessionCommand("exec", 1, Control, (session, _) => ExecAsync(session)),
        new SessionCommand("discard", 1, Control | CommandTraits.Concurrent, (session, _) => new(Discard(session.Transaction))),
        new SessionCommand("watch", -2, Control, WatchAsync) { Keys = new KeyPositions(1, -1) },
        new SessionCommand(
            "unwatch", 1, CommandTraits.Concurrent | CommandTraits.WhileLoading, (session, _) => new(Unwatch(session.Transaction))),
    ];

    /// <summary>Records that a command was rejected before it could run or be queued, and returns its reply.</summary>
    /// <param name="transaction">The connection's transaction.</param>
    /// <param name="command">The command; null if it is unknown.</param>
    /// <param name="error">The reason.</param>
    public static RespValue Reject(PendingTransaction transaction, RedisCommand? command, RespValue error)
    {
        if (command?.Name != "exec")
        {
            transaction.Fail(error);
            return error;
        }

        // Clients assume that any reply to EXEC ends the transaction.
        transaction.Reset();
        return RespValue.Error($"EXECABORT Transaction discarded because of: {ReasonOf(error)}");
    }

    private static string ReasonOf(RespValue error) =>
        Encoding.UTF8.GetString(error.Bytes.Span.StartsWith("ERR "u8) ? error.Bytes.Span[4..] : error.Bytes.Span);

    private static RespValue Multi(PendingTransaction transaction)
    {
        if (transaction.IsOpen) return RespValue.Error("ERR MULTI calls can not be nested");
        transaction.Open();
        return RespValue.Ok;
    }

    private static RespValue Discard(PendingTransaction transaction)
    {
        if (!transaction.IsOpen) return RespValue.Error("ERR DISCARD without MULTI");
        transaction.Reset();
        return RespValue.Ok;
    }

    private static RespValue Unwatch(PendingTransaction transaction)
    {
        transaction.Unwatch();
        return RespValue.Ok;
    }

    private static async ValueTask<RespValue> WatchAsync(RedisSession session, CommandArguments arguments)
    {
        var transaction = session.Transaction;
        if (transaction.IsOpen) return RespValue.Error("ERR WATCH inside MULTI is not allowed");
        var reply = RespValue.Ok;
        for (var i = 1; i < arguments.Count && !reply.IsError; i++)
        {
            var key = new TransactionKey(session.Database, session.StoredKey(arguments[i].Span));
            if (transaction.Watched is not var (watched, _)) reply = await WatchKeyAsync(session, key).ConfigureAwait(false);
            else if (transaction.WatchedTags is { } tags)
                reply = tags.ContainsKey(key.Stored) ? reply : await WatchKeyAsync(session, key).ConfigureAwait(false);
            else if (!watched.Stored.AsSpan().SequenceEqual(key.Stored)) reply = RedisFailures.CrossSlot;
        }

        if (reply.IsError) transaction.WatchError ??= reply;
        return reply;
    }

    private static async ValueTask<RespValue> WatchKeyAsync(RedisSession session, TransactionKey key)
    {
        if (session.Services.Cluster.Ring is null) return LoginCommands.Loading;
        var error = KeyAccessRules.Check(session, key.Database, key.Stored, KeyAccess.Read)
            ?? KeyAccessRules.CheckStrong(session, key.Database, key.Stored);
        if (error is not null) return error.Value;
        var read = new VersionOperation(ReadLevel.ETag);
        var reply = await session.RunInQueueAsync(key.Stored, read).ConfigureAwait(false);
        // A missing key has no ETag, so only its revision reveals a value that is written and deleted again.
        if (!reply.IsError && read.Version == default && session.Transaction.Watched is null)
            reply = await session.RunInQueueAsync(key.Stored, read = new VersionOperation(ReadLevel.Revision)).ConfigureAwait(false);
        if (!reply.IsError && (session.Transaction.WatchedTags is not null || session.Services.HasTransactions))
            reply = await WatchTagAsync(session, key.Stored).ConfigureAwait(false);
        if (!reply.IsError) session.Transaction.Watched ??= (key, read.Version);
        return reply;
    }

    private static async ValueTask<RespValue> WatchTagAsync(RedisSession session, byte[] key)
    {
        if (session.Transaction.WatchedTags?.Count >= Transaction.MaximumKeys)
            return RespValue.Error($"ERR A connection can watch at most {Transaction.MaximumKeys} keys. Split the transaction.");
        var cluster = session.Services.Cluster;
        for (var started = cluster.Time.GetTimestamp(); cluster.Time.GetElapsedTime(started) < cluster.RequestTimeout;)
        {
            var reply = await cluster.SendWithRetriesAsync(new ReadKey(key)).ConfigureAwait(false);
            if (reply is not KeyRead read) return RedisFailures.ToError((RequestFailure)reply, isWrite: false);
            if (read.Status != StepStatus.Done) continue;
            (session.Transaction.WatchedTags ??= new(KeyComparer.Instance))[key] = read.Tag;
            return RespValue.Ok;
        }

        return RedisFailures.ToError(new RequestTimeout(0, 0), isWrite: false);
    }

    private static ValueTask<RespValue> ExecAsync(RedisSession session)
    {
        var transaction = session.Transaction;
        if (transaction.Commands is not { } commands) return new(RespValue.Error("ERR EXEC without MULTI"));
        var (watched, failure) = (transaction.Watched, transaction.WatchError ?? transaction.QueueError);
        var (tags, runsAlone, hasSeveralKeys) = (transaction.WatchedTags, !transaction.CanOverlap, transaction.HasSeveralKeys);
        transaction.Reset();
        // Many clients show only the reply to EXEC. The first sentence is the same as in Redis.
        if (failure is { } error)
            return new(RespValue.Error($"EXECABORT Transaction discarded because of previous errors. The first was: {ReasonOf(error)}"));
        var mayWrite = commands.Exists(item => item.Command is not SessionCommand && item.Command.Traits.HasFlag(CommandTraits.Write));
        var plan = new TransactionPlan(session, session.Database, mayWrite, run => RunAsync(run, commands)) { Watched = watched?.Version };
        if (!runsAlone || (tags is null && (watched is not null || !session.Services.HasTransactions)))
            return TransactionOperation.RunAsync(plan, watched?.Key, multiKey: null);
        var keys = CommandKeys.Distinct(commands.SelectMany(item => CommandKeys.Of(session, item.Command, item.Arguments)));
        var multiKey = new MultiKeyTransaction(plan) { Keys = keys, Watched = tags };
        return hasSeveralKeys ? multiKey.RunAsync() : TransactionOperation.RunAsync(plan, watched?.Key, multiKey);
    }

    private static async ValueTask<RespValue> RunAsync(KeyTransaction run, List<QueuedCommand> commands)
    {
        var (cluster, replies, budget) = (run.Session.Services.Cluster, new RespValue[commands.Count], default(ReplyBudget));
        var yieldedAt = cluster.Time.GetTimestamp();
        for (var i = 0; i < replies.Length && !run.IsAborted; i++)
        {
            if (run.HasKey && cluster.Time.GetElapsedTime(yieldedAt, TimeSlice.ReadClock(cluster.Time)) >= TimeSlice.Length)
            {
                await cluster.DelayAsync(0).ConfigureAwait(false);
                yieldedAt = cluster.Time.GetTimestamp();
            }

            var (command, arguments) = commands[i];
            if (command.Name == "select") run.Select(arguments);
            replies[i] = command switch
            {
                ScriptCommand script => await run.RunScriptAsync(script, arguments).ConfigureAwait(false),
                // A later command of this transaction may need the script.
                SessionCommand { Name: "script" } load when arguments.Is(1, "LOAD"u8) =>
                    await load.Run(run.Session, arguments).ConfigureAwait(false),
                SessionCommand keyless => run.Defer(keyless, arguments, place: i),
                _ => run.Run(command, arguments),
            };
            if (!budget.TryAdd(replies[i])) run.Abort(ReplyBudget.Exceeded);
        }

        if (run.HasKey && commands.Exists(queued => UsesAllKeys(queued.Command))) run.Abort(RedisFailures.CrossSlot);
        return RespValue.Array(replies);
    }

    private static bool UsesAllKeys(RedisCommand command) =>
        command.Name is "scan" or "keys" or "dbsize" or "randomkey" or "flushdb" or "flushall";
}
