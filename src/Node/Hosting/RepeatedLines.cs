using System.Text.RegularExpressions;

namespace AkkaKv.Node;

/// <summary>
/// Limits the lines that Akka logs for every connection attempt while a member is down, or while something probes the port. Not
/// thread-safe; times are monotonic milliseconds.
/// </summary>
/// <remarks>A line is logged when its condition begins or its cause changes, and then at long intervals with a count.</remarks>
internal sealed partial class RepeatedLines
{
    private const long RepeatMilliseconds = 10 * 60_000;

    /// <summary>A condition has ended once its line has not occurred for this long.</summary>
    private const long EndedMilliseconds = 2 * 60_000;

    private const int ConditionLimit = 256;
    private const int KeyLength = 500;

    private static readonly string[] Phrases =
    [
        "Tried to associate with unreachable remote address",
        "Association with remote system",
        "AssociationError",
        "Leader can currently not perform its duties",
        "TLS handshake failed on channel",
        "Error caught channel",
        "Connection was reset by the remote peer",
    ];

    private readonly Dictionary<string, Condition> _conditions = [];

    /// <summary>Returns null to suppress a line, and otherwise the number of its suppressed repeats.</summary>
    public long? Admit(string line, long now)
    {
        if (Array.Find(Phrases, phrase => line.Contains(phrase, StringComparison.Ordinal)) is not { } kind) return 0;
        var key = ConnectionDetails().Replace(line[..Math.Min(line.Length, KeyLength)], "");
        if (!_conditions.ContainsKey(key) && !HasRoom(now)) key = kind;
        if (!_conditions.TryGetValue(key, out var known) || now - known.SeenAt >= EndedMilliseconds)
        {
            _conditions[key] = new Condition(now, now, 0);
            return 0;
        }

        var isDue = now - known.LoggedAt >= RepeatMilliseconds;
        _conditions[key] = isDue ? new Condition(now, now, 0) : known with { SeenAt = now, Suppressed = known.Suppressed + 1 };
        return isDue ? known.Suppressed : null;
    }

    private bool HasRoom(long now)
    {
        if (_conditions.Count < ConditionLimit) return true;
        foreach (var (key, condition) in _conditions)
        {
            if (now - condition.SeenAt >= EndedMilliseconds) _conditions.Remove(key);
        }

        return _conditions.Count < ConditionLimit;
    }

    /// <summary>Matches a channel's ports and ID, and a dump of the bytes that it has received.</summary>
    [GeneratedRegex(@":\d+(?=->|\]\(Id=)|\(Id=\w+\)|(?<=record: )\w+")]
    private static partial Regex ConnectionDetails();

    private readonly record struct Condition(long LoggedAt, long SeenAt, long Suppressed);
}
