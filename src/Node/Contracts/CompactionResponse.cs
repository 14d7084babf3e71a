using System.ComponentModel;

namespace AkkaKv.Node;

[Description("The progress of the latest forced purge and compaction.")]
internal sealed record CompactionResponse
{
    [Description("True while any member that responded is still working.")]
    public bool IsRunning { get; set; }

    public IReadOnlyList<MemberCompactionInfo> Members { get; set; } = [];
}

[Description("One member's part in a forced purge and compaction.")]
internal sealed record MemberCompactionInfo
{
    public const string Idle = "idle";
    public const string Purging = "purging";
    public const string Waiting = "waiting";
    public const string Compacting = "compacting";
    public const string Done = "done";
    public const string Failed = "failed";
    public const string Unreachable = "unreachable";

    public string Name { get; set; } = "";

    [Description("Present if the cluster has several data centers.")]
    public string? DataCenter { get; set; }

    [Description(
        "idle (no run since the member started), purging, waiting (for the other members' purges), compacting, done, failed "
        + "or unreachable.")]
    public string State { get; set; } = Idle;

    [Description(
        "The number of the member's latest run; 0 if there was none. If it is lower than the others', the member missed this run.")]
    public long Run { get; set; }

    [Description("The partitions that the member purges for all of their replicas.")]
    public int Partitions { get; set; }

    public int PartitionsPurged { get; set; }

    [Description("The tombstones and expired records removed from those partitions.")]
    public long Removed { get; set; }

    [Description("The size of the member's SSTables when the run started.")]
    public long TableBytesBefore { get; set; }

    [Description("Their size now, or when the run ended.")]
    public long TableBytes { get; set; }

    [Description("After the run, the estimated number of tombstones and expired records that remain on the member.")]
    public long? Remaining { get; set; }

    [Description("Why some records could not be purged. The member is compacted anyway.")]
    public string? BlockedBy { get; set; }

    [Description("Why the run failed.")]
    public string? Error { get; set; }

    internal bool IsRunning => State is Purging or Waiting or Compacting;
}
