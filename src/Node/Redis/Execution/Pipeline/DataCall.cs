using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A connection's command, script or <c>EXEC</c> that uses keys. It can run alone, or as a part of a batch.</summary>
internal abstract class DataCall(RedisSession session) : ICall
{
    public RedisSession Session => session;

    /// <summary>The database that is selected when the call begins.</summary>
    public int Database { get; } = session.Database;

    /// <summary>The name of the call's key in that database; null if it may use any other key.</summary>
    public abstract ReadOnlyMemory<byte>? OnlyKey { get; }

    /// <summary>False if the call cannot change a key.</summary>
    public abstract bool MayWrite { get; }

    /// <summary>The keys that must not have changed; null without <c>WATCH</c>.</summary>
    public virtual WatchedKeys? Watched => null;

    public virtual bool HasScript => false;

    /// <summary>True if the call has joined the queues of its declared keys when <see cref="RunAloneAsync"/> returns.</summary>
    public virtual bool IsQueuedAtOnce => OnlyKey is not null;

    public bool CanJoinBatch => Watched is null && !ExpectsOutage;

    /// <summary>True if the call names a key that probably lacks a majority. It runs alone, so that it also fails alone.</summary>
    public bool ExpectsOutage => !session.Services.Cluster.Down.IsEmpty && Keys.Any(use => session.Services.Cluster.ExpectsOutage(use.Key));

    /// <summary>True for an attempt of a blocking command that takes an element. It must not commit once its client has left.</summary>
    public virtual bool NeedsClient => false;

    /// <summary>True if the call will probably be a transaction even if it runs alone.</summary>
    public virtual bool ExpectsSeveralKeys => false;

    /// <summary>True if the call only reads the keys that it names, so that it can join a <see cref="ReadBatch"/>.</summary>
    public virtual bool IsPlainRead => false;

    /// <summary>The stored keys that the call names. A script may use others.</summary>
    public abstract IEnumerable<KeyUse> Keys { get; }

    public abstract IReadOnlyList<QueuedCommand> Commands { get; }

    /// <summary>Commands do not wait for anything once their keys are loaded.</summary>
    public static RespValue ResultOf(ValueTask<RespValue> command)
    {
        Invariant.Assert(command.IsCompleted);
        return command.Result;
    }

    /// <summary>Runs and commits the call without the other calls of its connection.</summary>
    public abstract ValueTask<RespValue> RunAloneAsync();

    public abstract ValueTask<CallResult> ApplyAsync(KeyView view);
}

internal sealed class KeyCall(RedisSession session, KeyCommand command, CommandArguments arguments) : DataCall(session)
{
    public override ReadOnlyMemory<byte>? OnlyKey => Name;

    public override bool MayWrite => command.MayWrite;

    public override bool IsPlainRead => !command.MayWrite;

    public override IEnumerable<KeyUse> Keys => [new KeyUse(Session.StoredKey(Name.Span), Access)];

    public override IReadOnlyList<QueuedCommand> Commands => [new(command, arguments)];

    private ReadOnlyMemory<byte> Name => arguments[command.Keys.First];

    private KeyAccess Access { get; } = KeyAccessRules.Of(command, arguments);

    public override ValueTask<RespValue> RunAloneAsync() =>
        new ClusterScope(Session).RunAsync(Database, Name, Access, command.Apply, arguments);

    /// <summary>The command uses one key once and defers nothing, so it needs no <see cref="KeyTransaction"/>.</summary>
    public override ValueTask<CallResult> ApplyAsync(KeyView view)
    {
        var isInView = view.TryFind(Session.Services.Prefixes[Database].Span, Name.Span, out var key);
        Invariant.Assert(isInView);
        if (KeyAccessRules.Check(Session, Database, key.Span, Access) is { } denied) return new(CallResult.Aborted(denied));
        return new(CallResult.Done(view.Apply(key, Access, command.Apply, arguments)));
    }
}

/// <summary>Runs as a transaction, and fails if it is too large for one. Only ordinary keys make it work key by key.</summary>
internal sealed class MultiKeyCall(RedisSession session, MultiKeyCommand command, CommandArguments arguments) : CompoundCall(session)
{
    public override ReadOnlyMemory<byte>? OnlyKey { get; } = CommandKeys.OnlyKeyOf(command, arguments);

    public override bool MayWrite => command.MayWrite;

    public override bool IsQueuedAtOnce =>
        !IsAtomic && command.Traits.HasFlag(CommandTraits.Concurrent) && arguments.Count <= KeyByKey.Concurrency;

    public override IEnumerable<KeyUse> Keys => CommandKeys.Of(Session, command, arguments);

    public override IReadOnlyList<QueuedCommand> Commands => [new(command, arguments)];

    public override bool IsPlainRead => command is { Traits: CommandTraits.Concurrent, IsAtomic: false, Subcommands: null };

    public override bool NeedsClient => command.MayWrite && command.Blocking?.TimeoutOf(arguments) is not null;

    private bool IsAtomic => OnlyKey is null;

    private bool NamesOrdinaryKey =>
        Session.Services.Cluster.Ring?.Conflicts is { } rules && Keys.Any(use => !rules.AllowsTransactions(use.Key.Span));

    public override ValueTask<RespValue> RunAloneAsync()
    {
        if (command.IsAtomic) return IsAtomic ? MultiKeyTransaction.RunAsync(this) : RunOnOneKeyAsync();
        return IsAtomic && !NamesOrdinaryKey ? MultiKeyTransaction.RunAsync(this, fallback: RunKeyByKeyAsync) : RunKeyByKeyAsync();
    }

    /// <summary>The client is checked after the keys were read, so it never takes an element that arrived after it had left.</summary>
    protected override async ValueTask<RespValue> RunBodyAsync(KeyTransaction run)
    {
        var reply = await command.Run(run, arguments).ConfigureAwait(false);
        var hasResult = !reply.IsError && reply.Kind is not (RespKind.Null or RespKind.NullArray);
        return hasResult && NeedsClient && Session.Connection.HasClientLeft ? run.Abort(RedisFailures.ClientLeft) : reply;
    }

    private ValueTask<RespValue> RunOnOneKeyAsync() =>
        CommitChoice.RunAsync(this, OnlyKey is { } key ? new(Database, Session.StoredKey(key.Span)) : null);

    private ValueTask<RespValue> RunKeyByKeyAsync() => command.Run(new ClusterScope(Session), arguments);
}

internal sealed class ScriptCall(RedisSession session, ScriptCommand script, CommandArguments arguments) : CompoundCall(session)
{
    public override ReadOnlyMemory<byte>? OnlyKey => null;

    public override bool MayWrite => script.MayWrite;

    public override bool HasScript => true;

    public override bool IsQueuedAtOnce => ScriptCommand.DeclaredKeys(arguments) == 1;

    /// <summary>A script may declare keys that it does not use, so the connection's earlier calls count too.</summary>
    public override bool ExpectsSeveralKeys => Session.HasUsedSeveralKeys && ScriptCommand.DeclaredKeys(arguments) > 1;

    public override IEnumerable<KeyUse> Keys => CommandKeys.Of(Session, script, arguments);

    public override IReadOnlyList<QueuedCommand> Commands => [new(script, arguments)];

    public override ValueTask<RespValue> RunAloneAsync()
    {
        if (!ExpectsSeveralKeys) return RunInQueueAsync();
        var transaction = new MultiKeyTransaction(Session);
        return transaction.TryAdd(this) ? transaction.RunAloneAsync(fallback: RunInQueueAsync) : RunInQueueAsync();
    }

    protected override ValueTask<RespValue> RunBodyAsync(KeyTransaction run) => run.RunScriptAsync(script, arguments);

    /// <summary>Loading the first declared key in advance saves a run. It counts only if the script touches it.</summary>
    private ValueTask<RespValue> RunInQueueAsync() => CommitChoice.RunAsync(
        this, ScriptCommand.DeclaredKeys(arguments) > 0 ? new(Database, Session.StoredKey(arguments[3].Span)) : null);
}
