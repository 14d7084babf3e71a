using System.Collections.Immutable;
using System.Text;
using System.Text.RegularExpressions;

namespace AkkaKv.Node;

/// <summary>Parses HOCON. It recovers from each error with the most likely intent, so that one pass finds all errors.</summary>
/// <remarks>
/// Akka.NET's parser reports no line numbers, silently skips text that it does not understand, and runs out of memory on <c>[cache/*]</c>
/// or <c>${?NAME}</c>. Any input that it parses correctly gives the same result here.
/// </remarks>
internal sealed partial class HoconReader
{
    /// <summary>The maximum nesting depth of sections and lists.</summary>
    private const int MaximumDepth = 64;

    /// <summary>The maximum number of names in a path. Each dot nests a section, and sections are processed recursively.</summary>
    private const int MaximumNames = 100;

    /// <summary>Characters that are special or reserved outside quotes.</summary>
    private const string Reserved = "$\"{}[]:=,#`^?!@*&\\";

    private readonly HoconCursor _text;
    private readonly SettingProblems _problems;
    private readonly HoconQuotes _quotes;

    /// <summary>The path of the setting being read.</summary>
    private readonly List<string> _path = [];

    private int _nested;

    /// <summary>True from an unparsable line to the next valid setting, so that a run of such lines produces only one error.</summary>
    private bool _isRecovering;

    private HoconReader(HoconCursor text, SettingProblems problems)
    {
        _text = text;
        _problems = problems;
        _quotes = new HoconQuotes(text, problems, Fail);
    }

    private string Key => SettingPath.KeyOf(_path);

    /// <summary>Reads settings.</summary>
    /// <param name="text">The text, with LF line endings.</param>
    /// <param name="source">The source, for <see cref="SettingOrigin"/>.</param>
    /// <param name="problems">Collects errors and warnings.</param>
    public static SettingTree Read(string text, string source, SettingProblems problems)
    {
        var cursor = new HoconCursor(text, source);
        var reader = new HoconReader(cursor, problems);
        var root = new SettingTree(cursor.Here);
        cursor.SkipTrivia(commas: true);
        // The root braces are optional.
        if (cursor.Next == '{') reader.ReadSection(root);
        while (!reader.ReadSettings(root))
        {
            problems.AddStructural("Unmatched '}'; remove it or add the missing opening brace", cursor.Here);
            cursor.Take();
        }

        return root;
    }

    /// <summary>Reads the value of one setting, without the setting's name. Returns null if the text is not exactly one value.</summary>
    public static SettingValue? ReadValue(string text, string source)
    {
        var cursor = new HoconCursor(text, source);
        var problems = new SettingProblems();
        var value = new HoconReader(cursor, problems).ReadValue(isInList: false);
        return cursor.IsAtEnd && problems.Count == 0 && problems.Warnings.IsEmpty ? value : null;
    }

    /// <summary>Reads settings to the end of the text, or to a closing brace. Returns false at a brace.</summary>
    private bool ReadSettings(SettingTree section)
    {
        for (_text.SkipTrivia(commas: true); !_text.IsAtEnd; _text.SkipTrivia(commas: true))
        {
            if (_text.Next == '}') return false;
            ReadSetting(section);
        }

        return true;
    }

    private void ReadSection(SettingTree section)
    {
        var opening = _text.Here;
        _text.Take();
        if (!Enter(opening)) return;
        if (ReadSettings(section)) FailToClose("{", opening);
        _text.Take();
        _nested--;
    }

    private SettingList ReadList()
    {
        var opening = _text.Here;
        var items = ImmutableArray.CreateBuilder<SettingValue>();
        _text.Take();
        if (!Enter(opening)) return new SettingList([], opening);
        var (line, after) = (opening.Line, _text.At);
        for (_text.SkipTrivia(commas: true); _text.Next != ']'; _text.SkipTrivia(commas: true))
        {
            if (_text.IsAtEnd || _text.Next == '}' || (_text.Here.Line > line && SettingStart().IsMatch(_text.RestOfLine)))
            {
                FailToClose("[", opening);
                _text.Return(after);
                _nested--;
                return new SettingList(items.ToImmutable(), opening);
            }

            items.Add(ReadValue(isInList: true));
            (line, after) = (_text.Here.Line, _text.At);
        }

        _text.Take();
        _nested--;
        return new SettingList(items.ToImmutable(), opening);
    }

    private void ReadSetting(SettingTree section)
    {
        var start = _text.Here;
        if (Include().IsMatch(_text.RestOfLine))
        {
            _problems.Add(null, "include is not supported; copy the included settings into this file", start);
            _text.Take(_text.RestOfLine.IndexOfAny(',', '}') is >= 0 and var end ? end : _text.RestOfLine.Length);
            return;
        }

        var names = ReadNames();
        var after = _text.At;
        // The opening brace may be on the next line.
        _text.SkipTrivia();
        var isAddition = _text.StartsWith("+=");
        if (names.Count == 0 || !(isAddition || _text.Next is '=' or ':' or '{'))
        {
            _text.Return(after);
            SkipLine(names, start);
            return;
        }

        _isRecovering = false;
        if (IsTooLong(_path.Count + names.Count, start)) return;
        _path.AddRange(names);
        foreach (var name in names.SkipLast(1)) section = section.Section(name, start);
        if (_text.Next == '{')
        {
            ReadSection(section.Section(names[^1], start));
        }
        else
        {
            _text.Take(isAddition ? 2 : 1);
            var value = ReadAssigned(start);
            section.Add(names[^1], isAddition
                ? new SettingJoin(
                    [new SettingReference([.. _path], IsOptional: true, IsList: false, start), new SettingList([value], start)], start)
                : value);
        }

        _path.RemoveRange(_path.Count - names.Count, names.Count);
    }

    // Reads names separated by dots. Returns an empty list if there is none.
    private List<string> ReadNames()
    {
        var names = new List<string>();
        do
        {
            if (names.Count > 0) _text.Take();
            _text.TakeWhitespace();
            if (ReadName() is not { } name) return [];
            names.Add(name);
        }
        while (_text.Next == '.');
        return names;
    }

    // Reads one path element, which may mix quoted and unquoted parts. Returns null if there is none.
    private string? ReadName()
    {
        var name = new StringBuilder();
        var isQuoted = false;
        while (!_text.IsAtLineEnd && !_text.IsAtComment && _text.Next != '.' && !_text.StartsWith("+="))
        {
            isQuoted |= _text.Next == '"';
            if (_text.Next == '"') name.Append(_quotes.Read());
            else if (Reserved.Contains(_text.Next, StringComparison.Ordinal)) break;
            else name.Append(_text.Take());
        }

        return name.Length > 0 || isQuoted ? _quotes.Utf8(name.ToString().TrimEnd()) : null;
    }

    private SettingValue ReadAssigned(SettingOrigin start)
    {
        _text.TakeWhitespace();
        if (!_text.IsAtLineEnd && !_text.IsAtComment) return ReadValue(isInList: false);
        // The value may be on a later line. If another setting comes first, this value is empty.
        var at = _text.At;
        _text.SkipTrivia();
        if (!_text.IsAtEnd && _text.Next != '}' && !SettingStart().IsMatch(_text.RestOfLine)) return ReadValue(isInList: false);
        _text.Return(at);
        return new SettingText("", start);
    }

    private SettingValue ReadValue(bool isInList)
    {
        var (start, from) = (_text.Here, _text.At);
        var parts = new List<(int At, SettingValue Value)>();
        while (true)
        {
            var blanks = _text.TakeWhitespace();
            if (_text.IsAtLineEnd || _text.IsAtComment || _text.Next is ',' or '}' || (_text.Next == ']' && isInList)) break;
            // After a section, the next setting may follow on the same line.
            if (parts is [.., (_, SettingTree)] && _text.Next is not ('{' or '$')) break;
            if (_text.Next is '=' or ':' && IsNextSetting(parts))
            {
                Fail("is followed by another setting on the same line; separate them with a comma or a newline", start);
                parts.RemoveRange(parts.Count - 2, 2);
                break;
            }

            if (parts.Count > 0 && blanks.Length > 0) parts.Add((_text.At, new SettingText(blanks, start)));
            var at = _text.At;
            if (_text.Next == '"')
            {
                parts.Add((at, new SettingText(_quotes.Read(), start)));
            }
            else if (_text.StartsWith("${"))
            {
                parts.Add((at, ReadReference()));
            }
            else if (_text.Next == '{')
            {
                var section = new SettingTree(start);
                ReadSection(section);
                parts.Add((at, section));
            }
            else if (_text.Next == '[' && !Address().IsMatch(_text.RestOfLine))
            {
                parts.Add((at, ReadList()));
            }
            else if (!Reserved.Contains(_text.Next, StringComparison.Ordinal))
            {
                parts.Add((at, new SettingText(ReadWord(), start)));
            }
            else
            {
                var reserved = _text.Next;
                _text.Return(from);
                return ReadUnquoted(reserved, isInList);
            }
        }

        return parts switch
        {
            [] => new SettingText("", start),
            [var (_, only)] => only,
            _ when parts.TrueForAll(part => part.Value is SettingText) =>
                new SettingText(string.Concat(parts.Select(part => ((SettingText)part.Value).Text)), start),
            _ => new SettingJoin([.. parts.Select(part => part.Value)], start),
        };
    }

    // If the last part of a value is the name of another setting, rewinds to it.
    private bool IsNextSetting(List<(int At, SettingValue Value)> parts)
    {
        var at = _text.At;
        if (parts.Count < 3) return false;
        _text.Return(parts[^1].At);
        if (SettingStart().IsMatch(_text.RestOfLine)) return true;
        _text.Take(at - _text.At);
        return false;
    }

    private string ReadWord()
    {
        var word = new StringBuilder();
        while (!_text.IsAtLineEnd && !_text.IsAtComment && !HoconCursor.IsWhitespace(_text.Next)
            && !Reserved.Contains(_text.Next, StringComparison.Ordinal))
        {
            word.Append(_text.Take());
        }

        if (_text.IsAtComment && _path.Count > 0)
        {
            var mark = _text.Next == '#' ? "#" : "//";
            _problems.Warn(Key, $"{Key} is cut off at '{mark}', which starts a comment; quote the value to include it", _text.Here);
        }

        return _quotes.Utf8(word.ToString());
    }

    // Reads a value that should have been quoted, and reports an error that shows the quoted form.
    private SettingText ReadUnquoted(char reserved, bool isInList)
    {
        var start = _text.Here;
        var line = _text.RestOfLine;
        var length = 0;
        foreach (var address in Address().EnumerateMatches(line)) length = address.Length;
        while (length < line.Length && !EndsValue(line[length..], isInList)) length++;
        var text = _quotes.Utf8(_text.Take(length).TrimEnd().TrimEnd(','));
        var items = text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            .Select(item => Written(item.Trim('\'', '\u2018', '\u2019', '\u201C', '\u201D'))).ToList();
        var canEcho = !text.Contains('"', StringComparison.Ordinal) && !text.Contains("${", StringComparison.Ordinal)
            && SecretText.OfSetting(Key, text) == text;
        var advice = canEcho ? $"write {(items.Count == 1 ? items[0] : $"[{string.Join(", ", items)}]")}" : "put the whole value in quotes";
        Fail($"contains an unquoted '{reserved}'; {advice}", start);
        return new SettingText(text, start);
    }

    private static bool EndsValue(ReadOnlySpan<char> rest, bool isInList) => rest[0] switch
    {
        '}' => true,
        ']' => isInList,
        ',' => isInList || SettingStart().IsMatch(rest[1..]),
        var letter => HoconCursor.IsWhitespace(letter) && rest is [_, '#', ..] or [_, '/', '/', ..],
    };

    private static string Written(string text) => $"\"{text.Replace("\\", "\\\\", StringComparison.Ordinal)}\"";

    private SettingReference ReadReference()
    {
        var start = _text.Here;
        _text.Take(2);
        var isOptional = _text.Next == '?';
        if (isOptional) _text.Take();
        var path = ReadNames();
        if (IsTooLong(path.Count, start)) return new SettingReference([], isOptional, IsList: false, start);
        var isList = _text.StartsWith("[]");
        if (isList) _text.Take(2);
        if (path.Count == 0 || _text.Next != '}')
        {
            Fail(
                _text.Next == ':'
                    ? "has a substitution with a default, which HOCON does not support; "
                        + $"write {Key} = DEFAULT, then {Key} = ${{?NAME}} on the next line"
                    : "has an empty or unclosed substitution; it must be ${NAME} or ${?NAME}",
                start);
            while (!_text.IsAtLineEnd && _text.Next != '}') _text.Take();
            path = [];
        }

        if (_text.Next == '}') _text.Take();
        return new SettingReference([.. path], isOptional, isList, start);
    }

    private bool Enter(SettingOrigin opening)
    {
        if (++_nested <= MaximumDepth) return true;
        _problems.AddStructural($"Sections and lists are nested more than {MaximumDepth} deep", opening);
        _text.Take(int.MaxValue);
        return false;
    }

    private bool IsTooLong(int names, SettingOrigin start)
    {
        if (names <= MaximumNames) return false;
        _problems.AddStructural($"A key has more than {MaximumNames} dot-separated parts", start);
        _text.Take(int.MaxValue);
        return true;
    }

    private void FailToClose(string bracket, SettingOrigin opening)
    {
        var message = $"The '{bracket}' on line {opening.Line} is never closed; is the file truncated?";
        if (bracket == "[") _problems.Add(Key, message, opening);
        // The enclosing sections are unclosed too. Report only the innermost.
        else if (!_problems.HasStructural) _problems.AddStructural(message, opening);
    }

    // Skips a line that is not a setting.
    private void SkipLine(List<string> names, SettingOrigin start)
    {
        var hasControl = names.Append(_text.Take(_text.RestOfLine.Length))
            .Any(text => text.Any(letter => char.IsControl(letter) && letter != '\t'));
        if (_isRecovering) return;
        _isRecovering = true;
        _problems.Add(
            null,
            names switch
            {
                [var number, ..] when number.All(char.IsAsciiDigit) => "Expected a setting; write numbers without thousands separators",
                _ when hasControl => "This line contains control characters, possibly terminal color codes; remove them",
                _ => "Expected a setting in the form key = value",
            },
            start);
    }

    private void Fail(string what, SettingOrigin origin) =>
        _problems.Add(_path.Count == 0 ? null : Key, $"{(_path.Count == 0 ? "A name" : Key)} {what}", origin);

    /// <summary>The start of a setting: its name and the separator or opening brace.</summary>
    [GeneratedRegex("""^\s*("[^"]*"|[\w-]+)(\.("[^"]*"|[\w-]+))*\s*(\+?=|\{|:(\s|$))""")]
    private static partial Regex SettingStart();

    /// <summary>The start of an include statement in any of its forms.</summary>
    [GeneratedRegex("""^include\s*("|(file|url|classpath|required)\s*\()""")]
    private static partial Regex Include();

    /// <summary>A bracketed IPv6 address with an optional port, which would otherwise parse as a list.</summary>
    [GeneratedRegex(@"^\[[0-9A-Fa-f.]*:[0-9A-Fa-f:.]*(%[\w.-]+)?\](:\d+)?")]
    private static partial Regex Address();
}
