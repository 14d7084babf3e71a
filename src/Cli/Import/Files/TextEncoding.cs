using System.Text;
using System.Text.Unicode;

namespace AkkaKv.Cli;

/// <summary>Selects an encoding by a byte order mark or by its name.</summary>
internal static class TextEncoding
{
    private const int LongestMarkBytes = 4;

    private static readonly UTF8Encoding UnmarkedUtf8 = new(encoderShouldEmitUTF8Identifier: false);

    /// <summary>Returns the encoding whose preamble begins the text, or else UTF-8 with an empty preamble.</summary>
    public static Encoding OfMark(ReadOnlySpan<byte> head)
    {
        var start = new MemoryStream(head[..Math.Min(head.Length, LongestMarkBytes)].ToArray());
        using var reader = new StreamReader(start, UnmarkedUtf8, detectEncodingFromByteOrderMarks: true);
        _ = reader.Peek();
        return reader.CurrentEncoding;
    }

    /// <summary>Returns a variant that throws on invalid bytes instead of replacing them.</summary>
    public static Encoding Strict(Encoding encoding) =>
        Encoding.GetEncoding(encoding.CodePage, EncoderFallback.ExceptionFallback, DecoderFallback.ExceptionFallback);

    /// <summary>Looks up an encoding by name.</summary>
    /// <exception cref="CliException">The name is unknown.</exception>
    public static Encoding Named(string name)
    {
        Encoding.RegisterProvider(CodePagesEncodingProvider.Instance);
        try
        {
            return Encoding.GetEncoding(name);
        }
        catch (ArgumentException)
        {
            throw CliException.Usage($"Unknown encoding '{name}'.", "Examples: utf-16, windows-1252, iso-8859-15, shift_jis, gb18030.");
        }
    }

    /// <summary>True if the text must be rejected, because it would be imported as binary keys and values.</summary>
    public static bool IsUnmarkedUtf16(ReadOnlySpan<byte> head)
    {
        // Values in UTF-8 text may contain some NUL bytes. The head may end in the middle of a character.
        var isUtf8 = Utf8.IsValid(head[..(head.LastIndexOf((byte)'\n') + 1)]);
        var minimumNuls = isUtf8 ? head.Length / 4 : 1;
        return head.Count((byte)0) >= minimumNuls
            && (HasRecords(Encoding.Unicode.GetString(head)) || HasRecords(Encoding.BigEndianUnicode.GetString(head)));

        static bool HasRecords(string text) => text.Any(each => each is '\t' or ',' or ';' or '{' or '=')
            && !text.TrimEnd('\uFFFD').Any(each => each is >= '\uFFFD' or (< ' ' and not ('\t' or '\r' or '\n')));
    }
}
