using System.Buffers.Text;

namespace AkkaKv.Protocol;

/// <summary>Checks the escapes of a JSON string that a reader has accepted.</summary>
internal static class JsonEscapes
{
    private const int UnicodeEscapeBytes = 6;

    /// <summary>
    /// False if the string has an escaped surrogate without its partner. System.Text.Json would throw for it, which is too slow for the
    /// write path, because one value can have thousands of such strings.
    /// </summary>
    public static bool AreUnicode(ReadOnlySpan<byte> text)
    {
        for (var position = text.IndexOf((byte)'\\'); position >= 0; position = text.IndexOf((byte)'\\'))
        {
            text = text[position..];
            var first = TakeEscape(ref text);
            if (char.IsSurrogate(first) && !(text is [(byte)'\\', ..] && char.IsSurrogatePair(first, TakeEscape(ref text)))) return false;
        }

        return true;
    }

    /// <summary>Removes the escape at the start. Returns its UTF-16 code unit, or zero for a short escape such as <c>\n</c>.</summary>
    private static char TakeEscape(ref ReadOnlySpan<byte> text)
    {
        var escape = text[..(text[1] == 'u' ? UnicodeEscapeBytes : 2)];
        text = text[escape.Length..];
        return Utf8Parser.TryParse(escape[2..], out ushort unit, out _, 'x') ? (char)unit : default;
    }
}
