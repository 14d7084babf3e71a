using System.Buffers;
using System.Text;

namespace AkkaKv.Node;

/// <summary>
/// Rewrites the tokens of Lua 5.1 that LuaCSharp's Lua 5.2 scanner would reject or read differently. Line numbers do not change.
/// </summary>
internal static class SourceRewriter
{
    private static readonly SearchValues<char> _wordCharacters =
        SearchValues.Create("0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ_abcdefghijklmnopqrstuvwxyz");

    public static string Rewrite(ReadOnlySpan<char> source)
    {
        var output = new StringBuilder(source.Length);
        while (!source.IsEmpty)
        {
            var length = source switch
            {
                ['"' or '\'', ..] => CopyString(source, output),
                ['-', '-', ..] => SkipComment(source, output),
                [var first, ..] when _wordCharacters.Contains(first) => CopyWord(source, output),
                _ => Copy(source[..Math.Max(1, LongBracketLength(source))], output),
            };
            source = source[length..];
        }
        return output.ToString();
    }

    private static int CopyWord(ReadOnlySpan<char> source, StringBuilder output)
    {
        var word = source.IndexOfAnyExcept(_wordCharacters) is >= 0 and var end ? source[..end] : source;
        output.Append(word);

        // _ENV is an ordinary name in Lua 5.1. Through it, a script could also reach a variable that outlives its run.
        if (word is "_ENV") output.Append("_lua51");

        // The scanner rejects a hexadecimal number that is directly followed by an operator.
        if (word is ['0', 'x' or 'X', ..]) output.Append(' ');
        return word.Length;
    }

    /// <summary>In Lua 5.1, an unknown escape sequence such as <c>\-</c> or <c>\x</c> stands for its second character.</summary>
    private static int CopyString(ReadOnlySpan<char> source, StringBuilder output)
    {
        output.Append(source[0]);
        for (var index = 1; index < source.Length; index++)
        {
            if (source[index] == '\\' && index + 1 < source.Length)
            {
                var escaped = source[++index];
                if (char.IsAsciiDigit(escaped) || "abfnrtv\\\"'\r\n".Contains(escaped)) output.Append('\\');
                output.Append(escaped);
                continue;
            }
            output.Append(source[index]);
            if (source[index] == source[0]) return index + 1;
        }
        return source.Length;
    }

    private static int SkipComment(ReadOnlySpan<char> source, StringBuilder output)
    {
        if (LongBracketLength(source[2..]) is > 0 and var length) return Copy(source[..(2 + length)], output);
        return source.IndexOfAny('\r', '\n') is >= 0 and var end ? end : source.Length;
    }

    /// <summary>The length of the <c>[==[ ... ]==]</c> at the start of the source; 0 if there is none.</summary>
    private static int LongBracketLength(ReadOnlySpan<char> source)
    {
        if (source is not ['[', .. var rest]) return 0;
        var level = rest.IndexOfAnyExcept('=');
        if (level < 0 || rest[level] != '[') return 0;
        var end = source.IndexOf($"]{rest[..level]}]");
        return end < 0 ? source.Length : end + level + 2;
    }

    private static int Copy(ReadOnlySpan<char> text, StringBuilder output)
    {
        output.Append(text);
        return text.Length;
    }
}
