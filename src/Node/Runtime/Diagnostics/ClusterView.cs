using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A snapshot of one node's view of itself and the cluster. It is the only input to <see cref="Findings"/>.</summary>
internal sealed record ClusterView(string Name, Ring Ring)
{
    /// <summary>The nodes waiting to join the ring.</summary>
    public ImmutableArray<WaitingNode> Waiting { get; init; } = [];

    /// <summary>The nodes of other clusters at the addresses of members and seeds.</summary>
    public ImmutableArray<ForeignNode> ForeignNodes { get; init; } = [];

    /// <summary>The members that the node cannot reach.</summary>
    public ImmutableArray<AbsentMember> Absent { get; init; } = [];

    /// <summary>The other data centers.</summary>
    public ImmutableArray<RemoteDataCenter> DataCenters { get; init; } = [];

    /// <summary>How far the node's clock is ahead of the peer median, in milliseconds.</summary>
    public long ClockLeadMilliseconds { get; init; }

    /// <summary>The peers with skewed clocks, and how far ahead each one is. Only set while the node's own clock is correct.</summary>
    public ImmutableArray<(string Name, long LeadMilliseconds)> ClocksOff { get; init; } = [];

    /// <summary>The disk of this node, and of each reachable member as of its latest report.</summary>
    public ImmutableArray<(string Name, SpaceInfo Info)> Disks { get; init; } = [];

    /// <summary>The names of the reachable members that reject writes.</summary>
    public IEnumerable<string> ReadOnlyMembers => Disks.Where(disk => disk.Info.ReadOnlyBecause is not null).Select(disk => disk.Name);

    /// <summary>True if this node rejects writes.</summary>
    public bool IsReadOnly => ReadOnlyMembers.Contains(Name);

    /// <summary>The condition of the node's key indexes; null if it is unknown.</summary>
    public KeyIndexStatus? KeyIndexStatus { get; init; }

    /// <summary>The peers whose disks the node has rejected.</summary>
    public ImmutableArray<OutdatedDisk> OutdatedDisks { get; init; } = [];

    /// <summary>The pending hints for each reachable member, and when the oldest was created.</summary>
    public ImmutableArray<(string Name, HintTotals Held, DateTimeOffset Oldest)> Hints { get; init; } = [];

    /// <summary>Why the node cannot purge, as a clause; null if it can, or if it has few tombstones or purges are disabled.</summary>
    public string? PurgeBlockedBy { get; init; }

    /// <summary>The certificates and open listeners of each member, as of its latest report.</summary>
    public ImmutableArray<(string Name, SecurityInfo Info)> Security { get; init; } = [];

    /// <summary>The automatic replacement of an absent member; null if there is none.</summary>
    public ReplacementInfo? Replacement { get; init; }

    /// <summary>The autoscaler's latest decision; null if there is none.</summary>
    public AutoscalerInfo? Autoscaler { get; init; }

    /// <summary>True if automatic replacement is on, so that waiting nodes serve as spares.</summary>
    public bool ReplacesMembers { get; init; }

    /// <summary>The restore that is running or was interrupted; null if there is none.</summary>
    public RestoreState? UnfinishedRestore { get; init; }

    public IReadOnlyList<FeedInfo> Feeds { get; init; } = [];

    public IReadOnlyList<IndexInfo> Indexes { get; init; } = [];

    /// <summary>The declarations in the node's settings.</summary>
    public ImmutableArray<Declaration> Declarations { get; init; } = [];

    /// <summary>When the snapshot was taken.</summary>
    public DateTimeOffset Now { get; init; }

    /// <summary>The node's own progress with moves.</summary>
    public MoveStatistics Moves { get; init; }

    /// <summary>True if an operator has paused the node's moves.</summary>
    public bool IsPaused { get; init; }

    /// <inheritdoc cref="RingHealth.FailuresSurvivable(NodeParts)"/>
    public int FailuresSurvivable { get; init; }

    /// <inheritdoc cref="RingHealth.PartitionsWithoutWriteQuorum"/>
    public int PartitionsWithoutWriteQuorum { get; init; }

    /// <inheritdoc cref="RingHealth.PartitionsWithoutMajority"/>
    public int PartitionsWithoutMajority { get; init; }

    /// <summary>Takes a snapshot; null if the node has no ring yet.</summary>
    public static ClusterView? Of(NodeParts node)
    {
        if (node.Context.Ring is not { } ring) return null;
        var (context, peers, disk) = (node.Context, node.Peers, node.Disk);
        return new ClusterView(context.Settings.Name, ring)
        {
            Waiting = peers.Waiting.Outside(ring),
            ForeignNodes = node.Lifecycle.ForeignNodes.Current,
            Absent =
            [
                .. ring.Members.Where(member => member.ReplicaId != context.Self && !peers.IsReachable(member.ReplicaId))
                    .Select(member => Absence(node, ring, member)),
            ],
            DataCenters = [.. RemoteDataCenter.AllOf(node)],
            ClockLeadMilliseconds = context.Clocks.LeadMilliseconds,
            ClocksOff = [.. context.Clocks.SkewedPeers().Select(peer => (ring.NameOf(peer.Peer), peer.LeadMilliseconds))],
            Disks = [.. DisksOf(node, ring)],
            KeyIndexStatus = KeyIndexStatus.Of(disk.KeyIndexes),
            OutdatedDisks =
                [.. peers.OutdatedDisks.Values.OrderByDescending(outdated => outdated.RejectedAt).DistinctBy(outdated => outdated.Name)],
            Hints =
            [
                .. disk.Hints.Totals.Where(held => held.OldestAt > 0 && peers.IsReachable(held.Target))
                    .Select(held => (ring.NameOf(held.Target), held, DateTimeOffset.FromUnixTimeMilliseconds(held.OldestAt))),
            ],
            PurgeBlockedBy = context.Settings.RepairJobs.Purges && node.Reclaim.Space.Latest is { } space
                && PurgeSchedule.IsWorthPurging(space)
                ? node.Reclaim.Blockers.Current(ring)
                : null,
            Security = [.. SecurityOf(node, ring)],
            Replacement = node.Replacement.Latest ?? node.Reports.PeerReplacement,
            ReplacesMembers = context.Settings.Cluster.ReplaceAfter is not null,
            Autoscaler = node.Autoscaler.Latest ?? node.Reports.PeerAutoscaler,
            UnfinishedRestore = node.Backups.LastRestore.Unfinished,
            Feeds = node.Feeds.Describe(ring),
            Indexes = IndexMonitor.Describe(node, ring),
            Declarations = context.Settings.Cluster.Declarations,
            Now = context.Time.GetUtcNow(),
            Moves = node.Moves.Statistics,
            IsPaused = node.Moves.IsPaused,
            FailuresSurvivable = RingHealth.FailuresSurvivable(node),
            PartitionsWithoutWriteQuorum = RingHealth.PartitionsWithoutWriteQuorum(node),
            PartitionsWithoutMajority = RingHealth.PartitionsWithoutMajority(node),
        };
    }

    private static IEnumerable<(string Name, SpaceInfo Info)> DisksOf(NodeParts node, Ring ring)
    {
        foreach (var member in ring.Members)
        {
            var info = member.ReplicaId == node.Context.Self ? SelfReport.Disk(node)
                : node.Peers.IsReachable(member.ReplicaId) ? node.Reports.LastSpaceOf(member.ReplicaId)
                : null;
            if (info is not null) yield return (member.Name, info);
        }
    }

    private static IEnumerable<(string Name, SecurityInfo Info)> SecurityOf(NodeParts node, Ring ring)
    {
        foreach (var member in ring.Members)
        {
            var info = member.ReplicaId == node.Context.Self
                ? SelfReport.Security(node)
                : node.Reports.LastSecurityOf(member.ReplicaId);
            if (info is not null) yield return (member.Name, info);
        }
    }

    private static AbsentMember Absence(NodeParts node, Ring ring, RingMember member)
    {
        var health = node.Peers.Liveness.HealthOf(member.ReplicaId);
        DateTimeOffset? since = health is null or { Kind: HealthState.Up } ? null : health.Since;
        var witnesses = health?.Witnesses.Select(ring.NameOf).Order(StringComparer.Ordinal) ?? Enumerable.Empty<string>();
        var reasons = new[] { health?.Reason ?? "", node.Peers.States.TryGetValue(member.ReplicaId, out var lane) ? lane.Detail : "" };
        return new AbsentMember(member.Name, health?.Kind == HealthState.Down, since, [.. witnesses])
        {
            Reason = string.Join("; ", reasons.Where(reason => reason.Length > 0)),
        };
    }
}

/// <summary>A member that this node cannot reach.</summary>
/// <param name="Name">The member's name.</param>
/// <param name="IsDown">False if the member is only suspected: no other node has confirmed the failure.</param>
/// <param name="Since">When the member became unreachable; null if unknown.</param>
/// <param name="Witnesses">The nodes that cannot reach the member.</param>
internal sealed record AbsentMember(string Name, bool IsDown, DateTimeOffset? Since, ImmutableArray<string> Witnesses)
{
    /// <summary>The failure that this node observed; empty if unknown.</summary>
    public string Reason { get; init; } = "";
}
