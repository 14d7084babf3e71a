using System.Diagnostics.CodeAnalysis;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary><c>EVAL</c>, its variants, and <c>SCRIPT</c>.</summary>
internal static class ScriptCommands
{
    /// <summary><c>SCRIPT KILL</c> ignores scripts that have run for less time, so that it stops only slow ones.</summary>
    private static readonly TimeSpan _slowScriptThreshold = TimeSpan.FromMilliseconds(100);

    private static readonly RespValue _noScript = RespValue.Error("NOSCRIPT No matching script. Please use EVAL.");
    private static readonly RespValue _notBusy = RespValue.Error("NOTBUSY No scripts in execution right now.");

    private static readonly Subcommands _subcommands = new(
        "SCRIPT",
        new("exists", -3, "<sha1> [<sha1> ...]", "Reports whether this node has cached each script.", Exists),
        new("flush", -2, "[ASYNC|SYNC]", "Empties this node's script cache. Requires an admin.", Flush),
        new("kill", 2, "", "Stops this node's slow scripts, and discards their writes. Requires an admin.", Kill),
        new("load", 3, "<script>", "Caches a script on this node, and returns its SHA-1.", Load))
    {
        Unsupported = ["debug"],
    };

    public static IReadOnlyList<RedisCommand> All { get; } =
    [
        Eval("eval", CommandTraits.Write, isByHash: false),
        Eval("eval_ro", CommandTraits.None, isByHash: false),
        Eval("evalsha", CommandTraits.Write, isByHash: true),
        Eval("evalsha_ro", CommandTraits.None, isByHash: true),
        new SessionCommand("script", -2, CommandTraits.None, RunSubcommandAsync),
    ];

    private static ScriptCommand Eval(string name, CommandTraits traits, bool isByHash)
    {
        return new(name, -3, traits, RunAsync) { Prepare = Prepare };

        RespValue? Prepare(RedisSession session, CommandArguments arguments) =>
            TryFind(session.Services.Scripts, arguments, isByHash, out _, out var error) ? null : error;

        ValueTask<RespValue> RunAsync(KeyTransaction transaction, CommandArguments arguments)
        {
            var scripts = transaction.Session.Services.Scripts;
            if (!TryFind(scripts, arguments, isByHash, out var script, out var error)) return new(error);
            if (transaction.IsReadOnly && script.DeclaresWrites == true)
                return new(RespValue.Error("ERR Can not execute a script with write flag using *_ro command."));
            return scripts.RunAsync(script, arguments, transaction);
        }
    }

    /// <summary>Checks the number of keys, and finds or caches the script.</summary>
    private static bool TryFind(
        ScriptService scripts, CommandArguments arguments, bool isByHash, [NotNullWhen(true)] out Script? script, out RespValue error)
    {
        script = null;
        if (!arguments.TryGetInteger(2, out var keys)) error = RedisErrors.NotAnInteger;
        else if (keys > arguments.Count - 3) error = RespValue.Error("ERR Number of keys can't be greater than number of args");
        else if (keys < 0) error = RespValue.Error("ERR Number of keys can't be negative");
        else if (!isByHash) return scripts.TryAdd(arguments[1].Span, out script, out error);
        else (script, error) = (scripts.Cache.Find(arguments.Excerpt(1)), _noScript);
        return script is not null;
    }

    private static ValueTask<RespValue> RunSubcommandAsync(RedisSession session, CommandArguments arguments)
    {
        var (scripts, reply) = (session.Services.Scripts, _subcommands.Run(session, arguments));

        // LOAD has cached the script, but it must also report syntax errors.
        return !reply.IsError && arguments.Is(1, "load"u8) && scripts.TryAdd(arguments[2].Span, out var script, out _)
            ? scripts.CompileAsync(script)
            : new(reply);
    }

    private static RespValue Load(RedisSession session, CommandArguments arguments) =>
        session.Services.Scripts.TryAdd(arguments[2].Span, out var script, out var error) ? RespValue.Bulk(script.Hash) : error;

    private static RespValue Exists(RedisSession session, CommandArguments arguments) => RespValue.Array(
    [
        .. Enumerable.Range(2, arguments.Count - 2)
            .Select(index => RespValue.Integer(session.Services.Scripts.Cache.Find(arguments.Excerpt(index)) is null ? 0 : 1)),
    ]);

    private static RespValue Flush(RedisSession session, CommandArguments arguments)
    {
        if (RequireAdmin(session, "flush") is { } denied) return denied;
        if (arguments.Count > 3 || (arguments.Count == 3 && !arguments.Is(2, "sync"u8) && !arguments.Is(2, "async"u8)))
            return RespValue.Error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
        session.Services.Scripts.Cache.Clear();
        return RespValue.Ok;
    }

    private static RespValue Kill(RedisSession session, CommandArguments arguments) => RequireAdmin(session, "kill")
        ?? (session.Services.Scripts.Workers.Kill(_slowScriptThreshold) ? RespValue.Ok : _notBusy);

    /// <summary>All users share the cache and the workers.</summary>
    private static RespValue? RequireAdmin(RedisSession session, string subcommand) =>
        session.Connection.CheckKey([], AccessRight.Admin) is null
            ? null
            : RespValue.Error($"NOPERM The command 'script|{subcommand}' requires the admin right for all keys.");
}
