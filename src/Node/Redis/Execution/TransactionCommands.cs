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
            reply = transaction.Watched switch
            {
                { } watched when watched.Tags.ContainsKey(key.Stored) => reply,
                not null when !session.Services.HasTransactions => RedisFailures.CrossSlot,
                { Tags.Count: >= Transaction.MaximumKeys } =>
                    RespValue.Error($"ERR A connection can watch at most {Transaction.MaximumKeys} keys. Split the transaction."),
                _ => await WatchKeyAsync(session, key).ConfigureAwait(false),
            };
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
        if (reply.IsError) return reply;

        var tag = read.Version.Tag ?? await ReadTagAsync(session, key.Stored).ConfigureAwait(false);
        if (tag is null) return RedisFailures.ToError(new RequestTimeout(0, 0), isWrite: false);
        var watched = session.Transaction.Watched ??= new WatchedKeys(key, WasFirstMissing: read.Version.Tag is null);
        watched.Tags[key.Stored] = tag.Value;
        return reply;
    }

    /// <summary>A plain read omits the tag of a missing key, which reveals that it was set and deleted. Returns null on failure.</summary>
    private static async ValueTask<ulong?> ReadTagAsync(RedisSession session, byte[] key)
    {
        if (session.Services.HasTransactions)
        {
            var step = await session.Services
                .CallEngineAsync(engine => engine.Steps.ReadAsync(key, engine.Environment.DefaultDeadline)).ConfigureAwait(false);
            return step?.Tag;
        }

        var read = new VersionOperation(ReadLevel.Tag);
        var reply = await session.RunInQueueAsync(key, read).ConfigureAwait(false);
        return reply.IsError ? null : read.Version.Tag;
    }

    private static ValueTask<RespValue> ExecAsync(RedisSession session)
    {
        var transaction = session.Transaction;
        if (transaction.Commands is not { } commands) return new(RespValue.Error("ERR EXEC without MULTI"));
        var (watched, failure) = (transaction.Watched, transaction.WatchError ?? transaction.QueueError);
        transaction.Reset();
        // Many clients show only the reply to EXEC. The first sentence is the same as in Redis.
        return failure is { } error
            ? new(RespValue.Error($"EXECABORT Transaction discarded because of previous errors. The first was: {ReasonOf(error)}"))
            : session.Pipeline.RunAsync(new ExecCall(session, commands, watched));
    }
}
