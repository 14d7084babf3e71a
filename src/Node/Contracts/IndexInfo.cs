using System.ComponentModel;

namespace AkkaKv.Node;

[Description("An index of a field, as the reachable members last reported it.")]
internal sealed record IndexInfo
{
    public string Name { get; set; } = "";

    [Description("The prefix. Bytes that are not valid UTF-8 are replaced.")]
    public string Prefix { get; set; } = "";

    public string Path { get; set; } = "";

    [Description("True if enough replicas of every partition have built the index to serve queries at the default read quorum.")]
    public bool IsReady { get; set; }

    [Description("The average progress of the members' builds, from 0 to 1.")]
    public double Progress { get; set; }

    [Description("The estimated size on disk, summed over the members.")]
    public long Bytes { get; set; }

    [Description("The members that are still building it.")]
    public IReadOnlyList<string> Building { get; set; } = [];
}

[Description("One member's part of an index.")]
internal sealed record LocalIndexInfo
{
    public string Name { get; set; } = "";

    [Description("It changes when the index is declared with another prefix or path.")]
    public long Id { get; set; }

    [Description("From 0 to 1. At 1, the member serves queries.")]
    public double Progress { get; set; }

    public long Bytes { get; set; }
}
