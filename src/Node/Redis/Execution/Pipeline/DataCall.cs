using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A command, script or <c>EXEC</c> that uses keys. It can run alone, or as a part of a batch.</summary>
internal abstract class DataCall
{
    /// <summary>The name of the call's key in the selected database; null if it may use any other key.</summary>
    public abstract ReadOnlyMemory<byte>? OnlyKey { get; }

    /// <summary>True if the call has joined the queues of its declared keys when <see cref="RunAsync"/> returns.</summary>
    public virtual bool IsQueuedAtOnce => OnlyKey is not null;

    public virtual bool CanJoinBatch => true;

    /// <summary>True for an attempt of a blocking command that takes an element. It must not commit once its client has left.</summary>
    public virtual bool NeedsClient => false;

    /// <summary>True if the call will probably be a transaction even if it runs alone.</summary>
    public virtual bool ExpectsSeveralKeys => false;

    /// <summary>True if the call only reads the keys that it names, so that it can join a <see cref="ReadBatch"/>.</summary>
    public virtual bool IsPlainRead => false;

    /// <summary>The stored keys that the call names. A script may use others.</summary>
    public abstract IEnumerable<KeyUse> Keys { get; }

    public abstract IReadOnlyList<QueuedCommand> Commands { get; }

    /// <summary>Describes the call as the body of a transaction.</summary>
    public abstract TransactionPlan ToPlan();

    /// <summary>Runs the call alone.</summary>
    public abstract ValueTask<RespValue> RunAsync();

    /// <summary>Runs a plain read on keys that have been loaded.</summary>
    public virtual RespValue Read(IKeyScope keys) => throw new InvalidOperationException("The call is not a plain read.");

    /// <summary>Commands do not wait for anything once their keys are loaded.</summary>
    public static RespValue ResultOf(ValueTask<RespValue> command)
    {
        Invariant.Assert(command.IsCompleted);
        return command.Result;
    }
}

internal sealed class KeyCall(RedisSession session, KeyCommand command, CommandArguments arguments) : DataCall
{
    public override ReadOnlyMemory<byte>? OnlyKey => arguments[command.Keys.First];

    public override bool IsPlainRead => !command.MayWrite;

    public override IEnumerable<KeyUse> Keys => CommandKeys.Of(session, command, arguments);

    public override IReadOnlyList<QueuedCommand> Commands => [new(command, arguments)];

    public override TransactionPlan ToPlan() => new(session, session.Database, command.MayWrite, run => new(run.Run(command, arguments)));

    public override ValueTask<RespValue> RunAsync() => new ClusterScope(session).RunAsync(
        session.Database, arguments[command.Keys.First], KeyAccessRules.Of(command, arguments), command.Apply, arguments);

    public override RespValue Read(IKeyScope keys) =>
        ResultOf(keys.RunAsync(keys.Database, arguments[command.Keys.First], KeyAccess.Read, command.Apply, arguments));
}

/// <summary>Runs as a transaction if its keys allow that, and otherwise key by key.</summary>
internal sealed class MultiKeyCall(RedisSession session, MultiKeyCommand command, CommandArguments arguments) : DataCall
{
    public override ReadOnlyMemory<byte>? OnlyKey { get; } = CommandKeys.OnlyKeyOf(command, arguments);

    public override bool IsQueuedAtOnce =>
        !IsAtomic && command.Traits.HasFlag(CommandTraits.Concurrent) && arguments.Count <= KeyByKey.Concurrency;

    public override IEnumerable<KeyUse> Keys => CommandKeys.Of(session, command, arguments);

    public override IReadOnlyList<QueuedCommand> Commands => [new(command, arguments)];

    private bool IsAtomic => OnlyKey is null && session.Services.HasTransactions;

    public override bool IsPlainRead => command is { Traits: CommandTraits.Concurrent, IsAtomic: false, Subcommands: null };

    public override bool NeedsClient => command.MayWrite && command.Blocking?.TimeoutOf(arguments) is not null;

    public override TransactionPlan ToPlan() => new(session, session.Database, command.MayWrite, RunBodyAsync);

    public override ValueTask<RespValue> RunAsync()
    {
        if (command.IsAtomic) return IsAtomic ? MultiKeyTransaction.RunAsync(this, session.Services) : RunOnOneKeyAsync();
        if (!IsAtomic) return RunKeyByKeyAsync();
        var transaction = new MultiKeyTransaction(session.Services);
        return transaction.TryAdd(this) ? transaction.RunAsync(fallback: RunKeyByKeyAsync) : RunKeyByKeyAsync();
    }

    public override RespValue Read(IKeyScope keys) => ResultOf(command.Run(keys, arguments));

    /// <summary>The client is checked after the keys were read, so it never takes an element that arrived after it had left.</summary>
    private async ValueTask<RespValue> RunBodyAsync(KeyTransaction run)
    {
        var reply = await command.Run(run, arguments).ConfigureAwait(false);
        var hasResult = !reply.IsError && reply.Kind is not (RespKind.Null or RespKind.NullArray);
        return hasResult && NeedsClient && session.Connection.HasClientLeft ? run.Abort(RedisFailures.ClientLeft) : reply;
    }

    private ValueTask<RespValue> RunOnOneKeyAsync() =>
        TransactionOperation.RunAsync(this, OnlyKey is { } key ? new(session.Database, session.StoredKey(key.Span)) : null);

    private ValueTask<RespValue> RunKeyByKeyAsync() => command.Run(new ClusterScope(session), arguments);
}

internal sealed class ScriptCall(RedisSession session, ScriptCommand script, CommandArguments arguments) : DataCall
{
    public override ReadOnlyMemory<byte>? OnlyKey => null;

    public override bool IsQueuedAtOnce => ScriptCommand.DeclaredKeys(arguments) == 1;

    /// <summary>A script may declare keys that it does not use, so the connection's earlier calls count too.</summary>
    public override bool ExpectsSeveralKeys => session.HasUsedSeveralKeys && ScriptCommand.DeclaredKeys(arguments) > 1;

    public override IEnumerable<KeyUse> Keys => CommandKeys.Of(session, script, arguments);

    public override IReadOnlyList<QueuedCommand> Commands => [new(script, arguments)];

    public override TransactionPlan ToPlan() =>
        new(session, session.Database, script.MayWrite, run => run.RunScriptAsync(script, arguments)) { HasScript = true };

    public override ValueTask<RespValue> RunAsync() =>
        ExpectsSeveralKeys && new MultiKeyTransaction(session.Services) is var transaction && transaction.TryAdd(this)
            ? transaction.RunAsync(fallback: RunInQueueAsync)
            : RunInQueueAsync();

    /// <summary>Loading the first declared key in advance saves a run. It counts only if the script touches it.</summary>
    private ValueTask<RespValue> RunInQueueAsync() => TransactionOperation.RunAsync(
        this, ScriptCommand.DeclaredKeys(arguments) > 0 ? new(session.Database, session.StoredKey(arguments[3].Span)) : null);
}
