namespace AkkaKv.Node;

/// <summary>A command that may have several keys.</summary>
internal sealed record MultiKeyCommand(
    string Name, int Arity, CommandTraits Traits, Func<IKeyScope, CommandArguments, ValueTask<RespValue>> Run)
    : RedisCommand(Name, Arity, Traits)
{
    /// <summary>True if the command never works key by key. Its scope is then always a <see cref="KeyTransaction"/>.</summary>
    public bool IsAtomic { get; init; }

    /// <summary>Set if the first argument is a subcommand, whose name and arity <c>MULTI</c> checks in advance.</summary>
    public Subcommands? Subcommands { get; init; }

    /// <summary>Set if the command can wait for a key.</summary>
    public BlockingRule? Blocking { get; init; }
}

/// <summary>A command that runs a script. Its arguments are the script, the number of keys, the keys and the script's own.</summary>
/// <param name="Name">The name in lowercase.</param>
/// <param name="Arity">The number of arguments, including the name. A negative number is a minimum.</param>
/// <param name="Traits">Without <see cref="CommandTraits.Write"/>, the script may only read.</param>
/// <param name="Run">Runs the script, again after each conflict. It completes on the calling event loop.</param>
internal sealed record ScriptCommand(
    string Name, int Arity, CommandTraits Traits, Func<KeyTransaction, CommandArguments, ValueTask<RespValue>> Run)
    : RedisCommand(Name, Arity, Traits | CommandTraits.UsesOtherKeys)
{
    private static readonly KeyPositions _keys = KeyPositions.Counted(2);

    public override KeyPositions Keys => _keys;

    /// <summary>Runs once, when the connection starts or queues the command. Returns an error if the script cannot run.</summary>
    public Func<RedisSession, CommandArguments, RespValue?> Prepare { get; init; } = (_, _) => null;

    /// <summary>The number of keys that a call declares; 0 if the number is invalid.</summary>
    public static int DeclaredKeys(CommandArguments arguments) => _keys.CountIn(arguments) ?? 0;
}

/// <summary>Runs a connection's commands. The caller has checked their arity and the login.</summary>
internal static class CommandExecutor
{
    /// <summary>
    /// True if a command may be passed to <see cref="RunAsync"/> before the connection's earlier commands have completed. Its
    /// <see cref="CommandPipeline"/> then keeps their order.
    /// </summary>
    public static bool CanOverlap(RedisSession session, RedisCommand command, CommandArguments arguments) => command switch
    {
        _ when IsQueued(session, command) => true,
        KeyCommand or ScriptCommand => true,
        MultiKeyCommand { Blocking: { } rule } when rule.TimeoutOf(arguments) is not null => false,
        MultiKeyCommand => arguments.Count <= KeyByKey.Concurrency,
        { Name: "exec" } => session.Transaction.CanOverlap,
        // StackExchange.Redis selects its database again after every transaction and script.
        { Name: "select" } => arguments.TryGetInteger(1, out var database) && database == session.Database,
        _ => (command.Traits & CommandTraits.Concurrent) != 0,
    };

    /// <summary>Runs a command, or queues it if the connection has sent <c>MULTI</c>. Await the result once.</summary>
    public static ValueTask<RespValue> RunAsync(RedisSession session, RedisCommand command, CommandArguments arguments) => command switch
    {
        _ when IsQueued(session, command) => new(session.Transaction.Queue(session, command, arguments)),
        KeyCommand single => session.Pipeline.RunAsync(new KeyCall(session, single, arguments)),
        MultiKeyCommand { Blocking: { } rule } blocking when rule.TimeoutOf(arguments) is { } timeout =>
            new BlockingCall(session, blocking, arguments).RunAsync(timeout),
        MultiKeyCommand multiple => session.Pipeline.RunAsync(new MultiKeyCall(session, multiple, arguments)),
        ScriptCommand script => script.Prepare(session, arguments) is { } error
            ? new(error)
            : session.Pipeline.RunAsync(new ScriptCall(session, script, arguments)),
        { MayWrite: true } or { Traits: CommandTraits.Pipelined } when session.Pipeline.HasFailed => new(RedisFailures.Skipped),
        _ => ((SessionCommand)command).Run(session, arguments),
    };

    public static bool IsQueued(RedisSession session, RedisCommand command) =>
        session.Transaction.IsOpen && (command.Traits & CommandTraits.ControlsTransaction) == 0;
}
