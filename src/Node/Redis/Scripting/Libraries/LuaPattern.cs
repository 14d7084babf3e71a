using Lua;

namespace AkkaKv.Node;

/// <summary>Matches a Lua 5.1 pattern by backtracking. Every step counts against the budget, and the recursion is bounded.</summary>
internal sealed class LuaPattern(LuaCall call, string text, string pattern, bool allowsAnchor)
{
    private const int CaptureLimit = 32;
    private const int DepthLimit = 1000;
    private const int NoMatch = -1;

    // Values of a capture's end that are not positions.
    private const int Unfinished = -1;
    private const int PositionOnly = -2;

    private readonly List<(int Start, int End)> _captures = [];
    private int _depth;

    public bool IsAnchored => allowsAnchor && pattern.StartsWith('^');

    public int Start { get; private set; }

    /// <summary>The index after the match.</summary>
    public int End { get; private set; }

    public ReadOnlySpan<char> Match => text.AsSpan(Start..End);

    public bool HasCaptures => _captures.Count > 0;

    /// <summary>Finds the first match at or after an index.</summary>
    public bool Find(int from)
    {
        for (Start = from; Start <= text.Length; Start++)
        {
            _captures.Clear();
            End = MatchNested(Start, IsAnchored ? 1 : 0);
            if (End != NoMatch || IsAnchored) return End != NoMatch;
        }
        return false;
    }

    /// <summary>The captures, or the whole match if the pattern has none.</summary>
    public LuaValue[] Captures()
    {
        var values = new LuaValue[Math.Max(_captures.Count, 1)];
        for (var index = 0; index < values.Length; index++) values[index] = Capture(index);
        return values;
    }

    public LuaValue Capture(int index)
    {
        if (index > 0 && index >= _captures.Count) throw call.Error("invalid capture index");
        var (start, end) = HasCaptures ? _captures[index] : (Start, End);
        if (end == Unfinished) throw call.Error("unfinished capture");
        if (end == PositionOnly) return start + 1;
        call.Budget.ReserveString(end - start);
        return text[start..end];
    }

    private int MatchNested(int at, int item)
    {
        if (++_depth > DepthLimit) throw call.Error("pattern too complex");
        var end = MatchItems(at, item);
        _depth--;
        return end;
    }

    /// <summary>Matches the pattern from index <paramref name="item"/> to the text from <paramref name="at"/>; returns the end.</summary>
    private int MatchItems(int at, int item)
    {
        for (call.Budget.Step(); at != NoMatch; call.Budget.Step())
        {
            switch (pattern.AsSpan(item))
            {
                case []:
                    return at;
                case ['$']:
                    return at == text.Length ? at : NoMatch;
                case ['(', ')', ..]:
                    return OpenCapture(at, item + 2, PositionOnly);
                case ['(', ..]:
                    return OpenCapture(at, item + 1, Unfinished);
                case [')', ..]:
                    return CloseCapture(at, item + 1);
                case ['%', 'b', var open, var close, ..]:
                    (at, item) = (MatchBalanced(at, open, close), item + 4);
                    continue;
                case ['%', 'b', ..]:
                    throw call.Error("unbalanced pattern");
                case ['%', 'f', '[', ..]:
                    var frontier = ClassAt(item + 2);
                    if (Accepts(frontier, at > 0 ? text[at - 1] : '\0') || !Accepts(frontier, at < text.Length ? text[at] : '\0'))
                        return NoMatch;
                    item += 2 + frontier.Length;
                    continue;
                case ['%', 'f', ..]:
                    throw call.Error("missing '[' after '%f' in pattern");
                case ['%', >= '0' and <= '9' and var digit, ..]:
                    (at, item) = (MatchBackReference(at, digit - '1'), item + 2);
                    continue;
            }

            var single = ClassAt(item);
            item += single.Length;
            switch (item < pattern.Length ? pattern[item] : '\0')
            {
                case '*':
                    return MatchLongest(at, single, minimum: 0, item + 1);
                case '+':
                    return MatchLongest(at, single, minimum: 1, item + 1);
                case '-':
                    return MatchShortest(at, single, item + 1);
                case '?':
                    item++;
                    if (AcceptsAt(single, at) && MatchNested(at + 1, item) is not NoMatch and var end) return end;
                    break;
                default:
                    at = AcceptsAt(single, at) ? at + 1 : NoMatch;
                    break;
            }
        }
        return NoMatch;
    }

    private int MatchLongest(int at, ReadOnlySpan<char> single, int minimum, int rest)
    {
        var count = 0;
        while (AcceptsAt(single, at + count)) count++;
        for (; count >= minimum; count--)
        {
            if (MatchNested(at + count, rest) is not NoMatch and var end) return end;
        }
        return NoMatch;
    }

    private int MatchShortest(int at, ReadOnlySpan<char> single, int rest)
    {
        do
        {
            if (MatchNested(at, rest) is not NoMatch and var end) return end;
        }
        while (AcceptsAt(single, at++));
        return NoMatch;
    }

    private int OpenCapture(int at, int rest, int kind)
    {
        if (_captures.Count == CaptureLimit) throw call.Error("too many captures");
        _captures.Add((at, kind));
        var end = MatchNested(at, rest);
        if (end == NoMatch) _captures.RemoveAt(_captures.Count - 1);
        return end;
    }

    private int CloseCapture(int at, int rest)
    {
        var index = _captures.FindLastIndex(static capture => capture.End == Unfinished);
        if (index < 0) throw call.Error("invalid pattern capture");
        _captures[index] = (_captures[index].Start, at);
        var end = MatchNested(at, rest);
        if (end == NoMatch) _captures[index] = (_captures[index].Start, Unfinished);
        return end;
    }

    private int MatchBalanced(int at, char open, char close)
    {
        if (at == text.Length || text[at] != open) return NoMatch;
        for (var level = 1; ++at < text.Length; call.Budget.Step())
        {
            level += text[at] == close ? -1 : text[at] == open ? 1 : 0;
            if (level == 0) return at + 1;
        }
        return NoMatch;
    }

    private int MatchBackReference(int at, int index)
    {
        if (index < 0 || index >= _captures.Count || _captures[index].End == Unfinished) throw call.Error("invalid capture index");
        var (start, end) = _captures[index];
        if (end == PositionOnly) return NoMatch;
        call.Budget.Step(end - start);
        return text.AsSpan(at).StartsWith(text.AsSpan(start..end)) ? at + end - start : NoMatch;
    }

    /// <summary>The part of the pattern that matches one character: <c>x</c>, <c>%x</c> or <c>[set]</c>.</summary>
    private ReadOnlySpan<char> ClassAt(int item)
    {
        var rest = pattern.AsSpan(item);
        if (rest is ['%']) throw call.Error("malformed pattern (ends with '%')");
        if (rest[0] != '[') return rest[..(rest[0] == '%' ? 2 : 1)];

        // The first character of a set may be a bracket.
        for (var index = rest is ['[', '^', ..] ? 2 : 1; index < rest.Length; call.Budget.Step())
        {
            index += rest[index] == '%' ? 2 : 1;
            if (index < rest.Length && rest[index] == ']') return rest[..(index + 1)];
        }
        throw call.Error("malformed pattern (missing ']')");
    }

    private bool AcceptsAt(ReadOnlySpan<char> single, int at) => at < text.Length && Accepts(single, text[at]);

    private bool Accepts(ReadOnlySpan<char> single, char character)
    {
        call.Budget.Step(single.Length);
        return single switch
        {
            ['.'] => true,
            ['%', var name] => IsInClass(name, character),
            ['[', '^', .. var set, _] => !IsInSet(set, character),
            ['[', .. var set, _] => IsInSet(set, character),
            _ => single[0] == character,
        };
    }

    private static bool IsInSet(ReadOnlySpan<char> set, char character)
    {
        while (!set.IsEmpty)
        {
            var (isMember, length) = set switch
            {
                ['%', var name, ..] => (IsInClass(name, character), 2),
                [var low, '-', var high, ..] => (low <= character && character <= high, 3),
                _ => (set[0] == character, 1),
            };
            if (isMember) return true;
            set = set[length..];
        }
        return false;
    }

    /// <summary>An uppercase name is the complement of its class, and any other name stands for itself.</summary>
    private static bool IsInClass(char name, char character)
    {
        bool? isMember = (char.IsAsciiLetter(name) ? name | 32 : name) switch
        {
            'a' => char.IsAsciiLetter(character),
            'c' => character is < ' ' or '\x7f',
            'd' => char.IsAsciiDigit(character),
            'l' => char.IsAsciiLetterLower(character),
            'p' => character is > ' ' and < '\x7f' && !char.IsAsciiLetterOrDigit(character),
            's' => LuaNumbers.Whitespace.Contains(character),
            'u' => char.IsAsciiLetterUpper(character),
            'w' => char.IsAsciiLetterOrDigit(character),
            'x' => char.IsAsciiHexDigit(character),
            'z' => character == 0,
            _ => null,
        };
        return isMember is null ? name == character : isMember != char.IsAsciiLetterUpper(name);
    }
}
