using AkkaKv.Protocol;
using Lua;

namespace AkkaKv.Node;

/// <summary>The items of a Lua array that become Lua strings only while the script uses them.</summary>
/// <remarks>
/// A Lua string takes over twice the memory of its bytes. Indexing, <c>#</c>, <c>ipairs</c> and <c>unpack</c> convert single items. Every
/// other use goes through <see cref="LuaValues.AsTable"/>, which turns the table into an ordinary one, so a script sees no difference.
/// </remarks>
internal abstract class LazyTable
{
    private static readonly LuaTable _metatable = new(0, 2)
    {
        ["__index"] = LuaCall.Define("__index", Index),
        ["__newindex"] = LuaCall.Define("__newindex", Assign),
    };

    public abstract int Count { get; }

    /// <summary>The memory that counts toward the script's limit.</summary>
    public abstract long HeldBytes { get; }

    /// <summary>True if the script keeps reading the same items, so that converting all of them once takes less time.</summary>
    protected virtual bool IsReadRepeatedly => false;

    /// <summary>Null unless the value is a table whose items have not been converted.</summary>
    public static LazyTable? Of(LuaValue value)
    {
        if (value.Type != LuaValueType.Table || value.Read<LuaTable>().Metatable != _metatable) return null;
        ScriptRun.Current.LazyTables.TryGetValue(value.Read<LuaTable>(), out var items);
        Invariant.Assert(items is not null);
        return items;
    }

    /// <summary>Creates the table that the script sees.</summary>
    public LuaTable ToTable(ScriptRun run)
    {
        var table = new LuaTable(0, 0) { Metatable = _metatable };
        run.LazyTables.Add(table, this);
        return table;
    }

    /// <param name="index">Counts from 1.</param>
    public LuaValue Get(double index) =>
        double.IsInteger(index) && index >= 1 && index <= Count ? Convert((int)index - 1, ScriptRun.Current.Budget) : LuaValue.Nil;

    /// <summary>Makes the result of <see cref="ToTable"/> an ordinary table.</summary>
    public void ConvertAll(LuaTable table)
    {
        for (var index = 1; index <= Count; index++) table[index] = Get(index);
        table.Metatable = null;
        ScriptRun.Current.LazyTables.Remove(table);
    }

    /// <summary>Converts the item at a position that counts from 0.</summary>
    protected abstract string Convert(int position, ScriptBudget budget);

    private static int Index(LuaCall call)
    {
        var items = Of(call[0])!;
        if (items.IsReadRepeatedly) items.ConvertAll(call[0].Read<LuaTable>());
        return call.Return(items.Get(LuaValues.AsNumber(call[1]) ?? 0));
    }

    private static int Assign(LuaCall call)
    {
        LuaTables.Set(call, call.WritableTable(0), call[1], call[2]);
        return call.Return();
    }
}
