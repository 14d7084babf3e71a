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
            "The error names the size limit of AkkaKv."),
        new("", "-ERR Wrong number of args calling Redis command", "-ERR Wrong number of args calling command",
            "A script gets the arity error of Redis."),
        new("bitcount [^ ]+ [^ ]*$", "-ERR syntax error", "",
            "As in Redis, BITCOUNT needs both ends of a range."),
        new("bitcount", "-ERR value is not an integer", "-ERR syntax error",
            "As in Redis, BITCOUNT checks the end of the range before its unit."),
        new("getex", "nil|-WRONGTYPE", "-ERR (invalid expire time|value is not an integer)",
            "As in Redis, GETEX looks up the key before it checks the expiry time."),
        new("hgetdel|hgetex|hsetex", "-", "-ERR (numfields should|syntax error|value is not an integer)",
            "Invalid field lists get the errors of Redis, in its order."),
        new("hsetex .* nx ", "-ERR unknown argument", "",
            "As in Redis, HSETEX has no conditions on the key."),
        new("bitfield.* #-?922337203685477580[678]", "-ERR bit offset is not an integer or out of range", "",
            "Valkey lets a huge # offset overflow into a valid one."),
        new("bitfield .*overflow sat .*set i[0-9]+ [^ ]+ -922337203685477580[78]", @"\[", @"\[",
            "Valkey saturates a number near the 64-bit minimum at the field's maximum, because its range check overflows.", IsSilent: true),
    ];

    public static ValkeyDifference? Find(string[] command, string ours, string theirs)
    {
        var line = string.Join(' ', command.Select(word => word.Replace(' ', '_'))).ToLowerInvariant();
        return Accepted.FirstOrDefault(difference => (difference.IsSilent || ours != theirs)
            && Matches(line, difference.Command) && Matches(ours, difference.Ours) && Matches(theirs, difference.Theirs));
    }

    private static bool Matches(string text, string pattern) => Regex.IsMatch(text, $"^(?:{pattern})", RegexOptions.Singleline);
}
