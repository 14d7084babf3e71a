using System.ComponentModel;

namespace AkkaKv.Node;

[Description("The keys and bytes under a prefix, for one replica and before compression.")]
internal sealed record PrefixSizesResponse
{
    public long Keys { get; set; }

    public long Bytes { get; set; }

    [Description("The share of the data that was read. At 1, the figures are exact.")]
    public double SampledShare { get; set; }

    [Description("The largest children, largest first. The totals also include the others.")]
    public IReadOnlyList<PrefixSizeInfo> Children { get; set; } = [];

    [Description("For the empty prefix: the state of the nodes, and pages whose collection was not found.")]
    public long InternalBytes { get; set; }

    [Description("The partitions that no member has reported. Their data is not included.")]
    public int MissingPartitions { get; set; }
}

[Description("A child prefix, or a single key.")]
internal sealed record PrefixSizeInfo
{
    [Description("Present if the prefix is valid UTF-8.")]
    public string? Prefix { get; set; }

    [Description("The prefix in base64, if it is not valid UTF-8.")]
    public string? Prefix64 { get; set; }

    public bool IsKey { get; set; }

    public long Keys { get; set; }

    [Description("Includes the pages of collections, and deleted and expired keys until they are purged.")]
    public long Bytes { get; set; }

    [Description("Half the width of the 95 % confidence interval.")]
    public long MarginBytes { get; set; }
}
