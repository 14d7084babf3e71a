using System.Text;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>One run of a <see cref="CompoundCall"/>. It checks each use of a key, and defers the commands with other effects.</summary>
/// <remarks>
/// Nothing leaves the run until the commit, so it can be dropped and repeated. Not thread-safe, but <see cref="Call"/> may be used away
/// from the event loop.
/// </remarks>
/// <param name="call">The call.</param>
/// <param name="view">The keys.</param>
/// <param name="writeError">Why the keys cannot be changed atomically; null if they can.</param>
internal sealed class KeyTransaction(CompoundCall call, KeyView view, RespValue? writeError) : IKeyScope
{
    private const int PublishedBytesLimit = 16 * 1024 * 1024;

    private static readonly RespValue _wrongArity = RespValue.Error("ERR Wrong number of args calling Redis command from script");
    private static readonly RespValue _readOnly = RespValue.Error("ERR Write commands are not allowed from read-only scripts.");

    private List<DeferredCommand>? _deferred;
    private ListingRun? _listings;

    /// <summary>Bounds the messages that scripts publish.</summary>
    private CommandBudget _published;

    /// <summary>The error of a script's first command that Redis would have run, but AkkaKv does not.</summary>
    private RespValue? _unsupported;

    /// <summary>True once a command may have changed the key, or has been deferred.</summary>
    private bool _hasEffects;

    /// <summary>Why the run has been aborted; null while it may commit.</summary>
    private CallResult? _abort;

    public RedisSession Session => call.Session;

    public int Database { get; private set; } = call.Database;

    /// <summary>True while a script that may only read is running.</summary>
    public bool IsReadOnly { get; set; }

    /// <summary>True if the call watches a key or a command has used one.</summary>
    public bool HasKey { get; private set; } = call.Watched is not null;

    /// <inheritdoc cref="KeyView.HasAllKeys"/>
    public bool HasAllKeys => view.HasAllKeys;

    /// <summary>True if nothing will be committed. The body should stop, because its reply is ignored.</summary>
    public bool IsAborted => _abort is not null;

    /// <summary>The reply of an aborted run.</summary>
    private RespValue? Error => _abort?.Reply;

    /// <summary>The result of the run, given the reply of its body.</summary>
    public CallResult ToResult(RespValue reply)
    {
        if (_listings is { Missing: [_, ..] missing }) return CallResult.NeedsListings(missing);
        return _abort ?? (CallResult.Done(reply) with { Deferred = _deferred });
    }

    public RespValue AbortForSeveralKeys() => Abort(CallResult.NeedsSeveralKeys);

    /// <summary>Discards all changes. If the run is aborted several times, the client gets the first error.</summary>
    public RespValue Abort(RespValue error) => Abort(CallResult.Aborted(error));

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
            SessionCommand { Name: "scan" or "keys" } listing => List(listing, arguments),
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
        var database = Database;
        var deferred = _deferred?.Count ?? 0;
        IsReadOnly = (script.Traits & CommandTraits.Write) == 0;
        var reply = await script.Run(this, arguments).ConfigureAwait(false);
        Database = database;
        IsReadOnly = false;

        for (; deferred < _deferred?.Count && !IsAborted; deferred++)
        {
            if (PublishCommands.Validate(Session, _deferred[deferred].Arguments) is { } error) Abort(error);
        }

        // An error loses its limit on the way through a script.
        if (reply.IsError && _unsupported is { Limit: not RedisLimit.None } excess && reply.Bytes.Span.StartsWith(excess.Bytes.Span))
            return excess;
        return reply;
    }

    /// <summary>Redis would have run a command that exceeds a limit of AkkaKv, so its <c>EXEC</c> must change nothing.</summary>
    public void AbortIfIncomplete(RespValue[] replies)
    {
        if (_hasEffects && Array.Find(replies, reply => reply.IsUnsupported) is { IsError: true } error)
            AbortWithout(error, "transaction");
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

    /// <summary>Applies a function to a key, unless the run may not use it.</summary>
    public RespValue Run(
        int database, ReadOnlySpan<byte> name, KeyAccess access, Func<KeyState, CommandArguments, RespValue> apply,
        CommandArguments arguments)
    {
        if (Touch(database, name, access, out var key) is { } error) return error;
        var reply = view.Apply(key, access, apply, arguments);
        return view.Failure is { } failure ? Abort(RedisFailures.ToError(failure, isWrite: false)) : reply;
    }

    RespValue? IKeyScope.Check(int database, ReadOnlyMemory<byte> key, KeyAccess access) => Touch(database, key.Span, access, out _);

    ValueTask<RespValue> IKeyScope.RunAsync(
        int database, ReadOnlyMemory<byte> key, KeyAccess access, Func<KeyState, CommandArguments, RespValue> apply,
        CommandArguments arguments) => new(Run(database, key.Span, access, apply, arguments));

    private RespValue Abort(CallResult result)
    {
        _abort ??= result;
        return _abort.Value.Reply;
    }

    /// <summary>
    /// A script that is correct for Redis does not expect an unsupported command to fail, so its other changes would be only a part of its
    /// work. That holds even if it ignores the error. A run without changes may continue.
    /// </summary>
    private void AbortIfIncomplete()
    {
        if (_hasEffects && !IsAborted && _unsupported is { } error) AbortWithout(error, "script");
    }

    private void AbortWithout(RespValue unsupported, string subject)
    {
        var cause = Encoding.UTF8.GetString(unsupported.Bytes.Span).TrimEnd('.');
        Abort(RespValue.Error($"{cause}. The {subject} changed nothing.").WithLimit(unsupported.Limit));
    }

    private RespValue List(SessionCommand command, CommandArguments arguments)
    {
        if (view is not TransactionKeyView { HasAllKeys: true } keys) return AbortForSeveralKeys();
        _listings ??= new ListingRun(call.Listings, keys.Stored);
        var reply = _listings.Run(new ListingStep(command, Database, arguments), Session.Services.Prefixes[Database]);
        return _listings.IsFull ? Abort(CallResult.NeedsListings(_listings.Missing)) : reply;
    }

    /// <summary>The message is sent after the commit, so the script sees no receivers.</summary>
    private RespValue Publish(SessionCommand command, CommandArguments arguments)
    {
        if (_published.TryAdd(arguments) && _published.Bytes <= PublishedBytesLimit) return Defer(command, arguments, place: -1);
        var limits = $"{CommandBudget.CommandLimit} messages or {PublishedBytesLimit >> 20} MiB";
        var error = RespValue.Error($"ERR The script published more than {limits}. Nothing was changed.");
        return Abort(error.WithLimit(RedisLimit.ScriptMessages));
    }

    /// <summary>A command that lacks a page has changed nothing, so it can be repeated once the page is loaded.</summary>
    private RespValue RunWithPages(RedisCommand command, CommandArguments arguments)
    {
        // An earlier command of the same EXEC lacked a page, so the whole run must be repeated.
        if (view.Pages is { HasRequests: true }) return Abort(CallResult.NeedsPages);
        while (true)
        {
            var reply = Run(command, arguments);
            if (view.Pages is not { HasRequests: true } pages) return reply;
            if (!ScriptWorkers.IsCurrentThread || !pages.TryLoadRequests()) return Abort(CallResult.NeedsPages);
        }
    }

    /// <summary>Finds a key's stored form. Returns the error with which the run is aborted if it may not use the key.</summary>
    private RespValue? Touch(int database, ReadOnlySpan<byte> name, KeyAccess access, out ReadOnlyMemory<byte> key)
    {
        key = default;
        if (IsAborted) return Error;
        var prefix = Session.Services.Prefixes[database].Span;
        if (!view.TryFind(prefix, name, out key))
            return HasKey ? AbortForSeveralKeys() : Abort(CallResult.NeedsOtherKey(new TransactionKey(database, [.. prefix, .. name])));
        if (KeyAccessRules.Check(Session, database, key.Span, access) is { } denied) return Abort(denied);

        HasKey = true;
        if (access == KeyAccess.Read) return null;
        Invariant.Assert(call.MayWrite);
        if (writeError is { } error) return Abort(error);
        _hasEffects = true;
        AbortIfIncomplete();
        return Error;
    }
}
