using System.ComponentModel;

namespace AkkaKv.Node;

[Description("The ring's members and the owners of every partition.")]
internal sealed record RingResponse
{
    public string Node { get; set; } = "";

    public string ClusterId { get; set; } = "";

    public long RingEpoch { get; set; }

    public int Replicas { get; set; }

    public IReadOnlyList<RingMemberInfo> Members { get; set; } = [];

    public IReadOnlyList<PartitionInfo> Partitions { get; set; } = [];
}

[Description("A ring member and its share of the data.")]
internal sealed record RingMemberInfo
{
    public string Name { get; set; } = "";

    public string State { get; set; } = "";

    public string DataCenter { get; set; } = "";

    public string Rack { get; set; } = "";

    public int Weight { get; set; }

    public int Partitions { get; set; }

    public double Share { get; set; }

    public bool IsReachable { get; set; }
}

[Description("A partition and its owners.")]
internal sealed record PartitionInfo
{
    public int Partition { get; set; }

    [Description("The partition's first token.")]
    public string From { get; set; } = "";

    [Description("In preference list order.")]
    public IReadOnlyList<string> Owners { get; set; } = [];
}

[Description("The ring in compact form, in which owners are indexes into the member list.")]
internal sealed record ShortRingResponse
{
    public string ClusterId { get; set; } = "";

    public long RingEpoch { get; set; }

    public int Replicas { get; set; }

    [Description("The default write quorum, indexed by the number of owners that a partition has.")]
    public IReadOnlyList<int> WriteQuorums { get; set; } = [];

    [Description("The default read quorum, indexed by the number of owners that a partition has.")]
    public IReadOnlyList<int> ReadQuorums { get; set; } = [];

    public IReadOnlyList<ShortRingMemberInfo> Members { get; set; } = [];

    [Description("The owners of each partition, as indexes into members.")]
    public IReadOnlyList<IReadOnlyList<int>> Owners { get; set; } = [];

    [Description("The future owners of each moving partition, by partition number.")]
    public Dictionary<string, IReadOnlyList<int>> Next { get; set; } = [];

    [Description("The partitions whose future owners already serve reads.")]
    public IReadOnlyList<int> Moved { get; set; } = [];
}

[Description("A member in the compact form of the ring.")]
internal sealed record ShortRingMemberInfo
{
    public string Name { get; set; } = "";

    public string ReplicaId { get; set; } = "";

    public string State { get; set; } = "";

    [Description("Empty if the cluster does not replicate by data center.")]
    public string DataCenter { get; set; } = "";

    public string Rack { get; set; } = "";

    public int Weight { get; set; }
}
