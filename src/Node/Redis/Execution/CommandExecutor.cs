namespace AkkaKv.Node;

/// <summary>A command that may have several keys.</summary>
internal sealed record MultiKeyCommand(
    string Name, int Arity, CommandTraits Traits, Func<IKeyScope, CommandArguments, ValueTask<RespValue>> Run)
    : RedisCommand(Name, Arity, Traits);

/// <summary>A command that runs a script. Its arguments are the script, the number of keys, the keys and the script's own.</summary>
/// <param name="Name">The name in lowercase.</param>
/// <param name="Arity">The number of arguments, including the name. A negative number is a minimum.</param>
/// <param name="Traits">Without <see cref="CommandTraits.Write"/>, the script may only read.</param>
/// <param name="Run">Runs the script, again after each conflict. It completes on the calling event loop.</param>
internal sealed record ScriptCommand(
    string Name, int Arity, CommandTraits Traits, Func<KeyTransaction, CommandArguments, ValueTask<RespValue>> Run)
    : RedisCommand(Name, Arity, Traits)
{
    /// <summary>Runs once, when the connection starts or queues the command. Returns an error if the script cannot run.</summary>
    public Func<RedisSession, CommandArguments, RespValue?> Prepare { get; init; } = (_, _) => null;

    /// <summary>The number of keys that a call declares; 0 if the number is invalid.</summary>
    public static int DeclaredKeys(CommandArguments arguments) =>
        arguments.TryGetInteger(2, out var count) && count > 0 && count <= arguments.Count - 3 ? (int)count : 0;
}

/// <summary>Runs a connection's commands. The caller has checked their arity and the login.</summary>
internal static class CommandExecutor
{
    /// <summary>
    /// True if a command may start before the connection's earlier commands have completed. Such a command submits all of its operations
    /// before <see cref="RunAsync"/> returns, which keeps the order on each key.
    /// </summary>
    public static bool CanOverlap(RedisSession session, RedisCommand command, CommandArguments arguments) => command switch
    {
        _ when IsQueued(session, command) => true,
        KeyCommand => true,
        ScriptCommand => ScriptCommand.DeclaredKeys(arguments) == 1,
        MultiKeyCommand when arguments.Count > KeyByKey.Concurrency => false,
        MultiKeyCommand multiple when CommandKeys.MayBeSeveral(multiple, arguments) => false,
        { Name: "exec" } => session.Transaction.CanOverlap,
        _ => (command.Traits & CommandTraits.Concurrent) != 0,
    };

    /// <summary>Runs a command, or queues it if the connection has sent <c>MULTI</c>. Await the result once.</summary>
    public static ValueTask<RespValue> RunAsync(RedisSession session, RedisCommand command, CommandArguments arguments) => command switch
    {
        _ when IsQueued(session, command) => new(session.Transaction.Queue(session, command, arguments)),
        KeyCommand single => new ClusterScope(session).RunAsync(
            session.Database, arguments[single.Keys.First], KeyAccessRules.Of(single, arguments), single.Apply, arguments),
        MultiKeyCommand multiple when CommandKeys.MayBeSeveral(multiple, arguments) && session.Services.HasTransactions =>
            RunAtomicallyAsync(session, multiple, arguments),
        MultiKeyCommand multiple => multiple.Run(new ClusterScope(session), arguments),
        ScriptCommand script => RunScriptAsync(session, script, arguments),
        _ => ((SessionCommand)command).Run(session, arguments),
    };

    public static bool IsQueued(RedisSession session, RedisCommand command) =>
        session.Transaction.IsOpen && (command.Traits & CommandTraits.ControlsTransaction) == 0;

    /// <summary>Runs a command as a transaction if its keys allow that, and otherwise key by key.</summary>
    private static ValueTask<RespValue> RunAtomicallyAsync(RedisSession session, MultiKeyCommand command, CommandArguments arguments)
    {
        var (keys, rules) = (CommandKeys.Distinct(CommandKeys.Of(session, command, arguments)), session.Services.Cluster.Ring?.Conflicts);
        if (keys.Count > Transaction.MaximumKeys || keys.Exists(key => rules?.AllowsTransactions(key.Span) == false)) return EachAsync();
        var mayWrite = command.Traits.HasFlag(CommandTraits.Write);
        var plan = new TransactionPlan(session, session.Database, mayWrite, run => command.Run(run, arguments));
        return new MultiKeyTransaction(plan) { Keys = keys, Fallback = EachAsync }.RunAsync();

        ValueTask<RespValue> EachAsync() => command.Run(new ClusterScope(session), arguments);
    }

    private static ValueTask<RespValue> RunScriptAsync(RedisSession session, ScriptCommand script, CommandArguments arguments)
    {
        if (script.Prepare(session, arguments) is { } error) return new(error);
        var mayWrite = (script.Traits & CommandTraits.Write) != 0;
        var plan = new TransactionPlan(session, session.Database, mayWrite, transaction => transaction.RunScriptAsync(script, arguments));
        // Loading the first declared key in advance saves a run. It counts only if the script touches it.
        var expected = ScriptCommand.DeclaredKeys(arguments) > 0
            ? new TransactionKey(session.Database, session.StoredKey(arguments[3].Span))
            : null;
        var multiKey = !CanOverlap(session, script, arguments) && session.Services.HasTransactions
            ? new MultiKeyTransaction(plan) { Keys = CommandKeys.Distinct(CommandKeys.Of(session, script, arguments)), ReadsKeys = true }
            : null;
        return TransactionOperation.RunAsync(plan, expected, multiKey);
    }
}
