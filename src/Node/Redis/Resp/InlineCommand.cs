using System.Buffers;
using System.Buffers.Text;
using System.Text;

namespace AkkaKv.Node;

/// <summary>Splits a command that is one line of text, as typed into telnet. The quoting rules are those of <c>redis-cli</c>.</summary>
internal static class InlineCommand
{
    private static readonly SearchValues<byte> _spaces = SearchValues.Create(Spaces);
    private static readonly SearchValues<byte> _wordEnds = SearchValues.Create(" \t\r\n\"'"u8);

    private static ReadOnlySpan<byte> Spaces => " \t\r\n\v\f"u8;

    /// <summary>
    /// True for the request line of any HTTP method, and for a <c>Host</c> header. A web page or a forged server-side request can send
    /// HTTP to this port, and the lines of its body would otherwise run as commands.
    /// </summary>
    public static bool IsHttp(ReadOnlySpan<byte> line)
    {
        line = line.Trim(Spaces);
        var lastWord = line[(line.LastIndexOfAny(_spaces) + 1)..];
        return StartsWith(line, "HOST:"u8) || StartsWith(line, "POST "u8)
            || (StartsWith(lastWord, "HTTP/"u8) && lastWord[5..] is [>= (byte)'0' and <= (byte)'9', ..] and { Length: <= 3 });
    }

    /// <summary>Returns the words of a line, or null if a quote is not closed or is not followed by a space.</summary>
    public static ReadOnlyMemory<byte>[]? Split(ReadOnlySpan<byte> line)
    {
        var words = new List<ReadOnlyMemory<byte>>();
        var word = new ArrayBufferWriter<byte>();
        while (!(line = line.TrimStart(Spaces)).IsEmpty)
        {
            var plain = line.IndexOfAny(_wordEnds) is >= 0 and var end ? end : line.Length;
            word.Write(line[..plain]);
            line = line[plain..];
            if (line is [(byte)'"' or (byte)'\'', ..] && !TryReadQuoted(ref line, word)) return null;
            words.Add(word.WrittenSpan.ToArray());
            word.ResetWrittenCount();
        }

        return [.. words];
    }

    private static bool TryReadQuoted(ref ReadOnlySpan<byte> line, ArrayBufferWriter<byte> word)
    {
        var quote = line[0];
        line = line[1..];
        while (!line.IsEmpty && line[0] != quote)
        {
            var (value, length) = quote == '"' ? Unescape(line) : line.StartsWith("\\'"u8) ? (quote, 2) : (line[0], 1);
            word.Write([value]);
            line = line[length..];
        }

        if (line.IsEmpty) return false;
        line = line[1..];
        return line.IsEmpty || Spaces.Contains(line[0]);
    }

    /// <summary>Decodes the next byte between double quotes, and returns the length of its encoding.</summary>
    private static (byte Value, int Length) Unescape(ReadOnlySpan<byte> text) => text switch
    {
        [(byte)'\\', (byte)'x', _, _, ..] when Utf8Parser.TryParse(text[2..4], out byte value, out var digits, 'x') && digits == 2
            => (value, 4),
        [(byte)'\\', var letter, ..] => ((byte)((char)letter switch
        {
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            'b' => '\b',
            'a' => '\a',
            var other => other,
        }), 2),
        _ => (text[0], 1),
    };

    private static bool StartsWith(ReadOnlySpan<byte> text, ReadOnlySpan<byte> prefix) =>
        text.Length >= prefix.Length && Ascii.EqualsIgnoreCase(text[..prefix.Length], prefix);
}
