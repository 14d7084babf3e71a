namespace AkkaKv.Node;

/// <summary>A position in HOCON text with LF line endings. Tracks the line number and recognizes whitespace and comments.</summary>
internal sealed class HoconCursor(string text, string source)
{
    private int _line = 1;

    /// <summary>Caches the end of the current line. A line can be the whole text, so searching at every step would be quadratic.</summary>
    private (int From, int End) _known = (0, -1);

    /// <summary>The index of the next character.</summary>
    public int At { get; private set; }

    /// <summary>The next character; NUL at the end.</summary>
    public char Next => IsAtEnd ? '\0' : text[At];

    public bool IsAtEnd => At >= text.Length;

    public bool IsAtLineEnd => IsAtEnd || text[At] == '\n';

    public bool IsAtComment => Next == '#' || StartsWith("//");

    /// <summary>The location of the next character.</summary>
    public SettingOrigin Here => new(source, _line);

    /// <summary>The text from here to the end of the line.</summary>
    public ReadOnlySpan<char> RestOfLine
    {
        get
        {
            if (At < _known.From || At > _known.End) _known = (At, text.IndexOf('\n', At) is >= 0 and var end ? end : text.Length);
            return text.AsSpan(At, _known.End - At);
        }
    }

    public bool StartsWith(string what) => text.AsSpan(At).StartsWith(what, StringComparison.Ordinal);

    /// <summary>Consumes and returns the next characters.</summary>
    public string Take(int count = 1)
    {
        var taken = text.AsSpan(At, Math.Min(count, text.Length - At));
        _line += taken.Count('\n');
        At += taken.Length;
        return taken.ToString();
    }

    /// <summary>
    /// Consumes text through a delimiter and returns the part before it. Returns null without moving if there is no delimiter.
    /// </summary>
    public string? TakeUntil(string end)
    {
        if (text.IndexOf(end, At, StringComparison.Ordinal) is not (>= 0 and var found)) return null;
        var taken = Take(found - At);
        Take(end.Length);
        return taken;
    }

    /// <summary>Consumes whitespace, stopping at the end of the line.</summary>
    public string TakeWhitespace()
    {
        var end = At;
        while (end < text.Length && text[end] != '\n' && IsWhitespace(text[end])) end++;
        return Take(end - At);
    }

    /// <summary>Skips whitespace, line breaks, comments and, optionally, commas.</summary>
    public void SkipTrivia(bool commas = false)
    {
        while (!IsAtEnd && (IsWhitespace(Next) || IsAtComment || (commas && Next == ','))) Take(IsAtComment ? RestOfLine.Length : 1);
    }

    /// <summary>Moves back to an earlier index.</summary>
    public void Return(int at)
    {
        _line -= text.AsSpan(at, At - at).Count('\n');
        At = at;
    }

    /// <summary>True for whitespace and for the byte order mark, which can appear in the middle of concatenated files.</summary>
    public static bool IsWhitespace(char letter) => char.IsWhiteSpace(letter) || letter == '\uFEFF';
}
