using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What the autoscaler knows about the cluster at one moment.</summary>
/// <param name="Ring">The ring.</param>
/// <param name="Groups">The nodes of each provider.</param>
/// <param name="Reports">The recent load of each member that has reported it.</param>
/// <param name="Waiting">The nodes outside the ring that have responded, with the most recently started last.</param>
internal sealed record FleetSurvey(
    RingDocument Ring,
    ImmutableArray<NodeGroup> Groups,
    IReadOnlyDictionary<ReplicaId, NodeLoad> Reports,
    IReadOnlyList<SpareNode> Waiting)
{
    /// <inheritdoc cref="ClusterLoad.MoveTime"/>
    public TimeSpan MoveTime { get; init; }

    /// <summary>The load of the members that take a share of the partitions.</summary>
    public ClusterLoad Load()
    {
        var members = Ring.Members.Where(member => member.TakesShare).ToList();
        var reported = members.ToLookup(member => Reports.ContainsKey(member.ReplicaId));
        return new ClusterLoad(
            members.Count, Ring.Replicas, [.. reported[true].Select(member => Reports[member.ReplicaId])],
            [.. reported[false].Select(member => member.Name)], DescribeRingChange())
        {
            MoveTime = MoveTime,
            Limits = Ring.NodeLimits,
            HasQuorums = !reported[false].Any() || HasQuorumsWithoutSilentMembers(),
        };
    }

    /// <summary>The first node that lacks the disk space for what a change moves to it; null if there is none.</summary>
    public SpaceShortage? FindShortage(RingDocument changed)
    {
        var replicas = Ring.Partitions.SelectMany(partition => partition.Readers)
            .Count(index => Reports.ContainsKey(Ring.Members[index].ReplicaId));
        var partitionBytes = Reports.Values.Sum(report => (double)report.DataBytes) / Math.Max(1, replicas);
        foreach (var (index, partitions) in new RingPlan(Ring, changed).Copies.CountBy(copy => copy.Target))
        {
            // A member that is already receiving has part of its partitions on disk.
            var receiver = changed.Members[index];
            if (index < Ring.Members.Length && receiver.State == RingMemberState.Joining) continue;
            var needed = (long)(partitions * partitionBytes);
            if (AvailableBytesOf(receiver.ReplicaId) is { } available && available < needed)
                return new SpaceShortage(receiver.Name, needed, available);
        }

        return null;
    }

    private long? AvailableBytesOf(ReplicaId node) => Reports.TryGetValue(node, out var report)
        ? report.AvailableBytes
        : Waiting.FirstOrDefault(waiting => waiting.Card.Replica == node.Value)?.AvailableBytes;

    private string? DescribeRingChange()
    {
        if (AreAllMovesBlocked()) return null;
        var settling = Ring.Members.FirstOrDefault(
            member => member.State is RingMemberState.Joining or RingMemberState.Leaving or RingMemberState.Lost);
        if (settling is not null) return $"{settling.Name} is {settling.State.ToString().ToLowerInvariant()}";
        return Ring.Partitions.Any(partition => partition.Phase != MovePhase.None) ? "partitions are moving" : null;
    }

    /// <summary>Moves from a silent member cause no load, and last until it returns or is replaced. Growth does not wait.</summary>
    private bool AreAllMovesBlocked()
    {
        if (Ring.Members.Any(member => member.State is RingMemberState.Leaving or RingMemberState.Lost)) return false;
        var moving = Ring.Partitions.Where(partition => partition.Phase != MovePhase.None).ToList();
        return moving.Count > 0 && moving.TrueForAll(HasSilentSource);
    }

    private bool HasSilentSource(Partition partition) => RingMoves.CurrentPullersOf(Ring, partition)
        .SelectMany(receiver => RingMoves.SourcesOf(Ring, partition, receiver))
        .Any(source => !Reports.ContainsKey(Ring.Members[source].ReplicaId));

    private bool HasQuorumsWithoutSilentMembers()
    {
        var members = Ring.Members.Select(member =>
            member.IsPresent && !Reports.ContainsKey(member.ReplicaId) ? member with { State = RingMemberState.Lost } : member);
        return RingMoves.FailuresSurvived(Ring with { Members = [.. members] }) >= 0;
    }
}

/// <summary>A node whose disk is too small for the partitions that it would receive.</summary>
internal sealed record SpaceShortage(string Name, long NeededBytes, long AvailableBytes)
{
    public string Text => FormattableString.Invariant(
        $"{Name} would receive {1 + (NeededBytes >> 20)} MiB, but has space for {AvailableBytes >> 20} MiB");
}
