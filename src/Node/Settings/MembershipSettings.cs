namespace AkkaKv.Node;

/// <summary>When a node is removed from the Akka cluster, and how a removed node joins again.</summary>
public sealed record MembershipSettings
{
    /// <summary>
    /// A member of the Akka cluster is removed after it was unreachable for this long, if this node can reach a majority of the ring.
    /// </summary>
    public required TimeSpan DownAfter { get; init; }

    /// <summary>Removed nodes join again one after the other, with about this much time between them.</summary>
    public required TimeSpan RejoinStagger { get; init; }

    /// <summary>The longest time that a node waits before it joins again after it was removed repeatedly.</summary>
    public required TimeSpan RejoinBackOffLimit { get; init; }

    internal static MembershipSettings Read(SettingsReader read) => new()
    {
        DownAfter = read.Duration("akkakv.downing.after", TimeSpan.FromSeconds(1), TimeSpan.FromDays(7)),
        RejoinStagger = read.Duration("akkakv.rejoin.stagger", TimeSpan.FromMilliseconds(100), TimeSpan.FromMinutes(10)),
        RejoinBackOffLimit = read.Duration("akkakv.rejoin.back-off-limit", TimeSpan.FromSeconds(1), TimeSpan.FromHours(1)),
    };
}
