using System.Text;
using Lua;

namespace AkkaKv.Node;

/// <summary>The conversions of Lua 5.1. A Lua string holds one byte in each character.</summary>
internal static class LuaValues
{
    public static string TypeName(LuaValue value) => value.Type == LuaValueType.LightUserData ? "userdata" : value.TypeToString();

    /// <summary>A table for raw access; null for other values.</summary>
    public static LuaTable? AsTable(LuaValue value)
    {
        if (value.Type != LuaValueType.Table) return null;
        var table = value.Read<LuaTable>();
        LazyTable.Of(value)?.ConvertAll(table);
        return table;
    }

    public static string? AsString(LuaValue value) => value.Type == LuaValueType.String ? value.Read<string>() : null;

    public static double? AsNumber(LuaValue value) => value.Type == LuaValueType.Number ? value.Read<double>() : null;

    /// <summary>A string, or a number as a string; otherwise null.</summary>
    public static string? ToText(LuaValue value) => AsNumber(value) is { } number ? LuaNumbers.Format(number) : AsString(value);

    /// <summary>A number, or a string as a number; otherwise null.</summary>
    public static double? ToNumber(LuaValue value) => AsString(value) is { } text ? LuaNumbers.Parse(text) : AsNumber(value);

    public static string FromBytes(ReadOnlySpan<byte> bytes, ScriptBudget budget)
    {
        budget.ReserveString(bytes.Length);
        return Encoding.Latin1.GetString(bytes);
    }

    public static byte[] ToBytes(string text, ScriptBudget budget)
    {
        budget.Reserve(text.Length);
        return Encoding.Latin1.GetBytes(text);
    }
}
