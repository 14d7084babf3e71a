namespace AkkaKv.Node;

/// <summary>When a node is downed (removed from the Akka cluster), and how it rejoins.</summary>
internal sealed record MembershipSettings
{
    /// <summary>
    /// An Akka cluster member that is unreachable for this long is downed, if this node can reach a majority of the ring.
    /// </summary>
    public required TimeSpan DownAfter { get; init; }

    /// <summary>The approximate delay between downed nodes when several rejoin.</summary>
    public required TimeSpan RejoinStagger { get; init; }

    /// <summary>The maximum backoff before a node that is downed repeatedly rejoins.</summary>
    public required TimeSpan RejoinBackOffLimit { get; init; }

    internal static MembershipSettings Read(SettingsReader read) => new()
    {
        DownAfter = read.Duration("akkakv.downing.after", TimeSpan.FromSeconds(1), TimeSpan.FromDays(7)),
        RejoinStagger = read.Duration("akkakv.rejoin.stagger", TimeSpan.FromMilliseconds(100), TimeSpan.FromMinutes(10)),
        RejoinBackOffLimit = read.Duration("akkakv.rejoin.back-off-limit", TimeSpan.FromSeconds(1), TimeSpan.FromHours(1)),
    };
}
