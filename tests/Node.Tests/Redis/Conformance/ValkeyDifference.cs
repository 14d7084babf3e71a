using System.Text.RegularExpressions;

namespace AkkaKv.Node.Tests;

/// <summary>An accepted difference from Valkey 9.1. The command and the two replies are regular expressions that match their start.</summary>
internal sealed record ValkeyDifference(string Command, string Ours, string Theirs, string Reason)
{
    private static readonly ValkeyDifference[] Accepted =
    [
        new("setrange", "-ERR string exceeds maximum allowed size", "-ERR string exceeds maximum allowed size",
            "The error names the limit of AkkaKv."),
        new("bitcount [^ ]+ [^ ]* ?$", "-ERR syntax error", "", "As in Redis, BITCOUNT needs both ends of a range."),
        new("hgetdel|hgetex|hsetex", "-ERR (Mandatory|Number|The `num|invalid number|wrong number|unknown arg|missing|Only one|expiry)", "",
            "These commands are parsed as in Redis, whose errors differ. Valkey also has more options, and HGETDEL ignores its keyword."),
    ];

    public static ValkeyDifference? Find(string[] command, string ours, string theirs) => Accepted.FirstOrDefault(difference =>
        Matches(string.Join(' ', command).ToLowerInvariant(), difference.Command)
        && Matches(ours, difference.Ours) && Matches(theirs, difference.Theirs));

    private static bool Matches(string text, string pattern) => Regex.IsMatch(text, $"^(?:{pattern})", RegexOptions.Singleline);
}
