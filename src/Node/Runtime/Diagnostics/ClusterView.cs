using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What one node sees of the cluster and of itself at one moment: all that <see cref="Findings"/> go by.</summary>
/// <param name="Name">The name of the node.</param>
/// <param name="Ring">Its ring.</param>
internal sealed record ClusterView(string Name, Ring Ring)
{
    /// <summary>The nodes outside of the ring.</summary>
    public ImmutableArray<WaitingNode> Waiting { get; init; } = [];

    /// <summary>The other members that the node cannot ask for anything.</summary>
    public ImmutableArray<AbsentMember> Absent { get; init; } = [];

    /// <summary>How far the node's clock is ahead of the median of its peers', in milliseconds.</summary>
    public long ClockLeadMilliseconds { get; init; }

    /// <summary>The peers whose clocks are off while the node's own is right, and how far they are ahead.</summary>
    public ImmutableArray<(string Name, long LeadMilliseconds)> ClocksOff { get; init; } = [];

    /// <summary>Why the node's stores take no writes, as a clause; null while all do.</summary>
    public string? WhyReadOnly { get; init; }

    /// <summary>The free part of the node's disk; null if the operating system does not tell.</summary>
    public double? FreeShare { get; init; }

    /// <summary>Ranges of the node's rows that are lost and not fetched yet.</summary>
    public int LostRanges { get; init; }

    /// <summary>True if the node serves ordinary keys from a disk that its peers have not verified.</summary>
    public bool IsDiskUnverified { get; init; }

    /// <summary>The peers whose disks the node has rejected.</summary>
    public ImmutableArray<OutdatedDisk> OutdatedDisks { get; init; } = [];

    /// <summary>The hints that the node holds for members that it reaches, and when the oldest was made.</summary>
    public ImmutableArray<(string Name, HintTotals Held, DateTimeOffset Oldest)> Hints { get; init; } = [];

    /// <summary>The time of the look.</summary>
    public DateTimeOffset Now { get; init; }

    /// <summary>The node's own progress with moves.</summary>
    public MoveStatistics Moves { get; init; }

    /// <summary>True if an operator has paused the node's moves.</summary>
    public bool IsPaused { get; init; }

    /// <inheritdoc cref="RingHealth.FailuresSurvivable"/>
    public int FailuresSurvivable { get; init; }

    /// <inheritdoc cref="RingHealth.PartitionsWithoutWriteQuorum"/>
    public int PartitionsWithoutWriteQuorum { get; init; }

    /// <inheritdoc cref="RingHealth.PartitionsWithoutMajority"/>
    public int PartitionsWithoutMajority { get; init; }

    /// <summary>Looks at the parts of a node; null while it has no ring.</summary>
    public static ClusterView? Of(NodeParts node)
    {
        if (node.Context.Ring is not { } ring) return null;
        var (context, peers, disk) = (node.Context, node.Peers, node.Disk);
        return new ClusterView(context.Settings.Name, ring)
        {
            Waiting = peers.Waiting.Outside(ring),
            Absent = [.. ring.Members.Where(member => member.ReplicaId != context.Self && !peers.IsReachable(member.ReplicaId)).Select(member => Absence(node, ring, member))],
            ClockLeadMilliseconds = context.Clocks.LeadMilliseconds,
            ClocksOff = [.. context.Clocks.PeersOff().Select(peer => (ring.NameOf(peer.Peer), peer.LeadMilliseconds))],
            WhyReadOnly = disk.WhyReadOnly,
            FreeShare = DiskSpace.Of(context.Settings.DataDirectory) is (var free, > 0 and var size) ? (double)free / size : null,
            IsDiskUnverified = disk.Identity is { IsConfirmed: true, IsVerified: false },
            OutdatedDisks = [.. peers.OutdatedDisks.Values.OrderByDescending(outdated => outdated.RejectedAt).DistinctBy(outdated => outdated.Name)],
            LostRanges = disk.Lost.Sum(lost => lost.All.Length),
            Hints =
            [
                .. disk.Hints.Totals.Where(held => held.OldestAt > 0 && peers.IsReachable(held.Target))
                    .Select(held => (ring.NameOf(held.Target), held, DateTimeOffset.FromUnixTimeMilliseconds(held.OldestAt))),
            ],
            Now = context.Time.GetUtcNow(),
            Moves = node.Administration.Moves?.Figures ?? default,
            IsPaused = node.Administration.Moves?.IsPaused ?? false,
            FailuresSurvivable = RingHealth.FailuresSurvivable(context, peers),
            PartitionsWithoutWriteQuorum = RingHealth.PartitionsWithoutWriteQuorum(context, peers),
            PartitionsWithoutMajority = RingHealth.PartitionsWithoutMajority(context, peers),
        };
    }

    private static AbsentMember Absence(NodeParts node, Ring ring, RingMember member)
    {
        var standing = node.Peers.Liveness.StandingOf(member.ReplicaId);
        DateTimeOffset? since = standing is null or { Kind: StandingKind.Up }
            ? null
            : node.Context.Time.GetUtcNow() - TimeSpan.FromMilliseconds(Monotonic.Milliseconds(node.Context.Time) - standing.Since);
        var witnesses = standing?.Witnesses.Select(ring.NameOf).Order(StringComparer.Ordinal) ?? Enumerable.Empty<string>();
        var reasons = new[] { standing?.Reason ?? "", node.Peers.States.TryGetValue(member.ReplicaId, out var lane) ? lane.Detail : "" };
        return new AbsentMember(member.Name, standing?.Kind == StandingKind.Down, since, [.. witnesses])
        {
            Reason = string.Join("; ", reasons.Where(reason => reason.Length > 0)),
        };
    }
}

/// <summary>A peer that returned with older data than it had before.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Reason">The evidence, as a clause.</param>
/// <param name="RejectedAt">When it was last rejected.</param>
internal sealed record OutdatedDisk(string Name, string Reason, DateTimeOffset RejectedAt);

/// <summary>A member that a node cannot ask for anything.</summary>
/// <param name="Name">Its name.</param>
/// <param name="IsDown">False if only the node that looks does not reach it.</param>
/// <param name="Since">Since when; null if that is not known.</param>
/// <param name="Witnesses">The nodes that do not reach it.</param>
internal sealed record AbsentMember(string Name, bool IsDown, DateTimeOffset? Since, ImmutableArray<string> Witnesses)
{
    /// <summary>What is wrong with it by the evidence of the node that looks; empty if that is not known.</summary>
    public string Reason { get; init; } = "";
}
