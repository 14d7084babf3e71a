using System.Collections.Immutable;
using System.Net;

namespace AkkaKv.Node;

/// <summary>
/// Cleans up text from environment variables and command lines. Shells strip quotes, container env files keep them, and both can leave
/// trailing whitespace.
/// </summary>
internal static class ShellText
{
    /// <summary>Removes surrounding whitespace and one pair of enclosing quotes.</summary>
    public static string Of(string text)
    {
        var trimmed = text.Trim();
        var isQuoted = trimmed is ['"' or '\'', .., _] && trimmed[0] == trimmed[^1]
            && !trimmed.AsSpan(1, trimmed.Length - 2).Contains(trimmed[0]);
        return isQuoted ? trimmed[1..^1] : trimmed;
    }

    /// <summary>Parses a comma-separated list, or a HOCON or JSON array.</summary>
    public static ImmutableArray<string> ListOf(string text)
    {
        if (text.StartsWith('[') && HoconReader.ReadValue(text, "") is SettingList list && list.Items.All(item => item is SettingText))
            return [.. list.Items.Select(item => ((SettingText)item).Text)];
        var items = IsInBrackets(text) ? text[1..^1] : text;
        return [.. items.Split(',').Select(Of).Where(item => item.Length > 0)];
    }

    // True if the whole text is enclosed in one pair of brackets and is not an IPv6 address.
    private static bool IsInBrackets(string text)
    {
        var (depth, at) = (0, 0);
        do
        {
            depth += at == text.Length ? -depth : text[at] switch { '[' => 1, ']' => -1, _ => 0 };
            at++;
        }
        while (depth > 0);
        return at > 1 && at == text.Length && !IPAddress.TryParse(text, out _);
    }
}
