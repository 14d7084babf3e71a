using System.Text;

namespace AkkaKv.Node;

/// <summary>The commands that control a connection's transaction.</summary>
internal static class TransactionCommands
{
    /// <summary>If <c>MULTI</c> failed just before the node joins its cluster, the commands that follow it would run one by one.</summary>
    private const CommandTraits Control = CommandTraits.ControlsTransaction | CommandTraits.WhileLoading;

    public static IReadOnlyList<RedisCommand> All { get; } =
    [
        new SessionCommand("multi", 1, Control | CommandTraits.Concurrent, (session, _) => new(Multi(session.Transaction))),
        new SessionCommand("exec", 1, Control, (session, _) => ExecAsync(session)),
        new SessionCommand("discard", 1, Control | CommandTraits.Concurrent, (session, _) => new(Discard(session.Transaction))),
        new SessionCommand("watch", -2, Control | CommandTraits.UsesDatabase, WatchKeysCommand.RunAsync) { Keys = new KeyPositions(1, -1) },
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
