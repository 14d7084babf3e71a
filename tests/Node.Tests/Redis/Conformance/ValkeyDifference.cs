using System.Text.RegularExpressions;

namespace AkkaKv.Node.Tests;

/// <summary>An accepted difference from Valkey 9.1.</summary>
/// <param name="Command">A regular expression for the start of the command in lowercase.</param>
/// <param name="Ours">A regular expression for the start of the reply of AkkaKv.</param>
/// <param name="Theirs">A regular expression for the start of the reply of Valkey.</param>
/// <param name="Reason">Why the difference is accepted.</param>
/// <param name="IsSilent">True if the stored values can differ even when the replies are the same.</param>
internal sealed record ValkeyDifference(string Command, string Ours, string Theirs, string Reason, bool IsSilent = false)
{
    private static readonly ValkeyDifference[] Accepted =
    [
        new("setrange", "-ERR string exceeds maximum allowed size", "-ERR string exceeds maximum allowed size",
            "The error names the limit of AkkaKv."),
        new("bitcount [^ ]+ [^ ]* ?$", "-ERR syntax error", "", "As in Redis, BITCOUNT needs both ends of a range."),
        new("hgetdel|hgetex|hsetex", "-ERR (Mandatory|Number|The `num|invalid number|wrong number|unknown arg|missing|Only one|expiry)", "",
            "These commands are parsed as in Redis, whose errors differ. Valkey also has more options, and HGETDEL ignores its keyword."),
        new("bitfield .*overflow sat .*set i[0-9]+ [^ ]+ -922337203685477580[78]", "\\[", "\\[",
            "Because of an overflow in its range check, Valkey saturates a number near the 64-bit minimum at the field's maximum.",
            IsSilent: true),
    ];

    public static ValkeyDifference? Find(string[] command, string ours, string theirs) => Accepted.FirstOrDefault(difference =>
        (difference.IsSilent || ours != theirs) && Matches(string.Join(' ', command).ToLowerInvariant(), difference.Command)
        && Matches(ours, difference.Ours) && Matches(theirs, difference.Theirs));

    private static bool Matches(string text, string pattern) => Regex.IsMatch(text, $"^(?:{pattern})", RegexOptions.Singleline);
}
