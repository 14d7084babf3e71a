using System.ComponentModel;
using System.Text.Json.Serialization;

namespace AkkaKv.Node;

[Description("What each replica stores for a key, without the values.")]
internal sealed record ExplainResponse
{
    [Description("Present if the key is valid UTF-8.")]
    public string? Key { get; set; }

    [Description("The key in base64, if it is not valid UTF-8.")]
    public string? Key64 { get; set; }

    [Description("The key's position on the ring.")]
    public string Token { get; set; } = "";

    public int Partition { get; set; }

    public long RingEpoch { get; set; }

    [Description("The key's conflict policy.")]
    public string Conflicts { get; set; } = "";

    [Description("True if all owners responded with the same record.")]
    public bool OwnersAgree { get; set; }

    [Description("For a strong key, the revision that a majority has accepted.")]
    public ulong? AgreedRevision { get; set; }

    [Description("In preference list order.")]
    public IReadOnlyList<ReplicaInfo> Replicas { get; set; } = [];
}

[Description("One replica's record of a key.")]
internal sealed record ReplicaInfo
{
    public string Name { get; set; } = "";

    [Description("Present if the cluster has several data centers.")]
    public string? DataCenter { get; set; }

    [Description("owner or fallback.")]
    public string Role { get; set; } = "";

    [Description("The nodes for which this replica stores a hint. Present only for the responding node.")]
    public IReadOnlyList<string>? HintsFor { get; set; }

    [Description("held, nothing, refused or silent (timed out).")]
    public string State { get; set; } = "";

    public string? Reason { get; set; }

    public string? Hash { get; set; }

    public long? Bytes { get; set; }

    [Description("The version vector.")]
    public string? Vector { get; set; }

    [Description("The revision of a strong key.")]
    public ulong? Revision { get; set; }

    [Description("The accepted ballot of a strong key. Owners with the same ballot accepted the same value.")]
    public string? Accepted { get; set; }

    [Description("The promised ballot of a strong key.")]
    public string? Promised { get; set; }

    public IntentInfo? Intent { get; set; }

    public IReadOnlyList<SiblingInfo>? Siblings { get; set; }
}

[Description("A transaction's provisional write. Requests for the key wait until it is resolved.")]
internal sealed record IntentInfo
{
    [Description("Identifies the attempt to commit. It is the same for all of its keys.")]
    public string Attempt { get; set; } = "";

    [Description("put, delete or lock.")]
    public string Kind { get; set; } = "";
}

[Description("One version in a replica's record.")]
internal sealed record SiblingInfo
{
    public string Dot { get; set; } = "";

    [Description("value, delete or expired.")]
    public string Kind { get; set; } = "";

    [Description("counter, set or map, if the value is mergeable. Reads merge the siblings of one type.")]
    public string? Type { get; set; }

    public long Bytes { get; set; }

    [JsonConverter(typeof(UtcMillisecondsConverter))]
    public DateTimeOffset WrittenAt { get; set; }

    [JsonConverter(typeof(UtcMillisecondsConverter))]
    public DateTimeOffset? ExpiresAt { get; set; }
}
