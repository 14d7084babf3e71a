using System.Text.RegularExpressions;

namespace AkkaKv.Protocol;

/// <summary>Quotes an argument so that it can be pasted into a shell. The CLI compiles this file too.</summary>
internal static partial class ShellQuoting
{
    public static string ForThisPlatform(string word) => OperatingSystem.IsWindows() ? ForWindows(word) : ForPosix(word);

    public static string ForPosix(string word) =>
        PlainOnPosix().IsMatch(word) ? word : $"'{word.Replace("'", @"'\''", StringComparison.Ordinal)}'";

    /// <summary>Uses a form that both cmd and PowerShell accept if there is one, and a PowerShell literal otherwise.</summary>
    public static string ForWindows(string word) =>
        PlainOnWindows().IsMatch(word) ? word
        : SpecialInDoubleQuotes().IsMatch(word) ? $"'{SingleQuote().Replace(word, "$0$0")}'"
        : $"\"{word}\"";

    [GeneratedRegex(@"\A[\w./:@%+=,-]+\z")]
    private static partial Regex PlainOnPosix();

    [GeneratedRegex(@"\A[\w./\\:+=-]+\z")]
    private static partial Regex PlainOnWindows();

    // PowerShell treats typographic quotes like ASCII quotes.
    [GeneratedRegex(@"[$`""\u201C-\u201E]|%.*%|\\\z")]
    private static partial Regex SpecialInDoubleQuotes();

    [GeneratedRegex(@"['\u2018-\u201B]")]
    private static partial Regex SingleQuote();
}
