using Lua;

namespace AkkaKv.Node;

/// <summary>A large <c>ARGV</c>, whose items become Lua strings only while the script uses them.</summary>
/// <remarks>
/// A Lua string takes twice the memory of its argument. Indexing, <c>#</c>, <c>ipairs</c> and <c>unpack</c> convert single items. Every
/// other use goes through <see cref="LuaValues.AsTable"/>, which turns the table into an ordinary one, so a script sees no difference.
/// </remarks>
internal sealed class LazyArguments(CommandArguments command, int first, ScriptBudget budget)
{
    /// <summary>The arguments of a smaller command are converted in advance.</summary>
    public const int MinimumBytes = 8 << 20;

    private static readonly LuaTable _metatable = new(0, 2)
    {
        ["__index"] = LuaCall.Define("__index", call => call.Return(call.Run.LazyArguments!.Get(LuaValues.AsNumber(call[1]) ?? 0))),
        ["__newindex"] = LuaCall.Define("__newindex", Assign),
    };

    /// <summary>The latest item, because scripts often use an argument several times in a row.</summary>
    private (double Index, LuaValue Value) _latest;

    public LuaTable Table { get; } = new(0, 0) { Metatable = _metatable };

    public int Count => command.Count - first;

    /// <summary>Null unless the value is a table whose items have not been converted.</summary>
    public static LazyArguments? Of(LuaValue value) =>
        value.Type == LuaValueType.Table && value.Read<LuaTable>().Metatable == _metatable ? ScriptRun.Current.LazyArguments : null;

    public LuaValue Get(double index)
    {
        if (!double.IsInteger(index) || index < 1 || index > Count) return LuaValue.Nil;
        if (index != _latest.Index) _latest = (index, LuaValues.FromBytes(command[first + (int)index - 1].Span, budget));
        return _latest.Value;
    }

    public void ConvertAll()
    {
        for (var index = 1; index <= Count; index++) Table[index] = Get(index);
        Table.Metatable = null;
    }

    private static int Assign(LuaCall call)
    {
        LuaTables.Set(call, call.WritableTable(0), call[1], call[2]);
        return call.Return();
    }
}
