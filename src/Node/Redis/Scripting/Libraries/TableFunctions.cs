using System.Runtime.CompilerServices;
using Lua;

namespace AkkaKv.Node;

/// <summary>The <c>table</c> library of Lua 5.1.</summary>
internal static class TableFunctions
{
    public static LuaTable Library { get; } = LuaTables.Library(
    [
        ("concat", Concatenate),
        ("foreach", call => ForEach(call, key => call.Table(0).TryGetNext(key, out var entry) ? entry.Key : default)),
        ("foreachi", ForEachItem),
        ("getn", call => call.Return(LuaTables.Length(call.Table(0)))),
        ("insert", Insert),
        ("maxn", LargestIndex),
        ("remove", Remove),
        ("sort", Sort),
    ]);

    private static int Concatenate(LuaCall call)
    {
        var (table, separator, text) = (call.Table(0), call.Has(1) ? call.Text(1) : "", new LuaBuffer(call.Budget));
        for (long index = call.Integer(2, 1), last = call.Integer(3, LuaTables.Length(table)); index <= last; index++)
        {
            text.Append(LuaValues.ToText(table[index])
                ?? throw call.Error($"invalid value ({LuaValues.TypeName(table[index])}) at index {index} in table for 'concat'"));
            if (index < last) text.Append(separator);
        }
        return call.Return(text.ToString());
    }

    private static int ForEachItem(LuaCall call)
    {
        var (index, length) = (0L, LuaTables.Length(call.Table(0)));
        return ForEach(call, _ => ++index <= length ? index : LuaValue.Nil);
    }

    private static int ForEach(LuaCall call, Func<LuaValue, LuaValue> nextKey)
    {
        var (table, function) = (call.Table(0), call.Function(1));
        for (var key = nextKey(default); key.Type != LuaValueType.Nil; key = nextKey(key))
        {
            call.Budget.Check();
            if (call.Invoke(function, key, table[key]) is { Type: not LuaValueType.Nil } result) return call.Return(result);
        }
        return call.Return();
    }

    private static int Insert(LuaCall call)
    {
        var table = call.WritableTable(0);
        if (call.Count is not (2 or 3)) throw call.Error("wrong number of arguments to 'insert'");
        var end = LuaTables.Length(table) + 1;
        var position = call.Count == 2 ? end : call.Integer(1);
        for (var index = end; index > position; index--) LuaTables.Set(call, table, index, table[index - 1]);
        LuaTables.Set(call, table, position, call[call.Count - 1]);
        return call.Return();
    }

    private static int Remove(LuaCall call)
    {
        var table = call.WritableTable(0);
        var length = LuaTables.Length(table);
        var position = call.Integer(1, length);
        if (position < 1 || position > length) return call.Return();
        var removed = table[position];
        for (var index = position; index <= length; index++) LuaTables.Set(call, table, index, table[index + 1]);
        return call.Return(removed);
    }

    private static int LargestIndex(LuaCall call)
    {
        var largest = 0.0;
        foreach (var (key, _) in call.Table(0)) largest = Math.Max(largest, LuaValues.AsNumber(key) ?? 0);
        return call.Return(largest);
    }

    /// <summary>A merge sort of a copy, which ends even if the comparator is inconsistent or changes the table.</summary>
    private static int Sort(LuaCall call)
    {
        var (table, comparator) = (call.WritableTable(0), call.Has(1) ? call.Function(1) : default);
        var length = LuaTables.Length(table);
        call.Budget.Reserve(2 * length * Unsafe.SizeOf<LuaValue>());
        var (source, target) = (new LuaValue[length], new LuaValue[length]);
        for (var index = 0; index < length; index++, call.Budget.Step()) source[index] = table[index + 1];

        for (var width = 1; width < length; width *= 2, (source, target) = (target, source))
        {
            for (var start = 0; start < length; start += 2 * width)
            {
                var (middle, end) = (Math.Min(start + width, source.Length), Math.Min(start + (2 * width), source.Length));
                for (int index = start, left = start, right = middle; index < end; index++, call.Budget.Step())
                    target[index] = source[left == middle || (right < end && IsLess(source[right], source[left])) ? right++ : left++];
            }
        }
        for (var index = 0; index < length; index++) LuaTables.Set(call, table, index + 1, source[index]);
        return call.Return();

        bool IsLess(LuaValue left, LuaValue right) =>
            comparator.Type == LuaValueType.Nil ? Metatables.IsLess(call, left, right) : call.Invoke(comparator, left, right).ToBoolean();
    }
}
