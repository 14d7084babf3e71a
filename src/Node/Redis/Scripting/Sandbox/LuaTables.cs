using System.Numerics;
using System.Runtime.CompilerServices;
using Lua;

namespace AkkaKv.Node;

/// <summary>Raw access to tables. A read-only table is an empty proxy whose metatable refers to its contents.</summary>
internal static class LuaTables
{
    private const int FirstArrayLength = 8;

    public const string ReadOnlyMessage = "Attempt to modify a readonly table";

    private static readonly LuaFunction _rejectAssignment = LuaCall.Define("assignment", call => throw call.Error(ReadOnlyMessage));

    /// <summary>A read-only table of functions and constants, which may be shared between threads.</summary>
    public static LuaTable Library(
        IEnumerable<(string Name, NativeFunction Function)> functions, params ReadOnlySpan<(string Name, LuaValue Value)> constants)
    {
        var contents = new LuaTable(0, 0);
        foreach (var (name, function) in functions) contents[name] = LuaCall.Define(name, function);
        foreach (var (name, value) in constants) contents[name] = value;
        return ReadOnly(contents);
    }

    public static LuaTable ReadOnly(LuaTable contents) =>
        new(0, 0) { Metatable = new LuaTable(0, 2) { ["__index"] = contents, ["__newindex"] = _rejectAssignment } };

    public static bool IsReadOnly(LuaTable table) => table.Metatable is { } metatable && !Metatables.IsDispatcher(metatable);

    public static LuaTable Contents(LuaTable table) => IsReadOnly(table) ? table.Metatable!["__index"].Read<LuaTable>() : table;

    public static LuaTable WithField(string name, LuaValue value) => new(0, 1) { [name] = value };

    public static LuaTable NewArray(int length, ScriptBudget budget)
    {
        budget.Reserve((long)length * Unsafe.SizeOf<LuaValue>());
        return new LuaTable(length, 0);
    }

    public static LuaValue Get(LuaTable table, LuaValue key) => table.TryGetValue(key, out var value) ? value : default;

    public static void Set(LuaCall call, LuaTable table, LuaValue key, LuaValue value)
    {
        CheckAssignment(call, table, key);
        table[key] = value;
    }

    /// <summary>Checks the key, and reserves memory if the table's array may grow.</summary>
    public static void CheckAssignment(LuaCall call, LuaTable table, LuaValue key)
    {
        if (key.Type == LuaValueType.Nil) throw call.Error("table index is nil");
        call.Budget.Step(16);
        if (LuaValues.AsNumber(key) is not { } index) return;
        if (double.IsNaN(index)) throw call.Error("table index is NaN");
        var capacity = table.GetArraySpan().Length;
        if (!double.IsInteger(index) || index < Math.Max(capacity, 1) || index > Math.Max(2L * capacity, FirstArrayLength)) return;

        // From its last slot on, the array also takes over the consecutive keys of the hash part.
        var length = (long)index;
        for (; table.TryGetValue(length + 1, out _); length++) call.Budget.Step();
        if (length > capacity) call.Budget.Reserve((long)BitOperations.RoundUpToPowerOf2((ulong)length) * Unsafe.SizeOf<LuaValue>());
    }

    /// <summary>The result of <c>#</c>: an index that has a value and is followed by nil, found by binary search.</summary>
    public static long Length(LuaTable table)
    {
        var array = table.GetArraySpan();
        long present = 0, absent = array.Length;
        if (array is [] or [.., { Type: not LuaValueType.Nil }])
        {
            for ((present, absent) = (array.Length, array.Length + 1); Has(absent); absent *= 2)
            {
                present = absent;

                // Only a table that was built for this purpose has every power of two.
                if (absent > int.MaxValue) return table.ArrayLength;
            }
        }
        while (absent - present > 1)
        {
            var middle = (present + absent) / 2;
            if (Has(middle)) present = middle;
            else absent = middle;
        }
        return present;

        bool Has(long index) => table.TryGetValue(index, out _);
    }
}
