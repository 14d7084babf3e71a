using System.ComponentModel;

namespace AkkaKv.Node;

[Description("The staged ring changes and their effect.")]
internal sealed record PlanResponse
{
    public long RingEpoch { get; set; }

    public IReadOnlyList<string> Edits { get; set; } = [];

    [Description(
        "Present if the plan cannot be committed yet, if strong keys will need recovery, if a node may lack disk space, "
        + "or if the cluster will survive fewer failures.")]
    public string? Warning { get; set; }

    [Description("Nodes that are waiting to join the ring.")]
    public IReadOnlyList<string> Waiting { get; set; } = [];

    public IReadOnlyList<PlanMemberInfo> Members { get; set; } = [];

    public IReadOnlyList<PlanStreamInfo> Streams { get; set; } = [];

    public int Replicas { get; set; }

    public int WriteQuorum { get; set; }

    public int ReadQuorum { get; set; }

    public long Moves { get; set; }

    [Description("The estimated amount of data to transfer.")]
    public long Bytes { get; set; }

    [Description("The estimated duration, given the current client load and any configured rate limit.")]
    public double Seconds { get; set; }

    [Description("How many nodes can fail before the change.")]
    public int FailuresSurvivable { get; set; }

    [Description("How many nodes can fail while partitions are moving.")]
    public int FailuresSurvivableMeanwhile { get; set; }

    [Description("How many nodes can fail once the change is complete and all members are up.")]
    public int FailuresSurvivableAfterward { get; set; }

    [Description("The share of the pairs of members whose failure would cost some partition its majority, from 0 to 1.")]
    public double? FatalPairShare { get; set; }

    [Description("The same share once the change is complete.")]
    public double? FatalPairShareAfterward { get; set; }

    [Description("The highest number of nodes in its data center with which a member will share partitions.")]
    public int? MostPeersAfterward { get; set; }

    [Description("Present if the cluster will have several data centers.")]
    public IReadOnlyList<DataCenterLossInfo>? DataCenterLosses { get; set; }

    [Description("The resulting ring. Present if the request has ring=true.")]
    public ShortRingResponse? Ring { get; set; }
}

[Description("A member's partition count before and after the change.")]
internal sealed record PlanMemberInfo
{
    public string Name { get; set; } = "";

    [Description("Present if the cluster has several data centers.")]
    public string? DataCenter { get; set; }

    public string State { get; set; } = "";

    public int Weight { get; set; }

    public int Before { get; set; }

    public int After { get; set; }
}

[Description("The partitions that one member will stream to another.")]
internal sealed record PlanStreamInfo
{
    public string From { get; set; } = "";

    public string To { get; set; } = "";

    public int Partitions { get; set; }
}

[Description("The result of a committed ring change.")]
internal sealed record CommitResponse
{
    public long RingEpoch { get; set; }

    [Description("Partition moves that continue in the background.")]
    public int Moves { get; set; }

    [Description("Prefixes whose rule is committed but not yet in effect.")]
    public IReadOnlyList<string> PendingRules { get; set; } = [];

    [Description("The pending rules that come from earlier commits. Absent if there are none.")]
    public IReadOnlyList<string>? EarlierRules { get; set; }
}

[Description("The consistency rules. The longest matching prefix applies.")]
internal sealed record RulesResponse
{
    public long RingEpoch { get; set; }

    public IReadOnlyList<RuleInfo> Rules { get; set; } = [];

    [Description("Prefixes whose rule is committed but not yet in effect.")]
    public IReadOnlyList<string> PendingRules { get; set; } = [];

    [Description("What the pending rules are waiting for. Absent if they only need time.")]
    public string? PendingReason { get; set; }
}

[Description("The conflict policy of a key prefix. The empty prefix is the default.")]
internal sealed record RuleInfo
{
    [Description("Present if the prefix is valid UTF-8.")]
    public string? Prefix { get; set; }

    [Description("The prefix in base64, if it is not valid UTF-8.")]
    public string? Prefix64 { get; set; }

    public string Policy { get; set; } = "";
}

[Description("The progress of partition moves. Except for progress, the fields describe the responding node.")]
internal sealed record MovesResponse
{
    public string Node { get; set; } = "";

    [Description("moving, paused, or a sentence that starts with done, nearly done or blocked.")]
    public string State { get; set; } = "";

    public long RingEpoch { get; set; }

    public bool Paused { get; set; }

    [Description("Present if the node is leaving the cluster. It exits once it has handed off its data.")]
    public bool? Leaving { get; set; }

    public int Partitions { get; set; }

    [Description("The target partition count while partitions are being merged.")]
    public int? PartitionsWanted { get; set; }

    [Description("Partitions whose new owners are waiting for data.")]
    public int Pending { get; set; }

    [Description("Partitions whose new owners already serve reads.")]
    public int Moved { get; set; }

    public long PulledBytes { get; set; }

    [Description("True if the node stores no data for partitions that it does not own.")]
    public bool HoldsOnlyItsOwn { get; set; }

    public string Detail { get; set; } = "";

    public MoveProgressInfo? Progress { get; set; }
}

[Description("The progress of the current or latest partition moves across the cluster.")]
internal sealed record MoveProgressInfo
{
    [Description(
        "True if every partition is with its new owners, no member is joining or leaving, and the former owners have deleted their "
        + "copies. The deletions do not count while a member is down.")]
    public bool? IsFinished { get; set; }

    [Description("Partition replicas that their new owners have received. A node's count starts over when it restarts.")]
    public int PartitionsDone { get; set; }

    public int PartitionsLeft { get; set; }

    public long BytesDone { get; set; }

    [Description("An estimate, based on the mean size of a partition.")]
    public long BytesLeft { get; set; }

    [Description("The sum of all nodes' receive rates over the last ten seconds.")]
    public long BytesPerSecond { get; set; }

    [Description("The time until the slowest node has received its partitions. Absent if a node is paused or receives nothing.")]
    public double? SecondsLeft { get; set; }

    [Description("Partition replicas that their former owners still have to hand off and delete.")]
    public int ToHandOff { get; set; }

    [Description("The members that receive or hand off partitions.")]
    public IReadOnlyList<MemberMovesInfo> Members { get; set; } = [];
}

[Description("One member's part in the partition moves.")]
internal sealed record MemberMovesInfo
{
    public string Name { get; set; } = "";

    [Description("Present if the cluster has several data centers.")]
    public string? DataCenter { get; set; }

    public int PartitionsDone { get; set; }

    public int PartitionsLeft { get; set; }

    public long BytesDone { get; set; }

    public long BytesLeft { get; set; }

    public long BytesPerSecond { get; set; }

    public double? SecondsLeft { get; set; }

    public int ToHandOff { get; set; }

    public bool Paused { get; set; }

    [Description("The latest failure of a transfer or handoff that is being retried.")]
    public string? Error { get; set; }
}
