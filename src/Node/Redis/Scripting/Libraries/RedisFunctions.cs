using Lua;

namespace AkkaKv.Node;

/// <summary>The <c>redis</c> library, which is also called <c>server</c>.</summary>
internal static class RedisFunctions
{
    public static LuaTable Library { get; } = LuaTables.Library(
        [
            ("call", call => RunCommand(call, raisesErrors: true)),
            ("error_reply", ErrorReply),
            ("log", Log),
            ("pcall", call => RunCommand(call, raisesErrors: false)),
            ("replicate_commands", call => call.Return(true)),
            ("set_repl", SetReplication),
            ("setresp", SetProtocol),
            ("sha1hex", Hash),
            ("status_reply", call => call.Return(IsOneString(call) ? LuaTables.WithField("ok", call[0]) : WrongArguments())),
        ],
        ("LOG_DEBUG", 0), ("LOG_VERBOSE", 1), ("LOG_NOTICE", 2), ("LOG_WARNING", 3),
        ("REPL_NONE", 0), ("REPL_AOF", 1), ("REPL_SLAVE", 2), ("REPL_REPLICA", 2), ("REPL_ALL", 3),
        ("REDIS_VERSION", "8.4.0"), ("REDIS_VERSION_NUM", 0x08_04_00));

    private static int RunCommand(LuaCall call, bool raisesErrors)
    {
        var reply = Execute(call);
        var value = RespConversion.ToLua(call.Run, reply);
        return reply.IsError && raisesErrors ? throw call.Raise(value) : call.Return(value);
    }

    private static RespValue Execute(LuaCall call)
    {
        if (call.Count == 0) return RespValue.Error("ERR Please specify at least one argument for this redis lib call");
        var arguments = new ReadOnlyMemory<byte>[call.Count];
        for (var index = 0; index < arguments.Length; index++)
        {
            var text = LuaValues.AsNumber(call[index]) is { } number ? LuaNumbers.FormatExactly(number) : LuaValues.AsString(call[index]);
            if (text is null) return RespValue.Error("ERR Lua redis lib command arguments must be strings or integers");
            arguments[index] = LuaValues.ToBytes(text, call.Budget);
        }

        return call.Budget.RunCommand(call.Run.Commands, new CommandArguments(arguments));
    }

    /// <summary>The first word is the error code. A single word gets the code <c>ERR</c>.</summary>
    private static int ErrorReply(LuaCall call)
    {
        if (!IsOneString(call)) return call.Return(WrongArguments());
        var text = call.Text(0).AsSpan();
        call.Budget.ReserveString(text.Length);
        if (text is ['-', ..]) text = text[1..];
        return call.Return(LuaTables.WithField("err", string.Concat(text.Contains(' ') ? "" : "ERR ", text.TrimEnd("\r\n"))));
    }

    /// <summary>Checks the arguments and discards the message, so that scripts cannot fill or forge the node's log.</summary>
    private static int Log(LuaCall call)
    {
        if (call.Count < 2) throw Failure(call, "redis.log() requires two arguments or more.");
        var level = LuaValues.ToNumber(call[0]) ?? throw Failure(call, "First argument must be a number (log level).");
        return level is > -1 and < 4 ? call.Return() : throw Failure(call, "Invalid log level.");
    }

    /// <summary>Has no effect: every write is replicated.</summary>
    private static int SetReplication(LuaCall call)
    {
        if (call.Count != 1) throw Failure(call, "redis.set_repl() requires one argument.");
        return (LuaValues.ToNumber(call[0]) ?? 0) is > -1 and < 4
            ? call.Return()
            : throw Failure(call, "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
    }

    private static int SetProtocol(LuaCall call)
    {
        if (call.Count != 1) throw Failure(call, "redis.setresp() requires one argument.");
        call.Run.Protocol = (int?)LuaValues.ToNumber(call[0]) is (2 or 3) and var version
            ? version
            : throw Failure(call, "RESP version must be 2 or 3.");
        return call.Return();
    }

    private static int Hash(LuaCall call) => call.Count == 1
        ? call.Return(Script.HashOf(LuaValues.ToBytes(LuaValues.ToText(call[0]) ?? "", call.Budget)))
        : throw Failure(call, "wrong number of arguments");

    private static bool IsOneString(LuaCall call) => call.Count == 1 && call[0].Type == LuaValueType.String;

    private static LuaTable WrongArguments() => LuaTables.WithField("err", "ERR wrong number or type of arguments");

    private static LuaError Failure(LuaCall call, string message) => call.Raise(LuaTables.WithField("err", "ERR " + message));
}
