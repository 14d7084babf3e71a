using System.Text.RegularExpressions;

namespace AkkaKv.Cli;

/// <summary>
/// Recognizes what a script, a manifest or a paste leaves in a target by accident. Such a name is valid, so the backup would succeed in a
/// place where nobody looks for it.
/// </summary>
internal static partial class TargetText
{
    /// <summary>Completes the sentence "The target ..."; null if the text looks intended.</summary>
    public static string? FindMistake(string text) =>
        text.Any(char.IsControl) ? "contains a control character, such as the carriage return of a Windows line ending"
        : Padding().IsMatch(text) ? "has a name that begins or ends with a space or an invisible character"
        : Placeholder().IsMatch(text) ? "contains a variable or wildcard that was not expanded"
        : Quote().IsMatch(text) ? "contains quotation marks that no shell has removed"
        : Option().IsMatch(text) ? "contains a command-line option"
        : null;

    [GeneratedRegex(@"(^|/)[\s\p{Cf}]|[\s\p{Cf}](/|$)")]
    private static partial Regex Padding();

    /// <summary>The variables of shells, Kubernetes, cmd.exe and templates.</summary>
    [GeneratedRegex(@"\$[A-Za-z_{(]|%[A-Za-z_]\w*%|\{\{|[`*]")]
    private static partial Regex Placeholder();

    [GeneratedRegex("(^|/)[\"'\u2018\u201C]|[\"\u201D](/|$)")]
    private static partial Regex Quote();

    [GeneratedRegex(@"(^|\s)--[a-z]")]
    private static partial Regex Option();
}
