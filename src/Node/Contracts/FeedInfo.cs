using System.ComponentModel;

namespace AkkaKv.Node;

[Description("A prefix whose changes are logged, with its log on the responding node.")]
internal sealed record FeedInfo
{
    [Description("The prefix. Bytes that are not valid UTF-8 are replaced.")]
    public string Prefix { get; set; } = "";

    public double RetentionSeconds { get; set; }

    [Description("The size beyond which each node removes the oldest changes.")]
    public long LimitBytes { get; set; }

    [Description("The size of the log before compression.")]
    public long Bytes { get; set; }

    [Description("How long a change stays in the log: the retention, or less while the log is at its size limit.")]
    public double CoveredSeconds { get; set; }

    public IReadOnlyList<ConsumerInfo> Consumers { get; set; } = [];
}

[Description("A named consumer of a feed.")]
internal sealed record ConsumerInfo
{
    public string Name { get; set; } = "";

    public string Prefix { get; set; } = "";

    [Description(
        "The age of its oldest checkpoint, or the time for which a range has waited for its keys. An idle consumer renews its checkpoints "
        + "every akkakv.watch.progress-interval.")]
    public double? LagSeconds { get; set; }

    [Description("The ranges that have not started, or are still listing their keys.")]
    public int ListingRanges { get; set; }
}
