using System.Globalization;
using System.Text;

namespace AkkaKv.Node;

/// <summary>Reads text in quotes, as in JSON, and text of several lines between three quotes.</summary>
/// <param name="text">The place where it reads.</param>
/// <param name="problems">Takes the error that a text never ends.</param>
/// <param name="fail">Takes other errors: what is wrong, and where.</param>
internal sealed class HoconQuotes(HoconCursor text, SettingProblems problems, Action<string, SettingOrigin> fail)
{
    private const string Quotes = "\"\"\"";

    /// <summary>Reads a text from its opening quote on.</summary>
    public string Read()
    {
        var opening = text.Here;
        if (text.Sees(Quotes))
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

    /// <summary>Refuses text that was not UTF-8 in its file, and returns what it probably means.</summary>
    public string Utf8(string read)
    {
        if (!SettingsFile.HasForeignBytes(read)) return read;
        fail($"is not readable, because line {text.Here.Line} is not UTF-8; save the file as UTF-8", text.Here);
        return SettingsFile.FromLatin1(read);
    }
}
