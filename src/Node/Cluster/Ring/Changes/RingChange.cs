using System.Collections.Immutable;
using System.Diagnostics;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Computes the next ring document by turning membership edits into partition moves. Pure. The result is only a proposal until the members
/// accept it.
/// </summary>
/// <remarks>
/// <para>The member list describes the desired state, and the partitions describe the current state. An edit changes the members, and
/// <see cref="Replanned"/> then assigns owners to match. A <em>pending</em> partition can be redirected at any time, because its old owners
/// still have all data. A <em>moved</em> partition must finish first and is replanned afterward (<see cref="RingMoves"/>). An edit
/// therefore never waits for an earlier one. In particular, a replacement is not blocked by a move that is waiting for the member being
/// replaced.</para>
/// <para>Invariants: a member's index in the list never changes. Each change increments the ring epoch. Each partition records the epoch in
/// which its owners or phase last changed.</para>
/// </remarks>
internal static class RingChange
{
    /// <summary>How far a forced recovery advances the epoch: beyond anything that the lost majority could have decided.</summary>
    public const long RecoveryEpochs = 1_000_000;

    /// <summary>Applies edits to a ring atomically. Throws <see cref="RingChangeException"/> if any of them is invalid.</summary>
    public static RingDocument Apply(RingDocument ring, IReadOnlyCollection<RingEdit> edits)
    {
        var members = edits.Aggregate(ring.Members, Edited);
        if (members.GroupBy(member => member.Name).FirstOrDefault(named => named.Count(member => member.TakesShare) > 1) is { } duplicates)
        {
            throw new RingChangeException(
                $"Two members would be named '{duplicates.Key}'. Set a unique akkakv.node.name, or replace the existing member.");
        }

        if (edits.Any(edit => edit is PlaceEdit) && ring.Partitions.Any(partition => partition.Phase == MovePhase.Moved))
        {
            throw new RingChangeException(
                "Cannot change a member's data center or rack while partition moves are in progress. "
                + "Retry when 'akkakv cluster moves' shows none.");
        }

        var next = ring with { Epoch = ring.Epoch + 1, Members = members };
        if (edits.Any(edit => edit is PlaceEdit)) next = next with { Partitions = LocalRebuild.Restarted(ring) };
        if (edits.Any(edit => edit is JoinEdit)) next = RingCopies.WithNewDataCenters(next);
        next = edits.OfType<ReplicasEdit>().Aggregate(next, RingCopies.Requested);
        // Losing members may leave fewer nodes than replicas, and the ring then runs with the nodes that remain. A voluntary change must
        // not cause that.
        var involuntary = edits.Where(edit => edit is not (LeaveEdit or PlaceEdit));
        var stayed = RingCopies.Possible(next with { Members = involuntary.Aggregate(ring.Members, Edited) });
        if (RingCopies.Validate(next, stayed) is { } error)
            throw new RingChangeException(error.Message) { IsIncomplete = !ring.DataCenters.IsEmpty };
        next = edits.OfType<PartitionsEdit>().Aggregate(next, PartitionGrowth.Apply);
        if (edits.Any(edit => edit is JoinEdit)) next = PartitionGrowth.BeforeJoins(next);
        foreach (var rule in edits.OfType<RuleEdit>()) next = RuleChange.Apply(next, rule);
        next = edits.OfType<FeedEdit>().Aggregate(next, (before, edit) => edit.ApplyTo(before));
        next = edits.OfType<IndexEdit>().Aggregate(next, (before, edit) => edit.ApplyTo(before));
        if (RingTooLarge.Of(next.Partitions.Length, next.Replicas) is { } tooLarge) throw new RingChangeException(tooLarge.Message);
        var isRebalanced = edits
            .Any(edit => edit is not (ReplaceEdit or AddressEdit or PartitionsEdit or RuleEdit or FeedEdit or IndexEdit));
        if (edits.Any(edit => edit is RegroupEdit)) next = next with { NeedsRegrouping = true };
        return Planned(next, isRebalanced);
    }

    /// <summary>
    /// Plans new owners for partitions that have a leaving or lost owner, have too few or too many owners, or must merge with partitions
    /// that have different owners. Nothing else moves, except for a postponed regrouping. Returns null if there is nothing to plan.
    /// </summary>
    public static RingDocument? Replanned(RingDocument ring)
    {
        var possible = RingCopies.Possible(ring);
        var regroups = ring.NeedsRegrouping && ring.Partitions.All(partition => partition.Phase != MovePhase.Moved);
        var isDue = regroups || PartitionCut.IsDue(ring)
            || ring.Partitions.Any(partition => partition.Phase != MovePhase.Moved && !IsRight(ring, possible, partition.Target));
        if (!isDue || possible.IsEmpty || PlacementError.Of(ClaimantsOf(ring), possible) is not null) return null;
        var next = Planned(ring with { Epoch = ring.Epoch + 1 }, isRebalanced: regroups);
        return !regroups && next.Partitions.SequenceEqual(ring.Partitions) ? null : next;
    }

    /// <summary>
    /// Cancels all pending moves. Joining members that own nothing yet are removed, leaving members stay, and a pending partition merge is
    /// abandoned. Partitions in the <em>moved</em> phase still finish, as do moves started by a recovery.
    /// </summary>
    public static RingDocument Cancelled(RingDocument ring)
    {
        var epoch = ring.Epoch + 1;
        ImmutableArray<Partition> partitions =
        [
            .. ring.Partitions.Select(partition => partition.Phase == MovePhase.Pending && partition.Survivors.IsEmpty
                ? new Partition(partition.Owners, epoch) : partition),
        ];
        var owners = partitions.SelectMany(partition => partition.Target).ToHashSet();
        RingMember Kept(RingMember member, int index) => member.State switch
        {
            RingMemberState.Leaving => member with { State = RingMemberState.Member },
            RingMemberState.Joining when !owners.Contains(index) => member with { State = RingMemberState.Removed, IsJoinCanceled = true },
            _ => member,
        };
        var next = ring with { Epoch = epoch, Members = [.. ring.Members.Select(Kept)], Partitions = partitions };
        return RingCopies.AsHeld(next with { PartitionsWanted = 0, NeedsRegrouping = false });
    }

    /// <summary>
    /// The ring that an operator forces, without a vote, after a majority of the members is permanently lost. Each partition is served by
    /// its surviving owners until new replicas exist. Writes acknowledged only by the lost members are lost. <see cref="RingRecovery"/>
    /// adds the safeguards for strong keys.
    /// </summary>
    /// <param name="ring">The newest known ring.</param>
    /// <param name="lost">The names of the lost members.</param>
    public static RingDocument Recovered(RingDocument ring, IReadOnlyCollection<string> lost)
    {
        var epoch = ring.Epoch + RecoveryEpochs;
        // Members already marked as lost may be named too, because partitions with strong keys may be waiting for this recovery.
        bool IsMember(string name) => ring.Members.Any(member => member.Name == name && member.State != RingMemberState.Removed);
        if (lost.FirstOrDefault(name => !IsMember(name)) is { } unknown) throw NoSuchMember(unknown);
        ImmutableArray<RingMember> members =
        [
            .. ring.Members.Select(member =>
                lost.Contains(member.Name) && member.IsPresent ? member with { State = RingMemberState.Lost } : member),
        ];
        if (!members.Any(member => member.TakesShare))
            throw new RingChangeException("Cannot mark every member as lost. At least one member must remain.");
        var next = ring with { Epoch = epoch, Members = members, PartitionsWanted = 0, NeedsRegrouping = false };
        var possible = RingCopies.Possible(next);
        ImmutableArray<Partition> Left(ImmutableArray<Partition> partitions) =>
            [.. partitions.Select(partition => new Partition([.. partition.Readers.Where(index => members[index].IsPresent)], epoch))];

        var left = Left(ring.Partitions);
        var lists = Claimed(next, possible, [.. left.Select(partition => partition.Owners)], CellMode.Ignore);
        return next with
        {
            Partitions = [.. left.Select((partition, index) => partition.Owners.IsEmpty
                ? new Partition(lists[index], epoch) : MovedTo(partition, lists[index], epoch))],
        };
    }

    private static ImmutableArray<RingMember> Edited(ImmutableArray<RingMember> members, RingEdit edit)
    {
        switch (edit)
        {
            case JoinEdit { Card: var card }:
                return members.Add(JoiningMember(members, card));
            case LeaveEdit { Name: var name }:
                return With(members, name, member => member.IsPresent
                    ? member with { State = RingMemberState.Leaving }
                    : throw new RingChangeException($"'{name}' has already left the ring."));
            case RemoveEdit { Name: var name, Replica: { } replica }:
                var lost = IndexOf(members, member => member.ReplicaId == replica, name);
                return members.SetItem(lost, members[lost] with { State = RingMemberState.Lost });
            case RemoveEdit { Name: var name }:
                return With(members, name, member => member with { State = RingMemberState.Lost });
            case WeightEdit { Name: var name, Weight: var weight }:
                if (weight is < 1 or > 1000) throw new RingChangeException($"The weight must be from 1 to 1000, not {weight}.");
                return With(members, name, member => member with { Weight = weight });
            case PlaceEdit { Name: var name, DataCenter: var dataCenter, Rack: var rack }:
                return With(members, name, member => member with { DataCenter = dataCenter, Rack = rack });
            case PartitionsEdit or ReplicasEdit or RuleEdit or FeedEdit or IndexEdit or RegroupEdit:
                return members;
            case AddressEdit address:
                var at = IndexOf(members, member => member.ReplicaId == address.Replica, address.Replica.ToString());
                return members.SetItem(at, members[at] with { Host = address.Host, Port = address.Port });
            case ReplaceEdit replace:
                var index = IndexOf(members, member => member.ReplicaId == replace.Replica, replace.Replica.ToString());
                var isLost = replace.IsLost || members[index].State == RingMemberState.Lost;
                var replaced = members[index] with { State = isLost ? RingMemberState.Lost : RingMemberState.Leaving };
                var replacement = JoiningMember(members, replace.Card) with
                {
                    DataCenter = replaced.DataCenter,
                    Rack = replaced.Rack,
                    Weight = replaced.Weight,
                    Replaces = index,
                };
                return members.SetItem(index, replaced).Add(replacement);
            default:
                throw new ArgumentException($"{edit.GetType()} is not a known edit.", nameof(edit));
        }
    }

    private static RingMember JoiningMember(ImmutableArray<RingMember> members, MemberCard card)
    {
        if (members.FirstOrDefault(member => member.ReplicaId.Value == card.Replica) is { } known)
        {
            throw new RingChangeException(known.IsPresent
                ? $"'{card.Name}' is already in the ring."
                : $"'{card.Name}' (replica {known.ReplicaId}) has left the ring or was removed. "
                    + "To join again, start the node with an empty data directory.");
        }

        return new RingMember(
            card.Name, new ReplicaId(card.Replica), card.Host, card.Port, card.DataCenter, card.Rack, card.Weight, RingMemberState.Joining);
    }

    private static ImmutableArray<RingMember> With(ImmutableArray<RingMember> members, string name, Func<RingMember, RingMember> change)
    {
        var index = IndexOf(members, member => member.Name == name, name);
        return members.SetItem(index, change(members[index]));
    }

    /// <summary>The index of the most recent matching member. Earlier members with the same name have left or are leaving.</summary>
    private static int IndexOf(ImmutableArray<RingMember> members, Func<RingMember, bool> matches, string what)
    {
        for (var index = members.Length - 1; index >= 0; index--)
        {
            if (members[index].State != RingMemberState.Removed && matches(members[index])) return index;
        }

        throw NoSuchMember(what);
    }

    private static RingChangeException NoSuchMember(string name) =>
        new($"There is no member '{name}'. Run 'akkakv status' to list the members.");

    /// <summary>Starts the partition moves that the member list calls for. <paramref name="ring"/> already carries the new epoch.</summary>
    private static RingDocument Planned(RingDocument ring, bool isRebalanced)
    {
        Debug.Assert(ring.Partitions.All(partition => partition.ChangedInEpoch <= ring.Epoch));
        ImmutableArray<ImmutableArray<int>> lists =
            [.. ring.Partitions.Select(partition => WithSuccessors(ring.Members, partition.Target))];
        var group = PartitionCut.GroupOf(ring);
        var possible = RingCopies.Possible(ring);
        var isComplete = lists.All(list => IsRight(ring, possible, list)) && PartitionCut.AreAlike(lists, group);
        if (isComplete && !isRebalanced) return Directed(ring, lists);

        var merged = group == 1 ? lists : PartitionCut.Merged(lists, group);
        var mode = ring.NeedsRegrouping ? CellMode.Regroup : CellMode.Keep;
        lists = PartitionCut.Spread(Claimed(ring, possible, merged, mode, unmerged: lists), group);
        var next = Directed(ring, lists);
        if (ring.Partitions.All(partition => partition.Phase != MovePhase.Moved)) return next with { NeedsRegrouping = false };
        var planned = ClaimPlanner.CountNodesInLargeCells(ClaimantsOf(ring), possible, lists);
        var actual = ClaimPlanner.CountNodesInLargeCells(ClaimantsOf(ring), possible, next.Partitions.Select(each => each.Target));
        return next with { NeedsRegrouping = actual > planned };
    }

    /// <summary>Gives the partitions their target owners, except those in the <em>moved</em> phase.</summary>
    private static RingDocument Directed(RingDocument ring, ImmutableArray<ImmutableArray<int>> lists) => ring with
    {
        Partitions =
        [
            .. ring.Partitions.Select((partition, index) =>
                partition.Phase == MovePhase.Moved ? partition : MovedTo(partition, lists[index], ring.Epoch)),
        ],
    };

    /// <summary>True if no owner in a list is leaving or lost, and the list has as many owners as possible.</summary>
    private static bool IsRight(RingDocument ring, ImmutableArray<DataCenterReplicas> possible, ImmutableArray<int> owners) =>
        owners.All(index => ring.Members[index].TakesShare) && RingCopies.IsFull(ring, possible, owners);

    /// <summary>Substitutes each leaving or lost owner with its replacement, if it has one.</summary>
    private static ImmutableArray<int> WithSuccessors(ImmutableArray<RingMember> members, ImmutableArray<int> owners) =>
    [
        .. owners.Select(owner =>
        {
            if (members[owner].TakesShare) return owner;
            var successor = -1;
            for (var index = 0; index < members.Length; index++)
            {
                if (members[index].Replaces == owner && members[index].TakesShare && !owners.Contains(index)) successor = index;
            }

            return successor < 0 ? owner : successor;
        }),
    ];

    private static ImmutableArray<ImmutableArray<int>> Claimed(
        RingDocument ring, ImmutableArray<DataCenterReplicas> replicas, IReadOnlyList<ImmutableArray<int>> previous, CellMode mode,
        IReadOnlyList<ImmutableArray<int>>? unmerged = null)
    {
        var claimants = ClaimantsOf(ring);
        if (replicas.IsEmpty) throw new RingChangeException("No member would remain to own partitions. Add a node first.");
        if (PlacementError.Of(claimants, replicas) is { } error) throw new RingChangeException(error.Message);
        return ClaimPlanner.Claim(claimants, previous.Count, replicas, previous, mode, unmerged);
    }

    /// <summary>The planner's view of the members. A single-data-center ring ignores their data center names.</summary>
    private static ImmutableArray<RingMember> ClaimantsOf(RingDocument ring) =>
        ring.DataCenters.IsEmpty ? [.. ring.Members.Select(member => member with { DataCenter = "" })] : ring.Members;

    private static Partition MovedTo(Partition partition, ImmutableArray<int> target, long epoch)
    {
        // Reordering the same owners does not justify a move.
        if (partition.Target.Order().SequenceEqual(target.Order())) return partition;
        if (!partition.Survivors.IsEmpty) return partition with { Next = target, ChangedInEpoch = epoch };
        return partition.Owners.Order().SequenceEqual(target.Order())
            ? new Partition(partition.Owners, epoch)
            : new Partition(partition.Owners, epoch) { Next = target, Phase = MovePhase.Pending };
    }
}
