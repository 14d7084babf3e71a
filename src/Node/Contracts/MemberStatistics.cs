using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace AkkaKv.Node;

[Description("The statistics that a member reports about itself. The fields depend on the member's release.")]
internal sealed record MemberStatistics
{
    /// <summary>The report as it was received. If set, it is serialized instead of the other properties.</summary>
    internal JsonElement? Received { get; init; }

    [Description("The address of the member's HTTP API.")]
    public string? Http { get; set; }

    public ClockInfo? Clock { get; set; }

    public HintsInfo? Hints { get; set; }

    public MovingInfo? Moving { get; set; }

    public LoadInfo? Load { get; set; }

    public SpaceInfo? Space { get; set; }

    public AntiEntropyInfo? Repair { get; set; }

    public IReadOnlyList<LocalIndexInfo>? Indexes { get; set; }

    public ProcessInfo? Process { get; set; }

    public SecurityInfo? Security { get; set; }

    [Description("Present if the autoscaler runs on this member.")]
    public AutoscalerInfo? Autoscaler { get; set; }

    [Description("This member's akkakv.autoscale.mode: off, dry-run or on.")]
    public string? AutoscaleMode { get; set; }

    public IReadOnlyList<DowntimeInfo>? Down { get; set; }

    [Description("Present while this member decides on the replacement of another.")]
    public ReplacementInfo? Replacement { get; set; }

    public TransferLimitsInfo? TransferLimits { get; set; }

    public LoadHistoryInfo? History { get; set; }
}

[Description("The limits on the data that moves to a node.")]
internal sealed record TransferLimitsInfo
{
    [Description("The configured rate limit. Absent if there is none.")]
    public long? BytesPerSecond { get; set; }

    [Description("The free disk space, without the part that is reserved for client writes. Absent if unknown.")]
    public long? AvailableBytes { get; set; }
}

[Description("The node's clock compared with the clocks of its peers.")]
internal sealed record ClockInfo
{
    [Description("How far the clock is ahead of the median of the peers.")]
    public long LeadMilliseconds { get; set; }

    [Description("Whether the node uses its clock for timestamps and expiration.")]
    public bool IsTrusted { get; set; }
}

[Description("The hints that the node stores for other nodes.")]
internal sealed record HintsInfo
{
    public long Keys { get; set; }

    public long Bytes { get; set; }

    public long Ranges { get; set; }

    public IReadOnlyList<HintTargetInfo> Targets { get; set; } = [];
}

[Description("The pending hints for one node.")]
internal sealed record HintTargetInfo
{
    public string Name { get; set; } = "";

    [Description("Present if the cluster has several data centers.")]
    public string? DataCenter { get; set; }

    public string ReplicaId { get; set; } = "";

    [Description("The number of hinted keys, excluding keys in hinted ranges.")]
    public long Hints { get; set; }

    public long Bytes { get; set; }

    [Description("Partitions with too many hints to track individually.")]
    public long Ranges { get; set; }

    [Description("Hints whose delivery failed while others succeeded. They are retried later.")]
    public long? Withheld { get; set; }

    [Description("The reason for one of the failed deliveries.")]
    public string? WithheldBecause { get; set; }

    public DateTimeOffset? Oldest { get; set; }

    public double? OldestSeconds { get; set; }
}

[Description("The progress of partition moves.")]
internal sealed record MovingInfo
{
    [Description("Partitions in the ring whose new owners are waiting for data.")]
    public int Pending { get; set; }

    [Description("Partitions in the ring whose new owners already serve reads.")]
    public int Moved { get; set; }

    [Description("Partitions that are moving to this node.")]
    public int Arriving { get; set; }

    [Description("Arriving partitions that this node has received.")]
    public int Pulled { get; set; }

    public long PulledBytes { get; set; }

    [Description("Partitions that this node still has to hand off.")]
    [JsonPropertyName("toHandOn")]
    public int ToHandOff { get; set; }

    [Description("The ring epoch for which the node has confirmed that it has nothing to hand off, or 0.")]
    public long? CleanEpoch { get; set; }

    public bool Paused { get; set; }

    [Description("Partitions that this node has received since partitions began to move, or since it started.")]
    public int? CompletedPartitions { get; set; }

    [Description("The size of the completed partitions.")]
    public long? CompletedBytes { get; set; }

    [Description("The bytes stored so far for unfinished partitions.")]
    public long? PartialBytes { get; set; }

    [Description("The rate at which this node received data in the last ten seconds.")]
    public long? BytesPerSecond { get; set; }

    [Description("The estimated size of one partition replica, based on this node's data.")]
    public long? PartitionBytes { get; set; }

    [Description("The latest failure of a transfer or handoff that is being retried.")]
    public string? Error { get; set; }
}

[Description("The requests that the node coordinated in the last ten seconds.")]
internal sealed record LoadInfo
{
    public RequestRateInfo Reads { get; set; } = new();

    public RequestRateInfo Writes { get; set; } = new();

    [Description("Requests in flight.")]
    public long RequestsActive { get; set; }

    public long RequestsLimit { get; set; }

    [Description("Keys that receive at least 1% of the sampled requests, if the caller may read them.")]
    public IReadOnlyList<HotKeyInfo> HotKeys { get; set; } = [];
}

[Description("The throughput and latency of reads or writes.")]
internal sealed record RequestRateInfo
{
    public double PerSecond { get; set; }

    public double? P50Milliseconds { get; set; }

    public double P99Milliseconds { get; set; }

    public double? P999Milliseconds { get; set; }
}

[Description("A frequently requested key.")]
internal sealed record HotKeyInfo
{
    [Description("Present if the key is valid UTF-8.")]
    public string? Key { get; set; }

    [Description("The key in base64, if it is not valid UTF-8.")]
    public string? Key64 { get; set; }

    public double PerSecond { get; set; }
}

[Description("The size and state of the node's stores.")]
internal sealed record SpaceInfo
{
    [Description("The size of all SSTables.")]
    public long TableBytes { get; set; }

    public long MemtableBytes { get; set; }

    [Description("Free space on the data volume.")]
    public long? FreeBytes { get; set; }

    [Description("The size of the data volume.")]
    public long? CapacityBytes { get; set; }

    [Description("The free space that is kept for deletes and compaction. Below it, the node has no space for new data.")]
    public long? ReserveBytes { get; set; }

    [Description("Ranges whose rows were lost and are being rebuilt from the other replicas. Absent if there are none.")]
    public int? LostRanges { get; set; }

    [Description("True while too few members have confirmed that the disk is not an old copy. Absent otherwise.")]
    public bool? Unverified { get; set; }

    [Description("Keys that an earlier release stored under the reserved prefix, counted up to 1,000. Absent if there are none.")]
    public int? ReservedPrefixKeys { get; set; }

    public int ReadOnlyStores { get; set; }

    public string? ReadOnlyBecause { get; set; }

    [Description("Stores that delay writes until compaction catches up.")]
    public int StalledStores { get; set; }

    [Description("The estimated number of keys with values on this node. It includes keys that expired within the expiry delay.")]
    public long? LiveKeys { get; set; }

    [Description("The estimated number of keys that were deleted, or whose expired values were dropped. A purge removes them.")]
    public long? Tombstones { get; set; }

    [Description("The estimated number of keys that expired before the expiry delay and are not counted as tombstones yet.")]
    public long? ExpiredKeys { get; set; }

    [Description("The estimated SSTable bytes that compaction can free: overwritten, deleted and expired values, and purged records.")]
    public long? ReclaimableBytes { get; set; }

    [Description("Why the node cannot purge tombstones or expired keys. Absent if it can.")]
    public string? PurgeBlockedBy { get; set; }
}

[Description("The progress of anti-entropy on the node.")]
internal sealed record AntiEntropyInfo
{
    public bool Enabled { get; set; }

    [Description("The longest time that any local partition has gone without a Merkle tree comparison.")]
    public double OldestExchangeSeconds { get; set; }

    public double IntervalSeconds { get; set; }
}

[Description("The load of the last few minutes, sampled at a fixed interval, oldest first.")]
internal sealed record LoadHistoryInfo
{
    public double IntervalSeconds { get; set; }

    public IReadOnlyList<double> ReadsPerSecond { get; set; } = [];

    public IReadOnlyList<double> WritesPerSecond { get; set; } = [];

    public IReadOnlyList<double> P99Milliseconds { get; set; } = [];
}
