using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>One action of the autoscaler: a ring change, new node counts, or the first and then the second.</summary>
/// <param name="Description">A description for the log.</param>
internal sealed record ScalingStep(string Description)
{
    /// <summary>The cause, which is passed to the providers.</summary>
    public string Reason { get; private init; } = "";

    public RingUpdate? RingUpdate { get; private init; }

    /// <summary>The new node count of each group; empty if no count changes.</summary>
    public ImmutableArray<int> Counts { get; private init; } = [];

    /// <summary>The nodes that the step stops.</summary>
    public ImmutableArray<string> Stopped { get; private init; } = [];

    /// <summary>Starts or stops nodes.</summary>
    public static ScalingStep Resize(ImmutableArray<NodeGroup> groups, ImmutableArray<int> counts, string reason)
    {
        ImmutableArray<string> stopped =
        [
            .. groups.Zip(counts).SelectMany(pair =>
                Enumerable.Range(0, pair.First.Count).Skip(pair.Second).Select(pair.First.Names.Of)),
        ];
        var description = FormattableString.Invariant(
            $"Scaling from {groups.Sum(group => group.Count)} to {counts.Sum()} nodes: {reason}");
        return new ScalingStep(description)
        {
            Reason = reason,
            Counts = counts,
            Stopped = stopped,
            RingUpdate = stopped.IsEmpty ? null : ring => ConfirmOutside(ring, stopped),
        };
    }

    public static ScalingStep Join(IReadOnlyList<MemberCard> cards) =>
        new($"Adding new nodes to the ring: {string.Join(", ", cards.Select(card => card.Name))}")
        {
            RingUpdate = ring =>
            {
                var due = cards.Where(card => ring.Members.All(member => member.ReplicaId.Value != card.Replica)).ToList();
                return due.Count == 0 ? null : RingChange.Apply(ring, [.. due.Select(card => new JoinEdit(card))]);
            },
        };

    /// <summary>The step is valid only for the ring that it was decided for, in which every group keeps a member.</summary>
    public static ScalingStep Leave(RingDocument before, RingDocument after, ImmutableArray<string> names, string reason) =>
        new($"Removing {string.Join(", ", names)} from the ring: {reason}")
        {
            RingUpdate = ring => ring.Epoch == before.Epoch ? after : throw new RingChangeException("The ring has changed meanwhile."),
        };

    public static ScalingStep RecordStops(IReadOnlyList<RingMember> stopped) =>
        new($"Recording that former members have been stopped: {string.Join(", ", stopped.Select(member => member.Name).Distinct())}")
        {
            RingUpdate = ring => ring with
            {
                Epoch = ring.Epoch + 1,
                Members =
                [
                    .. ring.Members.Select(member =>
                        stopped.Any(each => each.ReplicaId == member.ReplicaId) ? member with { IsStopped = true } : member),
                ],
            },
        };

    /// <summary>Holds a vote on an unchanged ring, so that an autoscaler with an outdated ring cannot stop a member.</summary>
    private static RingDocument ConfirmOutside(RingDocument ring, ImmutableArray<string> names) =>
        ring.Members.FirstOrDefault(member => member.IsPresent && names.Contains(member.Name)) is { } joined
            ? throw new RingChangeException($"'{joined.Name}' has joined the ring meanwhile.")
            : ring with { Epoch = ring.Epoch + 1 };
}
