using Lua;

namespace AkkaKv.Node;

/// <summary>The functions that <see cref="BytecodeRewriter"/> calls in place of instructions.</summary>
internal static class LuaOperators
{
    public static LuaFunction Concatenate { get; } = LuaCall.Define("..", ConcatenateOperands);

    public static LuaFunction Length { get; } = LuaCall.Define("#", call => call.Return(call[0].Type switch
    {
        LuaValueType.String => call.Text(0).Length,
        LuaValueType.Table => new LuaSequence(call, 0).Length,
        _ => throw call.Error($"attempt to get length of a {LuaValues.TypeName(call[0])} value"),
    }));

    public static LuaFunction Modulo { get; } = LuaCall.Define("%", call =>
        LuaValues.ToNumber(call[0]) is { } x && LuaValues.ToNumber(call[1]) is { } y
            ? call.Return(x - (Math.Floor(x / y) * y))
            : Metatables.Compute(call, "__mod"));

    /// <summary>Takes the table and the key of an assignment.</summary>
    public static LuaFunction BeforeAssignment { get; } = LuaCall.Define("=", call =>
    {
        if (LuaValues.AsTable(call[0]) is { } table) LuaTables.CheckAssignment(call, table, call[1]);
        return call.Return();
    });

    public static LuaFunction Nothing { get; } = LuaCall.Define("...", call => call.Return());

    /// <summary>Works from the right, and joins each run of strings and numbers in one step.</summary>
    private static int ConcatenateOperands(LuaCall call)
    {
        var (result, next) = (call[call.Count - 1], call.Count - 2);
        while (next >= 0)
        {
            if (!IsText(call[next]) || !IsText(result))
            {
                var handler = Metatables.Handler(call.Run, call[next], result, "__concat");
                if (handler.Type == LuaValueType.Nil)
                    throw call.Error($"attempt to concatenate a {LuaValues.TypeName(IsText(call[next]) ? result : call[next])} value");
                result = call.Invoke(handler, call[next--], result);
                continue;
            }
            var last = next;
            while (next >= 0 && IsText(call[next])) next--;
            var parts = new string[last - next + 1];
            long length = 0;
            for (var index = 0; index < parts.Length; index++)
                length += (parts[index] = LuaValues.ToText(index < parts.Length - 1 ? call[next + 1 + index] : result)!).Length;
            call.Budget.ReserveString(length);
            result = string.Concat(parts);
        }
        return call.Return(result);
    }

    private static bool IsText(LuaValue value) => value.Type is LuaValueType.String or LuaValueType.Number;
}
