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

    /// <summary>
    /// True if the named members and their local co-owners have reported, and a majority of the remaining members has too. Without that
    /// majority, the cluster could neither grow again nor replace a member.
    /// </summary>
    public bool CanRemove(ImmutableArray<string> names)
    {
        var present = Enumerable.Range(0, Ring.Members.Length).Where(index => Ring.Members[index].IsPresent).ToList();
        var leaving = present.FindAll(index => names.Contains(Ring.Members[index].Name));
        var remaining = present.Except(leaving).ToList();
        return 2 * remaining.Count(IsSilent) < remaining.Count && !leaving.Concat(leaving.SelectMany(LocalCoOwnersOf)).Any(IsSilent);
    }

    /// <summary>A member without a report that would send or receive data after a change; null if there is none.</summary>
    public RingMember? FindSilentParticipant(RingDocument changed) => new RingPlan(Ring, changed).Streams
        .SelectMany(stream => new[] { stream.Source, stream.Target })
        .FirstOrDefault(member => !Reports.ContainsKey(member.ReplicaId));

    private bool IsSilent(int index) => !Reports.ContainsKey(Ring.Members[index].ReplicaId);

    private IEnumerable<int> LocalCoOwnersOf(int index) => Ring.Partitions
        .Where(partition => partition.Readers.Contains(index))
        .SelectMany(partition => RingCopies.In(Ring, partition.Readers, Ring.Members[index].DataCenter));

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

    /// <summary>Moves from or to a silent member cause no load, and last until it returns or is replaced. Growth does not wait.</summary>
    private bool AreAllMovesBlocked()
    {
        if (Ring.Members.Any(member => member.State == RingMemberState.Leaving)) return false;
        var moving = Ring.Partitions.Where(partition => partition.Phase != MovePhase.None).ToList();
        return moving.Count > 0 && moving.TrueForAll(partition => HasSilentSource(partition) || HasSilentReceiver(partition));
    }

    private bool HasSilentSource(Partition partition) => RingMoves.CurrentPullersOf(Ring, partition)
        .SelectMany(receiver => RingMoves.SourcesOf(Ring, partition, receiver))
        .Any(IsSilent);

    /// <summary>A node that has just joined may only be late with its first report.</summary>
    private bool HasSilentReceiver(Partition partition) => RingMoves.CurrentPullersOf(Ring, partition)
        .Any(receiver => IsSilent(receiver) && Ring.Members[receiver].State == RingMemberState.Member);

    private bool HasQuorumsWithoutSilentMembers()
    {
        // A data center that is down as a whole does not affect the quorums of the others.
        var reporting = Ring.Members.Where(member => Reports.ContainsKey(member.ReplicaId)).Select(DataCenterOf).ToHashSet();
        var members = Ring.Members.Select(member => IsMissed(member) ? member with { State = RingMemberState.Lost } : member);
        return reporting.Count > 0 && RingMoves.FailuresSurvived(Ring with { Members = [.. members] }) >= 0;

        string DataCenterOf(RingMember member) => Ring.DataCenters.IsEmpty ? "" : member.DataCenter;

        bool IsMissed(RingMember member) =>
            member.IsPresent && !Reports.ContainsKey(member.ReplicaId) && reporting.Contains(DataCenterOf(member));
    }
}

/// <summary>A node whose disk is too small for the partitions that it would receive.</summary>
internal sealed record SpaceShortage(string Name, long NeededBytes, long AvailableBytes)
{
    public string Text => FormattableString.Invariant(
        $"{Name} would receive {1 + (NeededBytes >> 20)} MiB, but has space for {AvailableBytes >> 20} MiB");
}
