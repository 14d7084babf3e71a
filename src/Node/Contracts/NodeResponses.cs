using System.ComponentModel;
using System.Text.Json.Serialization;

namespace AkkaKv.Node;

[Description("Whether the node is ready for client requests.")]
internal sealed record ReadinessResponse
{
    public bool Ready { get; set; }

    [Description("Why the node is not ready.")]
    public string? Missing { get; set; }

    public int? PartitionsWithoutWriteQuorum { get; set; }
}

[Description("The hints that the responding node stores for other nodes.")]
internal sealed record HintsResponse
{
    public string Node { get; set; } = "";

    public long Hints { get; set; }

    public long Bytes { get; set; }

    public long LimitBytes { get; set; }

    [Description("The memory that the hints take.")]
    public long MemoryBytes { get; set; }

    [Description("The memory above which hints are collapsed into ranges.")]
    public long MemoryLimitBytes { get; set; }

    [Description("Members that have not yet reported which hints they store for this node. Until they do, its writes without a context "
        + "read the key first.")]
    public int MembersUnheard { get; set; }

    public IReadOnlyList<HintTargetInfo> Targets { get; set; } = [];
}

[Description("The events that the responding node has observed since it started.")]
internal sealed record EventsResponse
{
    public string Node { get; set; } = "";

    [Description("The last 100 events, newest first. An event that repeats within a minute is listed once.")]
    public IReadOnlyList<EventEntry> Events { get; set; } = [];
}

[Description("A cluster event.")]
internal sealed record EventEntry
{
    [JsonConverter(typeof(UtcMillisecondsConverter))]
    public DateTimeOffset At { get; set; }

    [Description("node-started, member-up, member-suspected, member-down, member-joined, member-left, member-replaced, moves-began, "
        + "moves-ended, partitions-split, partitions-merged, rule-pending, rule-active, rule-removed, upgrade-finalized, "
        + "hints-handed-over, restore-began, restore-ended, restore-aborted, certificate-reloaded or certificate-rejected.")]
    public string Kind { get; set; } = "";

    public string Text { get; set; } = "";
}

[Description("The effective configuration of a node. Secrets are redacted.")]
internal sealed record ConfigResponse
{
    public string Node { get; set; } = "";

    public IReadOnlyList<SettingInfo> Settings { get; set; } = [];

    [Description("Warnings about settings that have no effect.")]
    public IReadOnlyList<string> Warnings { get; set; } = [];
}

[Description("A setting and the source of its value.")]
internal sealed record SettingInfo
{
    public string Key { get; set; } = "";

    public string Value { get; set; } = "";

    [Description("reference (the default), a file name, an environment variable or --set.")]
    public string From { get; set; } = "";

    [Description("The line in the configuration file.")]
    public int? Line { get; set; }

    public string? Default { get; set; }

    public static SettingInfo Of(EffectiveSetting setting) =>
        new() { Key = setting.Key, Value = setting.Value, From = setting.From, Line = setting.Line, Default = setting.Default };
}

[Description("The addresses on which nodes accept binary protocol connections from clients.")]
internal sealed record LanesResponse
{
    public string ClusterId { get; set; } = "";

    public long RingEpoch { get; set; }

    public bool Tls { get; set; }

    [Description("True if the default write quorum is a majority of the replicas, so that clients can hedge writes over HTTP.")]
    public bool MajorityWrites { get; set; }

    [Description("The responding node's data center. Present if the cluster has several.")]
    public string? DataCenter { get; set; }

    [Description("True in a development cluster, which a running client may leave for another one at the same addresses.")]
    public bool Development { get; set; }

    public IReadOnlyList<LaneAddressInfo> Nodes { get; set; } = [];
}

[Description("The binary protocol address of one node.")]
internal sealed record LaneAddressInfo
{
    public string Name { get; set; } = "";

    public string DataCenter { get; set; } = "";

    public string Host { get; set; } = "";

    [Description("Null if the responding node has not heard from this node since it started.")]
    [JsonIgnore(Condition = JsonIgnoreCondition.Never)]
    public int? Port { get; set; }
}

[Description("The links that fault injection has cut.")]
internal sealed record CutLinksResponse
{
    [Description("The names of the disconnected nodes.")]
    public IReadOnlyList<string> Cut { get; set; } = [];
}
