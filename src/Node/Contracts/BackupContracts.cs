using System.ComponentModel;
using System.Text.Json.Serialization;

namespace AkkaKv.Node;

[Description("What a backup stores in addition to the keys.")]
internal sealed record BackupMetadataResponse
{
    [Description("The responding node's clock.")]
    [JsonConverter(typeof(UtcMillisecondsConverter))]
    public DateTimeOffset Time { get; set; }

    [Description("The encoded ring in base64, with the prefix rules and the users' password hashes. Its context key is zeroed.")]
    public string Ring { get; set; } = "";

    [Description("The responding node's akkakv.locks.minimum-token, in decimal.")]
    public string MinimumFencingToken { get; set; } = "0";

    [Description("The time since the responding node started.")]
    public long UptimeMs { get; set; }

    [Description("The marks of the latest recorded backups, one for each chain.")]
    public IReadOnlyList<string>? Marks { get; set; }

    [Description("Present if the cluster has several data centers.")]
    public LocalBackupInfo? Local { get; set; }
}

[Description("The backup that the responding node's data center can take by itself.")]
internal sealed record LocalBackupInfo
{
    public string DataCenter { get; set; } = "";

    [Description("How strong keys can be read: majority, isolated or unconfirmed.")]
    public string Mode { get; set; } = "";

    [Description("True if an outage in another data center prevents a complete backup.")]
    public bool IsRequired { get; set; }

    [Description("How far this data center is behind the others. Absent if a remote member has not reported since the node started.")]
    public long? LagMs { get; set; }
}

/// <summary>How a local backup reads strong keys.</summary>
internal static class LocalBackupModes
{
    /// <summary>A majority is reachable, so they are read as in a complete backup.</summary>
    public const string Majority = "majority";

    /// <summary>Every majority includes a local owner, and no other data center can be reached. The keys therefore cannot change.</summary>
    public const string Isolated = "isolated";

    /// <summary>The local owners may lack committed values, or receive new ones during the backup.</summary>
    public const string Unconfirmed = "unconfirmed";
}

[Description("A successful backup.")]
internal sealed record LastBackupInfo
{
    public string Id { get; set; } = "";

    [Description("The backup contains every write that was acknowledged before this time.")]
    [JsonConverter(typeof(UtcMillisecondsConverter))]
    public DateTimeOffset StartedAt { get; set; }

    [JsonConverter(typeof(UtcMillisecondsConverter))]
    public DateTimeOffset CompletedAt { get; set; }

    [Description("The time since startedAt, according to the responding node's clock. Ignored in requests.")]
    public long AgeSeconds { get; set; }

    public long Keys { get; set; }

    [Description("The size of the files that this backup added to its target.")]
    public long Bytes { get; set; }

    public bool IsIncremental { get; set; }

    [Description("Only in requests: names that the metadata returns from now on. Each replaces those with its text before the hyphen.")]
    public IReadOnlyList<string>? Marks { get; set; }
}

[Description("The snapshot that keeps transactions whole in a backup.")]
internal sealed record BackupSnapshotResponse
{
    [Description("The snapshot's ID, in decimal. It is 0 if the cluster has never run a transaction.")]
    public string Snapshot { get; set; } = "";
}

[Description("Whether Akka.Persistence journals keep their deleted events for a backup.")]
internal sealed record BackupHoldResponse
{
    [Description("True if the backup is listed as running, false if it is not, and absent if the list is unavailable.")]
    public bool? Held { get; set; }
}

/// <summary>The error codes of the backup routes.</summary>
internal static class BackupErrors
{
    public const string Incomplete = "BackupIncomplete";
    public const string IsolationLost = "IsolationLost";
    public const string SnapshotBusy = "SnapshotBusy";
    public const string SnapshotLost = "SnapshotLost";
}
