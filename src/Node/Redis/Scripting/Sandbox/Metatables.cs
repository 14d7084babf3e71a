using Lua;

namespace AkkaKv.Node;

/// <summary>
/// Metatables with the rules of Lua 5.1. The VM never sees a script's metatable: it sees one dispatcher, whose functions look up the real
/// handler and call it. That counts every metamethod toward the depth limit. It also avoids the VM's own calls of Lua handlers, which
/// compute a wrong stack position for a handler with variable arguments and then access memory without a bounds check.
/// </summary>
internal static class Metatables
{
    private const int ChainLimit = 100;

    private static readonly LuaTable _dispatcher = CreateDispatcher();

    /// <summary>What <c>getmetatable</c> shows for a string.</summary>
    private static readonly LuaTable _ofStrings = LuaTables.ReadOnly(LuaTables.WithField("__index", StringFunctions.Library));

    private static readonly LuaTable _ofGlobals = LuaTables.ReadOnly(new LuaTable(0, 0));

    public static bool IsDispatcher(LuaTable metatable) => metatable == _dispatcher;

    public static LuaTable? Get(ScriptRun run, LuaValue value) => LuaValues.AsTable(value) switch
    {
        null => value.Type == LuaValueType.String ? _ofStrings : null,
        var table when table.Metatable == _dispatcher => run.Metatables[table],
        var table => table == run.Globals ? _ofGlobals : null,
    };

    public static void Set(ScriptRun run, LuaTable table, LuaTable? metatable)
    {
        table.Metatable = metatable is null ? null : _dispatcher;
        if (metatable is not null) run.Metatables[table] = metatable;
    }

    /// <summary>A field of the value's metatable; nil if there is none.</summary>
    public static LuaValue Handler(ScriptRun run, LuaValue value, string name) =>
        Get(run, value) is { } metatable ? LuaTables.Contents(metatable)[name] : default;

    /// <summary>The handler of the first operand, or else that of the second.</summary>
    public static LuaValue Handler(ScriptRun run, LuaValue left, LuaValue right, string name) =>
        Handler(run, left, name) is { Type: not LuaValueType.Nil } handler ? handler : Handler(run, right, name);

    /// <summary><c>target[key]</c></summary>
    public static LuaValue Index(LuaCall call, LuaValue target, LuaValue key)
    {
        for (var step = 0; step < ChainLimit; step++)
        {
            var table = LuaValues.AsTable(target);
            if (table is not null && LuaTables.Contents(table).TryGetValue(key, out var value)) return value;
            var handler = Handler(call.Run, target, "__index");
            if (handler.Type == LuaValueType.Function) return call.Invoke(handler, target, key);
            if (handler.Type == LuaValueType.Nil) return table is not null ? default : throw CannotIndex(call, target);
            call.Budget.Step(LuaValues.AsString(key)?.Length ?? 1);
            target = handler;
        }
        throw call.Error("loop in gettable");
    }

    /// <summary><c>left &lt; right</c></summary>
    public static bool IsLess(LuaCall call, LuaValue left, LuaValue right)
    {
        if (LuaValues.AsNumber(left) is { } x && LuaValues.AsNumber(right) is { } y) return x < y;
        if (LuaValues.AsString(left) is not { } first || LuaValues.AsString(right) is not { } second)
            return Compare(call, left, right, "__lt") ?? throw CannotCompare(call, left, right);
        call.Budget.Step(first.Length);
        return string.CompareOrdinal(first, second) < 0;
    }

    /// <summary>Applies the handler of an arithmetic operator to the two arguments.</summary>
    public static int Compute(LuaCall call, string name)
    {
        var handler = Handler(call.Run, call[0], call[1], name);
        if (handler.Type != LuaValueType.Nil) return call.Return(call.Invoke(handler, call[0], call[1]));
        var culprit = LuaValues.ToNumber(call[0]) is null ? call[0] : call[1];
        throw call.Error($"attempt to perform arithmetic on a {LuaValues.TypeName(culprit)} value");
    }

    private static LuaTable CreateDispatcher()
    {
        var dispatcher = new LuaTable(0, 16);
        Add("__index", call => call.Return(Index(call, call[0], call[1])));
        Add("__newindex", Assign);
        Add("__call", Call);
        Add("__eq", call => Condition(call, Compare(call, call[0], call[1], "__eq") ?? false));
        Add("__lt", call => Condition(call, IsLess(call, call[0], call[1])));
        Add("__le", call => Condition(call, Compare(call, call[0], call[1], "__le") ?? !Compare(call, call[1], call[0], "__lt")
            ?? throw CannotCompare(call, call[0], call[1])));
        foreach (var name in new[] { "__add", "__sub", "__mul", "__div", "__pow", "__unm" })
            Add(name, call => Compute(call, name));
        return dispatcher;

        void Add(string name, NativeFunction function) => dispatcher[name] = LuaCall.Define(name, function);

        // The VM leaves a comparison's result on the stack, so false is returned as no value.
        static int Condition(LuaCall call, bool result) => result ? call.Return(true) : call.Return();
    }

    private static int Assign(LuaCall call)
    {
        var (target, key, value) = (call[0], call[1], call[2]);
        for (var step = 0; step < ChainLimit; step++)
        {
            var table = LuaValues.AsTable(target) ?? throw CannotIndex(call, target);
            if (LuaTables.IsReadOnly(table)) throw call.Error(LuaTables.ReadOnlyMessage);
            var handler = table.TryGetValue(key, out _) ? default : Handler(call.Run, target, "__newindex");
            if (handler.Type is LuaValueType.Nil or LuaValueType.Function)
            {
                if (handler.Type == LuaValueType.Nil) LuaTables.Set(call, table, key, value);
                else call.Invoke(handler, target, key, value);
                return call.Return();
            }
            call.Budget.Step(LuaValues.AsString(key)?.Length ?? 1);
            target = handler;
        }
        throw call.Error("loop in settable");
    }

    private static int Call(LuaCall call)
    {
        var handler = Handler(call.Run, call[0], "__call");
        if (handler.Type != LuaValueType.Function) throw call.Error("attempt to call a table value");
        var stack = call.State.Stack;
        stack.Push(handler);
        stack.PushRange(call.Arguments);
        call.Run.Call(call.State, call.Base + call.Count);
        return call.Return(stack.AsSpan()[(call.Base + call.Count)..]);
    }

    /// <summary>Null unless both operands have the same handler.</summary>
    private static bool? Compare(LuaCall call, LuaValue left, LuaValue right, string name)
    {
        var handler = Handler(call.Run, left, name);
        if (handler.Type == LuaValueType.Nil || handler != Handler(call.Run, right, name)) return null;
        return call.Invoke(handler, left, right).ToBoolean();
    }

    private static LuaError CannotIndex(LuaCall call, LuaValue value) =>
        call.Error($"attempt to index a {LuaValues.TypeName(value)} value");

    private static LuaError CannotCompare(LuaCall call, LuaValue left, LuaValue right) => call.Error(left.Type == right.Type
        ? $"attempt to compare two {LuaValues.TypeName(left)} values"
        : $"attempt to compare {LuaValues.TypeName(left)} with {LuaValues.TypeName(right)}");
}
