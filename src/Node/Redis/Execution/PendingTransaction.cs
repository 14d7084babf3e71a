using AkkaKv.Protocol;

namespace AkkaKv.Node;

internal readonly record struct QueuedCommand(RedisCommand Command, CommandArguments Arguments);

/// <summary>A connection's watched keys, and the commands that it has queued since <c>MULTI</c>. Used only on its event loop.</summary>
internal sealed class PendingTransaction
{
    /// <summary>A larger transaction runs alone, so that a pipeline cannot keep many of them in memory.</summary>
    private const int OverlappingBytesLimit = 4 * 1024;

    private static readonly RespValue _queued = RespValue.Status("QUEUED");

    private CommandBudget _budget;
    private ReadOnlyMemory<byte>? _firstKey;

    /// <summary>The queued commands; null outside <c>MULTI</c>.</summary>
    public List<QueuedCommand>? Commands { get; private set; }

    /// <summary>The <see cref="KeyRead.Tag"/> of each watched key; null if none is watched, or the cluster had no transactions.</summary>
    public Dictionary<ReadOnlyMemory<byte>, ulong>? WatchedTags { get; set; }

    /// <summary>True if the watched keys and the commands other than scripts name several keys.</summary>
    public bool HasSeveralKeys { get; private set; }

    /// <summary>The first watched key.</summary>
    public (TransactionKey Key, KeyVersion Version)? Watched { get; set; }

    /// <summary>
    /// The first error of <c>WATCH</c>. A pipelining client has sent <c>EXEC</c> before it learns of it, so <c>EXEC</c> must fail too.
    /// </summary>
    public RespValue? WatchError { get; set; }

    /// <summary>The error of the first command that could not be queued.</summary>
    public RespValue? QueueError { get; private set; }

    public bool IsOpen => Commands is not null;

    public int Count => Commands?.Count ?? 0;

    /// <summary>True if <c>EXEC</c> finds its key at once, and neither needs nor changes the connection's state afterward.</summary>
    public bool CanOverlap { get => field && !HasSeveralKeys; private set; } = true;

    public void Open()
    {
        (Commands, HasSeveralKeys) = ([], WatchedTags?.Count > 1);
        if (Watched is var (key, _)) _firstKey = key.Stored;
    }

    public RespValue Queue(RedisSession session, RedisCommand command, CommandArguments arguments)
    {
        // These change how the connection's replies are written, or who it is logged in as.
        if (command.Name is "hello" or "auth" || command.Name.EndsWith("subscribe", StringComparison.Ordinal))
            return Reject("ERR Command not allowed inside a transaction");
        if (!_budget.TryAdd(arguments)) return Reject($"ERR The transaction has more than {CommandBudget.Limits}. Split it up.");
        if (QueueError is not null) return _queued;
        (command as ScriptCommand)?.Prepare(session, arguments);
        CanOverlap &= command is KeyCommand or MultiKeyCommand && _budget.Bytes <= OverlappingBytesLimit;
        // These can use one name in two databases.
        CanOverlap &= command.Name is not ("move" or "copy");
        HasSeveralKeys = HasSeveralKeys || (command is not ScriptCommand
            && CommandKeys.Of(session, command, arguments).Any(key => !key.Span.SequenceEqual((_firstKey ??= key).Span)));
        Commands!.Add(new QueuedCommand(command, arguments));
        return _queued;
    }

    /// <summary>Makes <c>EXEC</c> fail, because a command was rejected. Does nothing outside <c>MULTI</c>.</summary>
    public void Fail(RespValue error)
    {
        if (IsOpen) QueueError ??= error;
        Commands?.Clear();
    }

    public void Unwatch() => (Watched, WatchedTags, WatchError) = (null, null, null);

    /// <summary>Leaves <c>MULTI</c>, and forgets the watched keys.</summary>
    public void Reset()
    {
        (Commands, QueueError, CanOverlap, HasSeveralKeys, _firstKey, _budget) = (null, null, true, false, null, default);
        Unwatch();
    }

    private RespValue Reject(string text)
    {
        var error = RespValue.Error(text);
        Fail(error);
        return error;
    }
}
