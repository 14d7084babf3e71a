using Lua;

namespace AkkaKv.Node;

/// <summary><c>cjson.encode</c></summary>
internal sealed class JsonEncoder(LuaCall call)
{
    private readonly LuaBuffer _json = new(call.Budget);

    public string Encode(LuaValue value)
    {
        Write(value, depth: 1);
        return _json.ToString();
    }

    private void Write(LuaValue value, int depth)
    {
        if (LuaValues.AsString(value) is { } text) WriteString(text);
        else if (LuaValues.AsNumber(value) is { } number) _json.Append(Format(number));
        else if (LuaValues.AsTable(value) is { } table) WriteTable(LuaTables.Contents(table), depth);
        else if (value.Type == LuaValueType.Boolean) _json.Append(value.ToString());
        else if (value.Type == LuaValueType.Nil || value == JsonFunctions.Null) _json.Append("null");
        else throw Unsupported(value, "type not supported");
    }

    private void WriteTable(LuaTable table, int depth)
    {
        if (depth > call.Run.Json.EncodeDepth) throw call.Error($"Cannot serialise, excessive nesting ({depth})");
        call.Budget.Check();
        if (ArrayLength(table) is { } length)
        {
            _json.Append('[');
            for (var index = 1; index <= length; index++)
            {
                if (index > 1) _json.Append(',');
                Write(table[index], depth + 1);
            }
            _json.Append(']');
            return;
        }
        var start = _json.Append('{').Length;
        foreach (var (key, value) in table)
        {
            if (_json.Length > start) _json.Append(',');
            WriteString(LuaValues.AsNumber(key) is { } number
                ? Format(number)
                : LuaValues.AsString(key) ?? throw Unsupported(key, "table key must be a number or string"));
            _json.Append(':');
            Write(value, depth + 1);
        }
        _json.Append('}');
    }

    /// <summary>Null if the table is encoded as an object.</summary>
    private long? ArrayLength(LuaTable table)
    {
        if (table.Metatable is not null && Metatables.Handler(call.Run, table, JsonFunctions.ArrayMarker).ToBoolean())
            return LuaTables.Length(table);
        var (largest, count) = (0.0, 0);
        foreach (var (key, _) in table)
        {
            if (LuaValues.AsNumber(key) is not (>= 1 and var index) || !double.IsInteger(index)) return null;
            (largest, count) = (Math.Max(largest, index), count + 1);
        }
        if (largest <= Math.Max(2 * count, 10)) return count > 0 ? (long)largest : null;
        return call.Run.Json.EncodesSparseArrays ? null : throw Unsupported(table, "excessively sparse array");
    }

    private string Format(double number)
    {
        if (!double.IsFinite(number) && !call.Run.Json.EncodesInvalidNumbers) throw Unsupported(number, "must not be NaN or Inf");
        return call.Run.Json.Precision == 14 ? LuaNumbers.Format(number) : LuaNumbers.Format(number, 'g', call.Run.Json.Precision);
    }

    private void WriteString(string text)
    {
        _json.Append('"');
        foreach (var character in text)
        {
            if ("\"\\/\b\f\n\r\t".IndexOf(character) is >= 0 and var escape) _json.Append('\\').Append("\"\\/bfnrt"[escape]);
            else if (character is < ' ' or '\x7f') _json.Append($"\\u{(int)character:x4}");
            else _json.Append(character);
        }
        _json.Append('"');
    }

    private LuaError Unsupported(LuaValue value, string reason) => call.Error($"Cannot serialise {LuaValues.TypeName(value)}: {reason}");
}
