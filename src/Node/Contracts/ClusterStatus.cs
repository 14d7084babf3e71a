using System.ComponentModel;
using System.Text.Json.Serialization;

namespace AkkaKv.Node;

[Description(
    "The responding node's view of the cluster. Until a ring exists, only the node's state and the nodes seen so far are present.")]
internal sealed record ClusterStatus
{
    /// <summary>The state that a reader sees if the response has none.</summary>
    public const string Unknown = "?";

    [Description("The name of the responding node.")]
    public string Node { get; set; } = Unknown;

    [Description("starting, forming (no ring yet), confirming (peers must confirm the disk), serving or stopping.")]
    public string State { get; set; } = Unknown;

    [Description("The caller's access level: admin or viewer.")]
    public string Access { get; set; } = "";

    [Description("The time of the newest entry in /cluster/events.")]
    [JsonConverter(typeof(UtcMillisecondsConverter))]
    public DateTimeOffset LatestEvent { get; set; }

    [Description("What the node needs before it can form or join a ring.")]
    public string? WaitingFor { get; set; }

    public HealthInfo? Health { get; set; }

    public string? ClusterId { get; set; }

    [Description("The version of the ring.")]
    public long? RingEpoch { get; set; }

    public int? Partitions { get; set; }

    [Description("True if an operator has chosen the partition count. Otherwise it grows with the nodes and the data.")]
    public bool? PartitionsPinned { get; set; }

    [Description("The configured replication factor, summed over all data centers.")]
    public int? Replicas { get; set; }

    [Description("Empty if the cluster does not replicate by data center.")]
    public IReadOnlyList<DataCenterInfo>? DataCenters { get; set; }

    [Description("Present if the cluster has several data centers.")]
    public IReadOnlyList<DataCenterLossInfo>? DataCenterLosses { get; set; }

    public int? WriteQuorum { get; set; }

    public int? ReadQuorum { get; set; }

    public ConflictPoliciesInfo? Conflicts { get; set; }

    [JsonPropertyName("signsOfLife")]
    public HeartbeatsInfo? Heartbeats { get; set; }

    public ClockInfo? Clock { get; set; }

    public HintsInfo? Hints { get; set; }

    public MovingInfo? Moving { get; set; }

    public LoadInfo? Load { get; set; }

    public SpaceInfo? Space { get; set; }

    [Description("The estimated number of live keys in the cluster, extrapolated from the responding node's partitions.")]
    public long? EstimatedKeys { get; set; }

    public AntiEntropyInfo? Repair { get; set; }

    [Description("The latest successful backup. Absent if there has been none.")]
    public LastBackupInfo? LastBackup { get; set; }

    [Description("Absent if no feed is declared.")]
    public IReadOnlyList<FeedInfo>? Feeds { get; set; }

    [Description("Absent if no index is declared.")]
    public IReadOnlyList<IndexInfo>? Indexes { get; set; }

    [Description("Absent if the autoscaler is off, or has not reported yet.")]
    public AutoscalerInfo? Autoscaler { get; set; }

    [Description("Absent if the responding node has no ring.")]
    public UpgradeStatus? Upgrade { get; set; }

    [Description("How many more nodes in this data center can fail before a key becomes unavailable. A read-only node counts only for "
        + "reads. A tiebreaker reports on the other data centers.")]
    public int? FailuresSurvivable { get; set; }

    public int? PartitionsWithoutWriteQuorum { get; set; }

    [Description("Present only if the cluster has strong keys.")]
    public int? PartitionsWithoutMajority { get; set; }

    [Description("Conditions that need an operator's attention, most urgent first.")]
    public IReadOnlyList<FindingInfo>? AllFindings { get; set; }

    [Description("Risks in the configuration that may be intentional, such as a listener that is open to everyone.")]
    public IReadOnlyList<FindingInfo>? Warnings { get; set; }

    public IReadOnlyList<MemberInfo> Members { get; set; } = [];

    /// <exception cref="FormatException">The JSON is not a status response.</exception>
    public static ClusterStatus Parse(ReadOnlySpan<byte> json) => ApiJson.Deserialize<ClusterStatus>(json);
}

[Description("Whether all keys, including strong keys, are available in the responding node's data center.")]
internal sealed record HealthInfo
{
    public const string Ok = "ok";
    public const string Warning = "warning";
    public const string Critical = "critical";

    [Description("ok, warning (another node failure would make keys unavailable) or critical (some keys are unavailable).")]
    public string Level { get; set; } = "";

    public string Headline { get; set; } = "";

    [Description("The reason, in full sentences.")]
    public string Detail { get; set; } = "";
}

[Description("A ring member as the responding node sees it.")]
internal sealed record MemberInfo
{
    public string Name { get; set; } = "";

    [Description("The ID of the member's data directory.")]
    public string ReplicaId { get; set; } = "";

    [Description("The member's Akka address.")]
    public string Address { get; set; } = "";

    public string? DataCenter { get; set; }

    public string? Rack { get; set; }

    public int? Weight { get; set; }

    [Description("up, suspected (unreachable from this node) or down (other nodes confirm that, or this node hears from no member).")]
    public string? State { get; set; }

    [Description("When the member entered this state.")]
    [JsonConverter(typeof(UtcMillisecondsConverter))]
    public DateTimeOffset? Since { get; set; }

    [Description("The nodes that cannot reach the member.")]
    public IReadOnlyList<string>? Witnesses { get; set; }

    [Description("True if Akka.Cluster also reports the member as unreachable. This is only advisory.")]
    public bool? IsUnreachableInAkka { get; set; }

    [Description("Why the member is considered unreachable.")]
    public string? Reason { get; set; }

    public bool IsSelf { get; set; }

    [Description("The member's fraction of all partition replicas.")]
    public double? Share { get; set; }

    public int? Partitions { get; set; }

    [Description("Present if the request has the figures parameter and the member responded in time.")]
    [JsonConverter(typeof(ReceivedStatisticsConverter))]
    public MemberStatistics? Figures { get; set; }
}

[Description("One data center. Reachability and lag are absent for the responding node's own.")]
internal sealed record DataCenterInfo
{
    public string Name { get; set; } = "";

    public int Replicas { get; set; }

    [Description("False if the responding node reaches none of its members.")]
    public bool? IsReachable { get; set; }

    [Description("How far the responding node's data center is behind this one.")]
    public double? InboundLagSeconds { get; set; }

    [Description("How far this data center is behind that of the responding node.")]
    public double? OutboundLagSeconds { get; set; }

    [Description("False if the lag is unknown. Both figures then count from the start of the responding node.")]
    public bool? IsLagMeasured { get; set; }
}

[Description("What the loss of one data center would stop, once all moves are done and with all other members up.")]
internal sealed record DataCenterLossInfo
{
    public string Name { get; set; } = "";

    public bool StopsOrdinaryKeys { get; set; }

    public bool StopsStrongKeys { get; set; }

    [Description("Includes changes to users.")]
    public bool StopsRingChanges { get; set; }
}

[Description("Key prefixes by conflict policy. The longest matching prefix applies.")]
internal sealed record ConflictPoliciesInfo
{
    [Description("The policy for keys that match no prefix.")]
    public string Default { get; set; } = "";

    public IReadOnlyList<string> Siblings { get; set; } = [];

    [JsonPropertyName("last-write-wins")]
    public IReadOnlyList<string> LastWriteWins { get; set; } = [];

    [JsonPropertyName("keep-concurrent")]
    public IReadOnlyList<string> KeepConcurrent { get; set; } = [];

    public IReadOnlyList<string> Strong { get; set; } = [];

    [Description("Prefixes whose strong rule is committed but not yet in effect.")]
    [JsonPropertyName("becoming-strong")]
    public IReadOnlyList<string> BecomingStrong { get; set; } = [];
}

[Description("How late heartbeats have arrived since the node started.")]
internal sealed record HeartbeatsInfo
{
    public long Count { get; set; }

    public long P99LatenessMilliseconds { get; set; }

    public long LongestLatenessMilliseconds { get; set; }
}

[Description("A condition that needs an operator's attention.")]
internal sealed record FindingInfo
{
    [Description("A stable identifier, such as member-down.")]
    public string Kind { get; set; } = "";

    [Description("The affected node or data center. Absent if the finding concerns the whole cluster.")]
    public string? Subject { get; set; }

    [Description("A description of the condition.")]
    public string What { get; set; } = "";

    [JsonConverter(typeof(UtcMillisecondsConverter))]
    public DateTimeOffset? Since { get; set; }

    [Description("The recommended action.")]
    public string? NextStep { get; set; }

    [Description("A command that performs the recommended action.")]
    public string? Command { get; set; }
}
