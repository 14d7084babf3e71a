using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What a responding member has reported.</summary>
/// <param name="Downtimes">The members that it sees as down.</param>
/// <param name="DataBytes">The size of its stores.</param>
/// <param name="AvailableBytes">The disk space for data that moves to it; null if unknown.</param>
internal sealed record WitnessReport(IReadOnlyDictionary<ReplicaId, TimeSpan> Downtimes, long DataBytes, long? AvailableBytes);

/// <summary>A node that is waiting to join the ring.</summary>
internal sealed record SpareNode(MemberCard Card, long? AvailableBytes);

/// <summary>The input of a <see cref="ReplacementPolicy"/>.</summary>
internal sealed record ReplacementEvidence(
    Ring Ring, IReadOnlyDictionary<ReplicaId, WitnessReport> Reports, IReadOnlyList<SpareNode> Spares)
{
    /// <summary>True if all members have <see cref="NodeFeature.ThirdCopies"/>.</summary>
    public bool HasThirdCopies { get; init; }

    /// <summary>The members that have not responded.</summary>
    public IEnumerable<RingMember> Absent => Ring.Members.Where(member => !Reports.ContainsKey(member.ReplicaId));

    /// <summary>The mean size of one replica of a partition on disk.</summary>
    public long PartitionBytes => Reports.Values.Sum(report => report.DataBytes) / Math.Max(1, Reports.Keys.Sum(Ring.PartitionsOf));

    /// <summary>For how long a majority of the other members has seen a member down; zero if there is no such majority.</summary>
    public TimeSpan DowntimeOf(RingMember member) => Reports.Values
        .Select(report => report.Downtimes.GetValueOrDefault(member.ReplicaId))
        .OrderDescending().ElementAtOrDefault((Ring.Members.Count() - 1) / 2);

    public long? AvailableBytesOf(ReplicaId node) => Reports.TryGetValue(node, out var report)
        ? report.AvailableBytes
        : Spares.FirstOrDefault(spare => spare.Card.Replica == node.Value)?.AvailableBytes;
}
