using System.Buffers;
using Lua;

namespace AkkaKv.Node;

/// <summary>The <c>string</c> library of Lua 5.1, without <c>dump</c>.</summary>
internal static class StringFunctions
{
    private static readonly SearchValues<char> _patternCharacters = SearchValues.Create("^$*+?.([%-");

    public static LuaTable Library { get; } = LuaTables.Library(
    [
        ("byte", Bytes),
        ("char", FromBytes),
        ("find", call => Search(call, isFind: true)),
        ("format", StringFormat.Format),
        ("gfind", MatchAll),
        ("gmatch", MatchAll),
        ("gsub", Substitute),
        ("len", call => call.Return(call.Text(0).Length)),
        ("lower", call => Map(call, (text, index) => char.IsAsciiLetterUpper(text[index]) ? (char)(text[index] + 32) : text[index])),
        ("match", call => Search(call, isFind: false)),
        ("rep", Repeat),
        ("reverse", call => Map(call, (text, index) => text[^(index + 1)])),
        ("sub", Substring),
        ("upper", call => Map(call, (text, index) => char.IsAsciiLetterLower(text[index]) ? (char)(text[index] - 32) : text[index])),
    ]);

    /// <summary>Positions start at 1, and negative ones count from the end.</summary>
    private static long Position(string text, long position) => position < 0 ? Math.Max(text.Length + position + 1, 0) : position;

    private static ReadOnlySpan<char> Slice(string text, long first, long last)
    {
        (first, last) = (Math.Max(Position(text, first), 1), Math.Min(Position(text, last), text.Length));
        return first > last ? [] : text.AsSpan((int)first - 1, (int)(last - first + 1));
    }

    private static int Substring(LuaCall call)
    {
        var slice = Slice(call.Text(0), call.Integer(1), call.Integer(2, -1));
        call.Budget.ReserveString(slice.Length);
        return call.Return(slice.ToString());
    }

    private static int Bytes(LuaCall call)
    {
        var first = call.Integer(1, 1);
        var slice = Slice(call.Text(0), first, call.Integer(2, first));
        if (slice.Length > LuaCall.ResultLimit) throw call.Error("stack overflow (string slice too long)");
        foreach (var character in slice) call.State.Stack.Push((double)character);
        return call.Return(call.State.Stack.AsSpan()[^slice.Length..]);
    }

    private static int FromBytes(LuaCall call)
    {
        var text = new char[call.Count];
        for (var index = 0; index < text.Length; index++)
            text[index] = call.Integer(index) is >= 0 and <= 255 and var code ? (char)code : throw call.BadArgument(index, "invalid value");
        return call.Return(new string(text));
    }

    private static int Map(LuaCall call, Func<string, int, char> characterAt)
    {
        var text = call.Text(0);
        call.Budget.ReserveString(text.Length);
        return call.Return(string.Create(text.Length, text, (result, source) =>
        {
            for (var index = 0; index < result.Length; index++) result[index] = characterAt(source, index);
        }));
    }

    private static int Repeat(LuaCall call)
    {
        var (text, count) = (call.Text(0), Math.Clamp(call.Integer(1), 0, int.MaxValue));
        call.Budget.ReserveString(text.Length * count);
        return call.Return(string.Create((int)(text.Length * count), text, static (result, source) =>
        {
            source.CopyTo(result);
            for (var filled = source.Length; filled < result.Length; filled *= 2)
                result[..Math.Min(filled, result.Length - filled)].CopyTo(result[filled..]);
        }));
    }

    private static int Search(LuaCall call, bool isFind)
    {
        var (text, pattern) = (call.Text(0), call.Text(1));
        var start = (int)Math.Clamp(Position(text, call.Integer(2, 1)) - 1, 0, text.Length);
        if (isFind && (call[3].ToBoolean() || !pattern.AsSpan().ContainsAny(_patternCharacters)))
        {
            var found = IndexOf(text, pattern, start, call.Budget);
            return found < 0 ? call.Return(LuaValue.Nil) : call.Return(found + 1, found + pattern.Length);
        }
        var matcher = new LuaPattern(call, text, pattern, allowsAnchor: true);
        if (!matcher.Find(start)) return call.Return(LuaValue.Nil);
        if (!isFind) return call.Return(matcher.Captures());
        return call.Return([matcher.Start + 1, matcher.End, .. matcher.HasCaptures ? matcher.Captures() : []]);
    }

    /// <summary>Unlike <see cref="string.IndexOf(string)"/>, which is quadratic at worst, this can be interrupted.</summary>
    private static int IndexOf(string text, string needle, int start, ScriptBudget budget)
    {
        var prefix = needle.AsSpan(0, Math.Min(needle.Length, 8));
        for (; text.AsSpan(start).IndexOf(prefix) is >= 0 and var offset; start += offset + 1)
        {
            if (text.AsSpan(start + offset).StartsWith(needle)) return start + offset;
            budget.Step(needle.Length);
        }
        return -1;
    }

    private static int MatchAll(LuaCall call)
    {
        var (text, pattern, start) = (call.Text(0), call.Text(1), 0);
        return call.Return(LuaCall.Define("gmatch", next =>
        {
            var matcher = new LuaPattern(next, text, pattern, allowsAnchor: false);
            if (!matcher.Find(start)) return next.Return();
            start = Math.Max(matcher.End, matcher.Start + 1);
            return next.Return(matcher.Captures());
        }, text, pattern));
    }

    private static int Substitute(LuaCall call)
    {
        var (text, limit) = (call.Text(0), call.Integer(3, long.MaxValue));
        var matcher = new LuaPattern(call, text, call.Text(1), allowsAnchor: true);
        var template = LuaValues.ToText(call[2]);
        if (template is null && call[2].Type is not (LuaValueType.Table or LuaValueType.Function))
            throw call.BadArgument(2, "string/function/table expected");

        var (result, copied, count) = (new LuaBuffer(call.Budget), 0, 0);
        for (var start = 0; count < limit && matcher.Find(start); start = Math.Max(matcher.End, matcher.Start + 1))
        {
            result.Append(text.AsSpan(copied..matcher.Start));
            if (template is null) AppendLookup(call, matcher, result);
            else AppendTemplate(template, matcher, result);
            (copied, count) = (matcher.End, count + 1);
            if (matcher.IsAnchored) break;
        }
        return call.Return(result.Append(text.AsSpan(copied)).ToString(), count);
    }

    private static void AppendTemplate(string template, LuaPattern matcher, LuaBuffer result)
    {
        for (var index = 0; index < template.Length; index++)
        {
            if (template[index] != '%') result.Append(template[index]);
            else if (++index == template.Length) result.Append('\0');
            else if (template[index] == '0') result.Append(matcher.Match);
            else if (char.IsAsciiDigit(template[index])) result.Append(LuaValues.ToText(matcher.Capture(template[index] - '1')));
            else result.Append(template[index]);
        }
    }

    private static void AppendLookup(LuaCall call, LuaPattern matcher, LuaBuffer result)
    {
        var value = call[2].Type == LuaValueType.Table
            ? Metatables.Index(call, call[2], matcher.Capture(0))
            : call.Invoke(call[2], matcher.Captures());
        if (!value.ToBoolean()) result.Append(matcher.Match);
        else result.Append(LuaValues.ToText(value) ?? throw call.Error($"invalid replacement value (a {LuaValues.TypeName(value)})"));
    }
}
