using Lua;
using Lua.Runtime;

namespace AkkaKv.Node;

/// <summary>The global functions of Lua 5.1 that Redis offers.</summary>
internal static class BaseFunctions
{
    private static readonly LuaFunction _next = LuaCall.Define("next", Next);

    private static readonly LuaFunction _nextItem = LuaCall.Define("ipairs", call =>
        new LuaSequence(call, 0)[call.Number(1) + 1] is { Type: not LuaValueType.Nil } item
            ? call.Return(call.Number(1) + 1, item)
            : call.Return());

    public static IReadOnlyList<(string, NativeFunction)> All { get; } =
    [
        ("assert", Assert),
        ("collectgarbage", call => call.Return(0)),
        ("error", Error),
        ("gcinfo", call => call.Return(0)),
        ("getmetatable", GetMetatable),
        ("ipairs", call => Iterate(call, _nextItem, 0)),
        ("loadstring", LoadString),
        ("next", Next),
        ("pairs", call => Iterate(call, _next, LuaValue.Nil)),
        ("pcall", ProtectedCall),
        ("rawequal", call => call.Return(call.Any(0) == call.Any(1))),
        ("rawget", call => call.Return(LuaTables.Get(call.Table(0), call.Any(1)))),
        ("rawset", RawSet),
        ("select", Select),
        ("setmetatable", SetMetatable),
        ("tonumber", ToNumber),
        ("tostring", ToText),
        ("type", call => call.Return(LuaValues.TypeName(call.Any(0)))),
        ("unpack", Unpack),
        ("xpcall", ProtectedCallWithHandler),
    ];

    private static int Assert(LuaCall call) =>
        call.Any(0).ToBoolean() ? call.Return(call.Arguments) : throw call.Error(call.Has(1) ? call.Text(1) : "assertion failed!");

    private static int Error(LuaCall call)
    {
        var level = (int)Math.Clamp(call.Integer(1, 1), 0, int.MaxValue);
        throw level > 0 && LuaValues.ToText(call[0]) is { } message ? call.Error(message, level) : call.Raise(call[0]);
    }

    private static int ProtectedCall(LuaCall call)
    {
        call.Any(0);
        if (call.Run.TryCall(call.State, call.Base) is not { ErrorObject: var error }) return ReturnSuccess(call);

        // As in Redis, an error reply that was raised by redis.call is caught as its text.
        return call.Return(false, LuaValues.AsTable(error)?["err"] is { Type: LuaValueType.String } text ? text : error);
    }

    private static int ProtectedCallWithHandler(LuaCall call)
    {
        var (handler, stack) = (call.Any(1), call.State.Stack);
        stack.PopUntil(call.Base + 1);
        call.Run.HeldValues.Push(handler);
        var error = call.Run.TryCall(call.State, call.Base);
        call.Run.HeldValues.Pop();
        if (error is null) return ReturnSuccess(call);

        stack.PushRange(handler, error.ErrorObject);
        call.Budget.Memory.CallbackDepth++;
        var handlerError = call.Run.TryCall(call.State, call.Base);
        call.Budget.Memory.CallbackDepth--;
        if (handlerError is not null) return call.Return(false, "error in error handling");
        return call.Return(false, stack.Count > call.Base ? stack[call.Base] : default);
    }

    private static int ReturnSuccess(LuaCall call) => call.Return([true, .. call.State.Stack.AsSpan()[call.Base..]]);

    private static int GetMetatable(LuaCall call)
    {
        if (Metatables.Get(call.Run, call.Any(0)) is not { } metatable) return call.Return(LuaValue.Nil);
        return call.Return(metatable.TryGetValue("__metatable", out var substitute) ? substitute : metatable);
    }

    private static int SetMetatable(LuaCall call)
    {
        var table = call.WritableTable(0);
        if (call.Count < 2 || call[1].Type is not (LuaValueType.Nil or LuaValueType.Table))
            throw call.BadArgument(1, "nil or table expected");
        if (Metatables.Handler(call.Run, table, "__metatable").Type != LuaValueType.Nil)
            throw call.Error("cannot change a protected metatable");
        Metatables.Set(call.Run, table, LuaValues.AsTable(call[1]));
        return call.Return(table);
    }

    private static int Iterate(LuaCall call, LuaFunction iterator, LuaValue start)
    {
        if (call[0].Type != LuaValueType.Table) throw call.BadType(0, "table");
        return call.Return(iterator, call[0], start);
    }

    private static int Next(LuaCall call) =>
        call.Table(0).TryGetNext(call[1], out var entry) ? call.Return(entry.Key, entry.Value) : call.Return(LuaValue.Nil);

    private static int RawSet(LuaCall call)
    {
        LuaTables.Set(call, call.WritableTable(0), call.Any(1), call.Any(2));
        return call.Return(call[0]);
    }

    private static int LoadString(LuaCall call)
    {
        var source = call.Text(0);
        if (source.Length > call.Budget.Settings.SizeLimitBytes) return call.Return(LuaValue.Nil, "the source is too long");
        var name = call.Has(1) ? call.Text(1) : source;
        var line = name.AsSpan(0, Math.Min(name.Length, 43));
        if (line.IndexOfAny('\r', '\n') is >= 0 and var end) line = line[..end];
        name = line is ['=' or '@', ..] ? line[1..].ToString() : $"[string \"{line}{(line.Length < name.Length ? "..." : "")}\"]";
        call.Budget.Check();
        var allocated = call.Budget.Memory.AllocatedBytes;
        if (!LuaCompiler.TryCompile(source, name, out var function, out var error)) return call.Return(LuaValue.Nil, error);
        call.Budget.Memory.KeepSince(allocated);
        return call.Return(new LuaClosure(call.State, function, call.Run.Globals));
    }

    private static int Select(LuaCall call)
    {
        if (LuaValues.AsString(call[0]) is ['#', ..]) return call.Return(call.Count - 1);
        var index = call.Integer(0);
        index = index < 0 ? call.Count + index : Math.Min(index, call.Count);
        return index >= 1 ? call.Return(call.Arguments[(int)index..]) : throw call.BadArgument(0, "index out of range");
    }

    private static int ToNumber(LuaCall call)
    {
        var number = call.Integer(1, 10) switch
        {
            10 => LuaValues.ToNumber(call.Any(0)),
            >= 2 and <= 36 and var radix => LuaNumbers.ParseInteger(call.Text(0), (int)radix),
            _ => throw call.BadArgument(1, "base out of range"),
        };
        return call.Return(number ?? LuaValue.Nil);
    }

    private static int ToText(LuaCall call)
    {
        var value = call.Any(0);
        if (LuaValues.ToText(value) is { } text) return call.Return(text);
        if (value.Type is LuaValueType.Nil or LuaValueType.Boolean) return call.Return(value.ToString());
        if (value == JsonFunctions.Null) return call.Return("userdata: (nil)");
        if (Metatables.Handler(call.Run, value, "__tostring") is { Type: not LuaValueType.Nil } handler)
            return call.Return(call.Invoke(handler, value));
        call.Run.ObjectIds.TryAdd(value, call.Run.ObjectIds.Count + 1);
        return call.Return($"{LuaValues.TypeName(value)}: 0x{call.Run.ObjectIds[value]:x8}");
    }

    private static int Unpack(LuaCall call)
    {
        var table = new LuaSequence(call, 0);
        var (first, last) = (call.Integer(1, 1), call.Integer(2, table.Length));
        if (last - first >= LuaCall.ResultLimit) throw call.Error("too many results to unpack");
        var stack = call.State.Stack;
        for (var index = first; index <= last; index++) stack.Push(table[index]);
        return call.Return(stack.AsSpan()[(call.Base + call.Count)..]);
    }
}
