using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// One run of a transaction or script, against a copy of one key or a view of many. Nothing leaves it until the commit, so a run
/// can be dropped and repeated. Not thread-safe, but <see cref="Call"/> may be used away from the event loop.
/// </summary>
/// <param name="plan">The transaction.</param>
/// <param name="loaded">The key that has been read; null if the transaction's key is not known yet.</param>
/// <param name="state">The copy of that key.</param>
/// <param name="writeError">Why that key cannot be changed atomically; null if it can.</param>
internal sealed class KeyTransaction(
    TransactionPlan plan, TransactionKey? loaded = null, KeyState? state = null, RespValue? writeError = null) : IKeyScope
{
    private static readonly RespValue _wrongArity = RespValue.Error("ERR Wrong number of args calling Redis command from script");
    private static readonly RespValue _readOnly = RespValue.Error("ERR Write commands are not allowed from read-only scripts.");

    private List<DeferredCommand>? _deferred;

    /// <summary>Bounds the messages that scripts publish.</summary>
    private CommandBudget _published;

    /// <summary>The error of a script's first command that Redis would have run, but AkkaKv does not.</summary>
    private RespValue? _unsupported;

    /// <summary>True once a command may have changed the key, or has been deferred.</summary>
    private bool _hasEffects;

    public RedisSession Session => plan.Session;

    public IReadOnlyList<DeferredCommand> Deferred => _deferred is null ? Array.Empty<DeferredCommand>() : _deferred;

    public int Database { get; private set; } = plan.Database;

    /// <summary>True while a script that may only read is running.</summary>
    public bool IsReadOnly { get; set; }

    /// <summary>True if the transaction watches its key or a command has used it.</summary>
    public bool HasKey { get; private set; } = plan.Watched is not null;

    /// <summary>The reply of an aborted run.</summary>
    public RespValue? Error { get; private set; }

    /// <summary>True if nothing will be committed. The body should stop, because its result is ignored.</summary>
    public bool IsAborted => Error is not null;

    /// <summary>The first key that a command used, if it was not loaded. The transaction must then run again with that key.</summary>
    public TransactionKey? WantedKey { get; private set; }

    /// <summary>Gives access to any key; null if the run is limited to one.</summary>
    public ViewKeys? View { get; init; }

    /// <summary>Finds the pages of the keys; null on a node without transactions.</summary>
    public PageFinder? Pages { get; init; }

    /// <summary>True if the run was aborted because it is limited to one key.</summary>
    public bool NeedsSeveralKeys { get; private set; }

    public RespValue AbortForSeveralKeys()
    {
        NeedsSeveralKeys |= !IsAborted;
        return Abort(RedisFailures.CrossSlot);
    }

    /// <summary>Discards all changes. The client gets the error of the first call.</summary>
    public RespValue Abort(RespValue error) => Error ??= error;

    /// <summary>Runs a script's command, whose name is at index 0.</summary>
    public RespValue Call(CommandArguments arguments)
    {
        var command = arguments.Count == 0 ? null : CommandTable.Find(arguments[0].Span);
        var reply = command switch
        {
            _ when Error is { } error => error,
            null => ScriptCallErrors.Unknown(arguments.Count == 0 ? "" : arguments.Excerpt(0)),
            _ when !command.AcceptsCount(arguments.Count) => _wrongArity,
            KeyCommand or MultiKeyCommand when IsReadOnly && (command.Traits & CommandTraits.Write) != 0 => _readOnly,
            KeyCommand or MultiKeyCommand => RunWithPages(command, arguments),
            SessionCommand { Name: "ping" or "echo" or "time" } keyless => DataCall.ResultOf(keyless.Run(Session, arguments)),
            SessionCommand { Name: "select" } => Select(arguments),
            SessionCommand { Name: "publish" or "spublish" } publish => IsReadOnly ? _readOnly : Publish(publish, arguments),
            _ => ScriptCallErrors.NotAllowed(command),
        };
        if (reply.IsUnsupported) _unsupported ??= reply;
        AbortIfIncomplete();
        return reply;
    }

    /// <summary>Runs a <see cref="KeyCommand"/> or a <see cref="MultiKeyCommand"/>.</summary>
    public RespValue Run(RedisCommand command, CommandArguments arguments) => command is KeyCommand single
        ? Run(Database, arguments[single.Keys.First].Span, KeyAccessRules.Of(single, arguments), single.Apply, arguments)
        : DataCall.ResultOf(((MultiKeyCommand)command).Run(this, arguments));

    /// <summary>Runs a script. The database that it selects does not outlast it.</summary>
    public async ValueTask<RespValue> RunScriptAsync(ScriptCommand script, CommandArguments arguments)
    {
        var (database, deferred) = (Database, _deferred?.Count ?? 0);
        IsReadOnly = (script.Traits & CommandTraits.Write) == 0;
        var reply = await script.Run(this, arguments).ConfigureAwait(false);
        (Database, IsReadOnly) = (database, false);

        for (; deferred < _deferred?.Count && !IsAborted; deferred++)
        {
            if (PublishCommands.Validate(Session, _deferred[deferred].Arguments) is { } error) Abort(error);
        }

        return reply;
    }

    /// <summary>Redis would have run a command that exceeds a limit of AkkaKv, so its <c>EXEC</c> must change nothing.</summary>
    public void AbortIfIncomplete(RespValue[] replies)
    {
        if (_hasEffects && Array.Find(replies, reply => reply.IsUnsupported) is { IsError: true } error)
            Abort(RespValue.Error($"{Encoding.UTF8.GetString(error.Bytes.Span).TrimEnd('.')}. The transaction changed nothing."));
    }

    /// <summary>Selects the database of the following commands, without changing the connection's.</summary>
    public RespValue Select(CommandArguments arguments)
    {
        if (!arguments.TryGetInteger(1, out var number)) return RedisErrors.NotAnInteger;
        if (number < 0 || number >= Session.Services.Prefixes.Count) return RedisErrors.DatabaseOutOfRange;
        Database = (int)number;
        return RespValue.Ok;
    }

    /// <summary>Schedules a command for after the commit, and returns a placeholder for its reply.</summary>
    public RespValue Defer(SessionCommand command, CommandArguments arguments, int place)
    {
        (_deferred ??= []).Add(new(command, arguments, place));
        _hasEffects = true;
        AbortIfIncomplete();
        return RespValue.Integer(0);
    }

    /// <inheritdoc cref="DeferredCommand.RunAsync"/>
    public ValueTask<RespValue> RunDeferredAsync(RespValue reply) => DeferredCommand.RunAsync(Deferred, Session, reply);

    RespValue? IKeyScope.Check(int database, ReadOnlyMemory<byte> key, KeyAccess access) => Touch(database, key.Span, access);

    ValueTask<RespValue> IKeyScope.RunAsync(
        int database, ReadOnlyMemory<byte> key, KeyAccess access, Func<KeyState, CommandArguments, RespValue> apply,
        CommandArguments arguments) => new(Run(database, key.Span, access, apply, arguments));

    /// <summary>
    /// A script that is correct for Redis does not expect an unsupported command to fail, so its other changes would be only a part of its
    /// work. That holds even if it ignores the error. A run without changes may continue.
    /// </summary>
    private void AbortIfIncomplete()
    {
        if (_hasEffects && !IsAborted && _unsupported is { } error)
            Abort(RespValue.Error($"{Encoding.UTF8.GetString(error.Bytes.Span).TrimEnd('.')}. The script changed nothing."));
    }

    /// <summary>The message is sent after the commit, so the script sees no receivers.</summary>
    private RespValue Publish(SessionCommand command, CommandArguments arguments) => _published.TryAdd(arguments)
        ? Defer(command, arguments, place: -1)
        : Abort(RespValue.Error($"ERR The script published more than {CommandBudget.Limits}. Nothing was changed."));

    /// <summary>A command that lacks a page has changed nothing, so it can be repeated once the page is loaded.</summary>
    private RespValue RunWithPages(RedisCommand command, CommandArguments arguments)
    {
        // An earlier command of the same EXEC lacked a page, so the whole run must be repeated.
        if (Pages is { HasRequests: true }) return Abort(CollectionCommand.MissingPage);
        while (true)
        {
            var reply = Run(command, arguments);
            if (Pages is not { HasRequests: true }) return reply;
            if (!ScriptWorkers.IsCurrentThread || !Pages.TryLoadRequests()) return Abort(CollectionCommand.MissingPage);
        }
    }

    public RespValue Run(
        int database, ReadOnlySpan<byte> key, KeyAccess access, Func<KeyState, CommandArguments, RespValue> apply,
        CommandArguments arguments)
    {
        if (Touch(database, key, access) is { } error) return error;
        if (View is null) return apply(state!, arguments);
        var reply = View.Apply([.. Session.Services.Prefixes[database].Span, .. key], access, apply, arguments);
        return View.Failure is { } failure ? Abort(RedisFailures.ToError(failure, isWrite: false)) : reply;
    }

    /// <summary>Aborts the run unless it may use a key. The user's right to the loaded key has already been checked.</summary>
    private RespValue? Touch(int database, ReadOnlySpan<byte> key, KeyAccess access)
    {
        if (Error is not null) return Error;
        var prefix = Session.Services.Prefixes[database].Span;
        if (View is not null)
        {
            if (KeyAccessRules.Check(Session, database, [.. prefix, .. key], access) is { } denied) return Abort(denied);
        }
        else if (loaded?.Database != database || !key.SequenceEqual(loaded.Stored.AsSpan(prefix.Length)))
        {
            if (HasKey) return AbortForSeveralKeys();
            WantedKey = new TransactionKey(database, [.. prefix, .. key]);
            return Abort(RedisFailures.CrossSlot);
        }

        HasKey = true;
        Invariant.Assert(access == KeyAccess.Read || plan.MayWrite);
        if (access == KeyAccess.Read) return null;
        if (writeError is { } error) return Abort(error);
        _hasEffects = true;
        AbortIfIncomplete();
        return Error;
    }
}
