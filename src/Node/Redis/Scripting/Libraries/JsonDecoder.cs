using System.Buffers;
using System.Globalization;
using System.Text;
using Lua;

namespace AkkaKv.Node;

/// <summary><c>cjson.decode</c>. Errors name tokens as Redis does, for example <c>T_OBJ_END</c>.</summary>
internal sealed class JsonDecoder(LuaCall call, string json)
{
    private static readonly SearchValues<char> _wordCharacters =
        SearchValues.Create("+-.0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz");

    private static readonly LuaTable _arrayMetatable = LuaTables.ReadOnly(LuaTables.WithField(JsonFunctions.ArrayMarker, true));

    private int _next;

    // The current token: its name, its position, and its value if it is a string, number, Boolean or null.
    private string _token = "";
    private int _start;
    private LuaValue _value;

    public LuaValue Decode()
    {
        Advance();
        var value = ReadValue(depth: 1);
        return _token == "T_END" ? value : throw Expected("the end");
    }

    /// <summary>Reads the value that starts at the current token, and advances past it.</summary>
    private LuaValue ReadValue(int depth)
    {
        var value = _token switch
        {
            "T_OBJ_BEGIN" or "T_ARR_BEGIN" when depth > call.Run.Json.DecodeDepth =>
                throw call.Error($"Found too many nested data structures ({depth}) at character {_next}"),
            "T_OBJ_BEGIN" => ReadObject(depth),
            "T_ARR_BEGIN" => ReadArray(depth),
            _ => _value.Type != LuaValueType.Nil ? _value : throw Expected("value"),
        };
        Advance();
        return value;
    }

    private LuaTable ReadObject(int depth)
    {
        var table = new LuaTable(0, 0);
        if (Advance() == "T_OBJ_END") return table;
        for (; ; Advance())
        {
            var key = _token == "T_STRING" ? _value : throw Expected("object key string");
            if (Advance() != "T_COLON") throw Expected("colon");
            Advance();
            table[key] = ReadValue(depth + 1);
            if (_token != "T_COMMA") return _token == "T_OBJ_END" ? table : throw Expected("comma or object end");
        }
    }

    private LuaTable ReadArray(int depth)
    {
        var table = new LuaTable(0, 0);
        if (call.Run.Json.MarksArrays) Metatables.Set(call.Run, table, _arrayMetatable);
        if (Advance() == "T_ARR_END") return table;
        for (var index = 1; ; index++, Advance())
        {
            LuaTables.Set(call, table, index, ReadValue(depth + 1));
            if (_token != "T_COMMA") return _token == "T_ARR_END" ? table : throw Expected("comma or array end");
        }
    }

    private string Advance()
    {
        call.Budget.Step(16);
        while (_next < json.Length && json[_next] is ' ' or '\t' or '\r' or '\n') _next++;
        (_start, _value) = (_next, default);
        return _token = _next == json.Length ? "T_END" : json[_next++] switch
        {
            '{' => "T_OBJ_BEGIN",
            '}' => "T_OBJ_END",
            '[' => "T_ARR_BEGIN",
            ']' => "T_ARR_END",
            ':' => "T_COLON",
            ',' => "T_COMMA",
            '"' => ScanString(),
            _ => ScanWord(),
        };
    }

    private string ScanWord()
    {
        var word = json.AsSpan(_start);
        if (word.IndexOfAnyExcept(_wordCharacters) is >= 0 and var end) word = word[..end];
        _next = _start + word.Length;
        _value = word switch
        {
            "true" => true,
            "false" => false,
            "null" => JsonFunctions.Null,
            _ => LuaNumbers.Parse(word) ?? LuaValue.Nil,
        };
        return _value.Type switch
        {
            LuaValueType.Nil => word is ['-' or (>= '0' and <= '9'), ..] ? "invalid number" : "invalid token",
            LuaValueType.Boolean => "T_BOOLEAN",
            LuaValueType.Number => "T_NUMBER",
            _ => "T_NULL",
        };
    }

    private string ScanString()
    {
        for (LuaBuffer? text = null; json.AsSpan(_next).IndexOfAny('"', '\\') is >= 0 and var length;)
        {
            var plain = json.AsSpan(_next, length);
            call.Budget.ReserveString(length);
            _next += length + 1;
            if (json[_next - 1] == '"')
            {
                _value = text?.Append(plain).ToString() ?? plain.ToString();
                return "T_STRING";
            }
            if (ScanEscape((text ??= new LuaBuffer(call.Budget)).Append(plain)) is { } error) return error;
        }
        _start = json.Length;
        return "unexpected end of string";
    }

    /// <summary>Returns the name of the error, if there is one.</summary>
    private string? ScanEscape(LuaBuffer text)
    {
        var start = _next - 1;
        if (_next < json.Length && "\"\\/bfnrt".IndexOf(json[_next]) is >= 0 and var escape)
        {
            text.Append("\"\\/\b\f\n\r\t"[escape]);
            _next++;
            return null;
        }
        Rune rune = default;
        if (UnitAt(start) is { } unit && (Rune.TryCreate(unit, out rune) || Rune.TryCreate(unit, UnitAt(start + 6) ?? '\0', out rune)))
        {
            Span<byte> bytes = stackalloc byte[4];
            foreach (var value in bytes[..rune.EncodeToUtf8(bytes)]) text.Append((char)value);
            _next = start + (6 * rune.Utf16SequenceLength);
            return null;
        }
        _start = start;
        return json.AsSpan(_next) is ['u', ..] ? "invalid unicode escape code" : "invalid escape code";
    }

    private char? UnitAt(int index) =>
        json.AsSpan(index) is ['\\', 'u', _, _, _, _, ..] escape
        && ushort.TryParse(escape[2..6], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var unit) ? (char)unit : null;

    private LuaError Expected(string what) => call.Error($"Expected {what} but found {_token} at character {_start + 1}");
}
