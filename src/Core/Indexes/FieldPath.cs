using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Text;

namespace AkkaKv.Protocol;

/// <summary>The field of a JSON value that an index covers, such as <c>$.customer.id</c>, <c>$['first name']</c> or <c>$</c>.</summary>
/// <remarks>
/// An array stands for its elements wherever the path meets one, and so does a nested array. <c>[*]</c> is therefore optional. Paths that
/// select the same field are equal.
/// </remarks>
internal sealed class FieldPath : IEquatable<FieldPath>
{
    public const int MaximumLength = 256;
    public const int MaximumNames = 16;

    private readonly string _text;

    private FieldPath(List<string> names)
    {
        Names = [.. names.Select(Encoding.UTF8.GetBytes)];
        _text = "$" + string.Concat(names.Select(Print));
    }

    /// <summary>The property names from the outermost one, in UTF-8.</summary>
    public ImmutableArray<byte[]> Names { get; }

    /// <exception cref="FormatException">The text is not a path.</exception>
    public static FieldPath Parse(string text) => TryParse(text, out var path, out var error) ? path : throw new FormatException(error);

    public static bool TryParse(string text, [NotNullWhen(true)] out FieldPath? path, [NotNullWhen(false)] out string? error)
    {
        List<string> names = [];
        var problem = text.Length > MaximumLength ? $"it has more than {MaximumLength} characters" : ReadNames(text, names);
        error = problem is null
            ? null
            : $"The path is invalid: {problem}. Write it like '$.customer.id' or \"$['first name']\". In a shell, quote the '$'.";
        path = error is null ? new FieldPath(names) : null;
        return error is null;
    }

    public bool Equals(FieldPath? other) => _text == other?._text;

    public override bool Equals(object? obj) => Equals(obj as FieldPath);

    public override int GetHashCode() => _text.GetHashCode(StringComparison.Ordinal);

    /// <summary>The shortest form, which is the same for all equal paths.</summary>
    public override string ToString() => _text;

    private static bool IsPlain(char character) => char.IsLetterOrDigit(character) || character is '_' or '-' or '$' or '@';

    private static string Print(string name)
    {
        if (name.Length > 0 && name.All(IsPlain)) return "." + name;
        var quote = name.Count(character => character == '\'') > name.Count(character => character == '"') ? "\"" : "'";
        var escaped = name.Replace("\\", "\\\\", StringComparison.Ordinal).Replace(quote, "\\" + quote, StringComparison.Ordinal);
        return $"[{quote}{escaped}{quote}]";
    }

    /// <returns>The problem, as a clause; null if there is none.</returns>
    private static string? ReadNames(string text, List<string> names)
    {
        if (!text.StartsWith('$')) return "it does not begin with '$'";
        if (text.Any(char.IsControl) || Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text)) != text)
            return "it has a control character or is not valid Unicode";
        var rest = text.AsSpan(1);
        while (!rest.IsEmpty)
        {
            if (rest.StartsWith("[*]", StringComparison.Ordinal))
            {
                rest = rest[3..];
                continue;
            }

            var position = text.Length - rest.Length + 1;
            var name = rest[0] == '.' ? ReadPlainName(ref rest) : ReadQuotedName(ref rest);
            if (name is null) return $"character {position} does not begin .name, ['name'] or [*]";
            names.Add(name);
        }

        return names.Count > MaximumNames ? $"it has more than {MaximumNames} names" : null;
    }

    private static string? ReadPlainName(ref ReadOnlySpan<char> rest)
    {
        var end = 1;
        while (end < rest.Length && IsPlain(rest[end])) end++;
        var name = rest[1..end].ToString();
        rest = rest[end..];
        return name.Length > 0 ? name : null;
    }

    private static string? ReadQuotedName(ref ReadOnlySpan<char> rest)
    {
        if (rest is not ['[', '\'' or '"', ..]) return null;
        var quote = rest[1];
        var name = new StringBuilder();
        rest = rest[2..];
        while (!rest.IsEmpty && rest[0] != quote)
        {
            if (rest[0] == '\\')
            {
                if (rest is not [_, '\\' or '\'' or '"', ..]) return null;
                rest = rest[1..];
            }

            name.Append(rest[0]);
            rest = rest[1..];
        }

        if (rest is not [_, ']', ..]) return null;
        rest = rest[2..];
        return name.ToString();
    }
}
