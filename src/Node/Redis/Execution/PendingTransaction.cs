using AkkaKv.Protocol;

namespace AkkaKv.Node;

internal readonly record struct QueuedCommand(RedisCommand Command, CommandArguments Arguments);

/// <summary>The state of the keys when a connection began to watch them.</summary>
/// <param name="First">The first key.</param>
/// <param name="WasFirstMissing">True if the first key had no value.</param>
internal sealed record WatchedKeys(TransactionKey First, bool WasFirstMissing)
{
    /// <summary>The <see cref="KeyRead.Tag"/> of every key.</summary>
    public Dictionary<ReadOnlyMemory<byte>, ulong> Tags { get; } = new(KeyComparer.Instance);

    /// <summary>True if one of the keys may get <see cref="CleanupRevisions"/>, which do not count as changes.</summary>
    public bool ExpectsCleanup { get; set; }

    /// <summary>Looks at all of the keys, even after one that has changed, so that a transaction loads them together.</summary>
    public bool HasChanged(KeyView view)
    {
        var hasChanged = false;
        foreach (var (key, tag) in Tags) hasChanged |= view.TagOf(key) != tag && !(ExpectsCleanup && view.WasOnlyCleanedSince(key, tag));
        return hasChanged;
    }
}

/// <summary>A connection's watched keys, and the commands that it has queued since <c>MULTI</c>. Used only on its event loop.</summary>
internal sealed class PendingTransaction
{
    /// <summary>A larger transaction runs alone, so that a pipeline cannot keep many of them in memory.</summary>
    private const int OverlappingBytesLimit = 32 * 1024;

    private static readonly RespValue _queued = RespValue.Status("QUEUED");

    private CommandBudget _budget;

    /// <summary>The queued commands; null outside <c>MULTI</c>.</summary>
    public List<QueuedCommand>? Commands { get; private set; }

    public WatchedKeys? Watched { get; set; }

    /// <summary>Why a key could not be watched. <c>EXEC</c> must then fail, because the client may not know of it.</summary>
    public RespValue? WatchError { get; set; }

    /// <summary>The error of the first command that could not be queued.</summary>
    public RespValue? QueueError { get; private set; }

    public bool IsOpen => Commands is not null;

    public int Count => Commands?.Count ?? 0;

    /// <summary>True if <c>EXEC</c> is small, and neither needs nor changes the connection's state.</summary>
    public bool CanOverlap { get; private set; } = true;

    public void Open() => Commands = [];

    public RespValue Queue(RedisSession session, RedisCommand command, CommandArguments arguments)
    {
        // These change how the connection's replies are written, or who it is logged in as.
        if (command.Name is "hello" or "auth" || command.Name.EndsWith("subscribe", StringComparison.Ordinal))
            return Reject(RespValue.Error("ERR Command not allowed inside a transaction"));
        if (QueueError is null && !_budget.TryAdd(arguments)) return Reject(_budget.Error);
        if ((command as MultiKeyCommand)?.Subcommands?.Run(session, arguments) is { IsError: true } invalid)
            return TransactionCommands.Reject(this, command, invalid);
        if (QueueError is not null) return _queued;
        (command as ScriptCommand)?.Prepare(session, arguments);
        CanOverlap &= command is not SessionCommand { Name: not ("publish" or "spublish") } && _budget.Bytes <= OverlappingBytesLimit;
        Commands!.Add(new QueuedCommand(command, arguments));
        return _queued;
    }

    /// <summary>Makes <c>EXEC</c> fail, because a command was rejected. Does nothing outside <c>MULTI</c>.</summary>
    public void Fail(RespValue error)
    {
        if (IsOpen) QueueError ??= error;
        Commands?.Clear();
    }

    public void Unwatch() => (Watched, WatchError) = (null, null);

    /// <summary>Leaves <c>MULTI</c>, and forgets the watched keys.</summary>
    public void Reset()
    {
        (Commands, QueueError, CanOverlap, _budget) = (null, null, true, default);
        Unwatch();
    }

    private RespValue Reject(RespValue error)
    {
        Fail(error);
        return error;
    }
}
