using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The number of partitions that a member owns before and after a change.</summary>
/// <param name="Member">The member after the change.</param>
/// <param name="Before">The number of its partitions before the change.</param>
/// <param name="After">The number of its partitions after the change.</param>
internal sealed record PlannedShare(RingMember Member, int Before, int After);

/// <summary>The partitions that one member streams from another.</summary>
internal sealed record PlannedStream(RingMember Source, RingMember Target, int Partitions);

/// <summary>The effects of a ring change, for an operator to review before committing it. Pure.</summary>
internal sealed record RingPlan(RingDocument Before, RingDocument After)
{
    /// <summary>Why the plan cannot be committed until more edits are staged; null if it can.</summary>
    public string? Obstacle { get; private init; }

    /// <summary>The share of every member that is present before or after the change.</summary>
    public IEnumerable<PlannedShare> Shares
    {
        get
        {
            var before = Counted(Before);
            var after = Counted(After);
            return After.Members
                .Select((member, index) => new PlannedShare(member, before.GetValueOrDefault(index), after.GetValueOrDefault(index)))
                .Where(share => share.Before + share.After > 0 || share.Member.IsPresent);
        }
    }

    /// <summary>The number of partition replicas that new owners must receive.</summary>
    public int Moves => After.Partitions.Sum(partition => RingMoves.ArrivalsOf(partition).Count());

    /// <summary>The transfers between members.</summary>
    public IEnumerable<PlannedStream> Streams => After.Partitions
        .Where(partition => partition.Phase == MovePhase.Pending)
        .SelectMany(partition => RingMoves.PullersOf(After, partition)
            .SelectMany(arrival => RingMoves.SourcesOf(After, partition, arrival).Select(source => (Source: source, Target: arrival))))
        .GroupBy(pair => pair)
        .OrderBy(pairs => pairs.Key)
        .Select(pairs => new PlannedStream(After.Members[pairs.Key.Source], After.Members[pairs.Key.Target], pairs.Count()));

    /// <summary>
    /// The member indexes of the source and the receiver of each partition that is streamed in full. Any further sources, and receivers
    /// that already own the partition, exchange only the records that differ.
    /// </summary>
    public IEnumerable<(int Source, int Target)> Copies => After.Partitions
        .Where(partition => partition.Phase == MovePhase.Pending)
        .SelectMany(partition => RingMoves.ArrivalsOf(partition)
            .SelectMany(arrival => RingMoves.SourcesOf(After, partition, arrival).Take(1).Select(source => (source, arrival))));

    /// <summary>How many node failures the ring tolerates while meeting W and R, now and during the change.</summary>
    public (int Now, int Meanwhile) FailuresSurvived => (RingMoves.FailuresSurvived(Before), RingMoves.FailuresSurvived(After));

    /// <summary>Plans a list of edits. Throws <see cref="RingChangeException"/> if they are invalid, not merely incomplete.</summary>
    public static RingPlan Of(RingDocument ring, IReadOnlyCollection<RingEdit> edits)
    {
        try
        {
            return new RingPlan(ring, edits.Count == 0 ? ring : RingChange.Apply(ring, edits));
        }
        catch (RingChangeException refusal) when (refusal.IsIncomplete)
        {
            return new RingPlan(ring, ring) { Obstacle = refusal.Message };
        }
    }

    private static Dictionary<int, int> Counted(RingDocument ring) =>
        ring.Partitions.SelectMany(partition => partition.Target).GroupBy(index => index)
            .ToDictionary(owner => owner.Key, owner => owner.Count());
}
