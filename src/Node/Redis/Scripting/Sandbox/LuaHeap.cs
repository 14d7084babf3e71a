using System.Reflection;
using System.Runtime.CompilerServices;
using Lua;
using Lua.Runtime;

namespace AkkaKv.Node;

/// <summary>Measures the values that a script without coroutines can reach, with the object sizes of LuaCSharp 0.5.8.</summary>
/// <remarks>A table keeps its capacity and the keys of removed entries. Only reflection reveals those.</remarks>
internal sealed class LuaHeap
{
    private const int StringBytes = 28;
    private const int TableBytes = 128;
    private const int HashPartBytes = 48;
    private const int HashEntryBytes = 52;
    private const int FunctionBytes = 256;
    private const int UpValueBytes = 72;

    /// <summary>A shorter string counts once for each reference, because remembering it would take about as much memory.</summary>
    private const int TrackedStringLength = 64;

    private const BindingFlags AnyField = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    private static readonly FieldInfo _hashPart = typeof(LuaTable).GetField("dictionary", AnyField)!;
    private static readonly FieldInfo _entries = _hashPart.FieldType.GetField("_entries", AnyField)!;
    private static readonly FieldInfo _entryCount = _hashPart.FieldType.GetField("_count", AnyField)!;
    private static readonly FieldInfo _entryKey = _entries.FieldType.GetElementType()!.GetField("keyObject", AnyField)!;

    private readonly HashSet<object> _seen = new(ReferenceEqualityComparer.Instance);
    private readonly Stack<object> _pending = [];
    private long _bytes;

    public static long Measure(ScriptRun run, LuaState state)
    {
        var heap = new LuaHeap();
        heap.AddRoots(run, state);
        while (heap._pending.TryPop(out var next))
        {
            if (next is LuaTable table) heap.Scan(table);
            else heap.Scan((LuaFunction)next);
        }

        return heap._bytes;
    }

    private void AddRoots(ScriptRun run, LuaState state)
    {
        Add(run.Globals);
        AddAll(state.Stack.GetBuffer());
        foreach (var frame in state.GetCallStackFrames()) Add(frame.Function);
        foreach (var value in run.HeldValues) Add(value);
        foreach (var value in run.ObjectIds.Keys) Add(value);
        foreach (var (table, metatable) in run.Metatables) AddAll([table, metatable]);
        _bytes += (long)run.ObjectIds.Capacity * HashEntryBytes;
    }

    private void AddAll(ReadOnlySpan<LuaValue> values)
    {
        _bytes += (long)values.Length * Unsafe.SizeOf<LuaValue>();
        foreach (var value in values) Add(value);
    }

    private void Add(LuaValue value)
    {
        if (value.Type == LuaValueType.String) AddObject(value.Read<string>());
        else if (value.Type == LuaValueType.Table) AddObject(value.Read<LuaTable>());
        else if (value.Type == LuaValueType.Function) AddObject(value.Read<LuaFunction>());
    }

    private void AddObject(object? value)
    {
        if (value is string text && (text.Length < TrackedStringLength || _seen.Add(text)))
            _bytes += StringBytes + ((long)text.Length * sizeof(char));
        else if (value is LuaTable or LuaFunction && _seen.Add(value))
            _pending.Push(value);
    }

    private void Scan(LuaFunction function)
    {
        _bytes += FunctionBytes;
        if (function is CSharpClosure native) AddAll(native.UpValues);
        if (function is not LuaClosure closure) return;
        _bytes += closure.UpValues.Length * UpValueBytes;
        foreach (var upValue in closure.UpValues) Add(upValue.GetValue());
    }

    private void Scan(LuaTable table)
    {
        _bytes += TableBytes + ((long)table.GetArraySpan().Length * Unsafe.SizeOf<LuaValue>());
        _bytes += LazyTable.Of(table)?.HeldBytes ?? 0;
        AddObject(table.Metatable);
        var hashedCount = 0;
        foreach (var entry in table)
        {
            Add(entry.Value);
            hashedCount++;
        }

        foreach (var item in table.GetArraySpan())
        {
            if (item.Type != LuaValueType.Nil) hashedCount--;
        }

        var hashPart = _hashPart.GetValue(table);
        if (_entries.GetValue(hashPart) is not Array entries) return;
        _bytes += HashPartBytes + ((long)entries.Length * HashEntryBytes);
        var usedCount = (int)_entryCount.GetValue(hashPart)!;
        if (usedCount == hashedCount)
        {
            foreach (var entry in table) Add(entry.Key);
        }
        else
        {
            for (var index = 0; index < usedCount; index++) AddObject(_entryKey.GetValue(entries.GetValue(index)));
        }
    }
}
