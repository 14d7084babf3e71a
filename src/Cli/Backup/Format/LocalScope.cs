using System.Text.Json.Serialization;
using AkkaKv.Node;

namespace AkkaKv.Cli;

/// <summary>Marks a local backup, which has only the writes that had reached one data center.</summary>
/// <param name="DataCenter">The data center.</param>
/// <param name="Mode">One of the <see cref="LocalBackupModes"/>.</param>
internal sealed record LocalScope(string DataCenter, string Mode)
{
    private const int NamedKeys = 10;

    /// <summary>About when the other data centers acknowledged the oldest write that may be missing; null if that is unknown.</summary>
    public DateTimeOffset? CaughtUpTo { get; init; }

    /// <summary>The keys of the <see cref="TornCollections"/>, which the backup leaves out; null if there are none.</summary>
    public IReadOnlyList<byte[]>? OmittedKeys { get; init; }

    /// <summary>True if the backup can use a snapshot and cluster-wide quorums.</summary>
    [JsonIgnore]
    public bool HasMajority => Mode == LocalBackupModes.Majority;

    /// <summary>True if two backups read the same replicas in the same way. Null stands for a complete backup.</summary>
    public static bool AreAlike(LocalScope? one, LocalScope? other) => one?.DataCenter == other?.DataCenter && one?.Mode == other?.Mode;

    /// <summary>What the backup may lack, for <see cref="BackupManifest.PartialReason"/>.</summary>
    public string Describe(DateTimeOffset startedAt, bool hasStrongKeys)
    {
        var missing = CaughtUpTo is { } time
            ? $"since about {Units.Moment(time)} (a lag of {Units.Seconds(Math.Max(0, (startedAt - time).TotalSeconds))})"
            : "at any time (the lag is unknown)";
        var reason = $"it has only the writes that had reached data center {DataCenter}. "
            + $"Writes and user changes that were made elsewhere {missing} may be missing";
        if (!hasStrongKeys) return reason;
        return Mode is LocalBackupModes.Majority or LocalBackupModes.Isolated
            ? $"{reason}. Strong keys and transactions are complete"
            : $"{reason}. {DescribeUnconfirmed(OmittedKeys)}";
    }

    /// <summary>What a backup may lack if it has read strong keys without a majority.</summary>
    public static string DescribeUnconfirmed(IReadOnlyList<byte[]>? omittedKeys) =>
        $"Strong keys may be outdated, and transactions may be incomplete{DescribeOmitted(omittedKeys)}";

    private static string DescribeOmitted(IReadOnlyList<byte[]>? keys)
    {
        if (keys is null) return "";
        var names = string.Join(", ", keys.Take(NamedKeys).Select(key => KvJson.Display(key)));
        var others = keys.Count > NamedKeys ? $" and {keys.Count - NamedKeys:N0} more, which --json lists" : "";
        return $". These Redis collections are left out, because their local copies were inconsistent: {names}{others}";
    }
}
