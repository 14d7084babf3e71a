using System.Globalization;
using System.Text;

namespace AkkaKv.Node;

/// <summary>Reads JSON-style quoted strings and triple-quoted multi-line strings.</summary>
/// <param name="text">The cursor to read from.</param>
/// <param name="problems">Collects the error for an unterminated triple-quoted string.</param>
/// <param name="fail">Reports any other error, with its location.</param>
internal sealed class HoconQuotes(HoconCursor text, SettingProblems problems, Action<string, SettingOrigin> fail)
{
    private const string Quotes = "\"\"\"";

    /// <summary>Reads a string, starting at its opening quote.</summary>
    public string Read()
    {
        var opening = text.Here;
        if (text.StartsWith(Quotes))
        {
            text.Take(Quotes.Length);
            if (text.TakeUntil(Quotes) is { } lines)
            {
                // In a longer run of quotes, the last three close the string and the others belong to it.
                var extra = text.RestOfLine.Length - text.RestOfLine.TrimStart('"').Length;
                return Utf8(lines + text.Take(extra));
            }

            problems.AddStructural($"Unterminated triple-quoted string", opening);
            text.Take(int.MaxValue);
            return "";
        }

        text.Take();
        var from = text.At;
        var read = new StringBuilder();
        while (text.Next != '"')
        {
            if (text.IsAtLineEnd)
            {
                fail("has an unterminated string; use triple quotes for multi-line strings", opening);
                text.Return(from);
                return text.Take(text.RestOfLine.IndexOfAny(',', ']', '}') is >= 0 and var end ? end : text.RestOfLine.Length).Trim();
            }

            if (text.Next == '\\') ReadEscape(read);
            else read.Append(text.Take());
        }

        text.Take();
        return Utf8(read.ToString());
    }

    private void ReadEscape(StringBuilder read)
    {
        var start = text.Here;
        text.Take();
        switch (text.Next)
        {
            case '"' or '\\' or '/': read.Append(text.Take()); break;
            case 'b': read.Append('\b'); text.Take(); break;
            case 'f': read.Append('\f'); text.Take(); break;
            case 'n': read.Append('\n'); text.Take(); break;
            case 'r': read.Append('\r'); text.Take(); break;
            case 't': read.Append('\t'); text.Take(); break;
            case 'u' when text.RestOfLine is { Length: > 4 } rest
                && ushort.TryParse(rest[1..5], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var code):
                read.Append((char)code);
                text.Take(5);
                break;
            default:
                fail("has an invalid escape sequence; double the backslash", start);
                read.Append('\\');
                break;
        }
    }

    /// <summary>Reports an error if the text was not valid UTF-8 in the file, and reinterprets the invalid bytes as Latin-1.</summary>
    public string Utf8(string read)
    {
        if (!SettingsFile.HasInvalidBytes(read)) return read;
        fail($"cannot be read because line {text.Here.Line} is not valid UTF-8; save the file as UTF-8", text.Here);
        return SettingsFile.FromLatin1(read);
    }
}
