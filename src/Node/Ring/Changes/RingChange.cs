using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Creates the ring document that follows another one: edits of the members result in moves of partitions. Pure. The new document is only a
/// proposal until it is decided.
/// </summary>
/// <remarks>
/// <para>The members describe the target, and the partitions describe the present state. An edit changes the members. Then
/// <see cref="Replanned"/> gives the partitions the owners that follow from them. While a partition is *pending*, it can be sent to other
/// owners at any time, because its old owners still have everything. In the phase *moved* it must first finish, and is then planned again
/// (<see cref="RingMoves"/>). So an edit never has to wait for an earlier one. In particular, a replacement does not wait for a move that
/// waits for the member that it replaces.</para>
/// <para>Invariants: the place of a member in the list never changes its meaning. Each change raises the ring epoch by one. A partition
/// records the epoch in which its owners or its phase last changed.</para>
/// </remarks>
internal static class RingChange
{
    /// <summary>How far an operator's recovery raises the epoch. No decision of the lost majority can reach it.</summary>
    public const long RecoveryEpochs = 1_000_000;

    /// <summary>
    /// Applies edits to a ring, all of them together. Throws <see cref="RingChangeException"/> if one of them is impossible.
    /// </summary>
    public static RingDocument Apply(RingDocument ring, IReadOnlyCollection<RingEdit> edits)
    {
        var members = edits.Aggregate(ring.Members, Edited);
        if (members.GroupBy(member => member.Name).FirstOrDefault(named => named.Count(member => member.TakesShare) > 1) is { } duplicates)
            throw new RingChangeException($"Two members would be called '{duplicates.Key}'.");
        if (edits.Any(edit => edit is PlaceEdit) && ring.Partitions.Any(partition => partition.Phase == MovePhase.Moved))
            throw new RingChangeException("The data centre and the rack of a member can only change while no partition moves. Try again when the present moves are done.");
        var next = ring with { Epoch = ring.Epoch + 1, Members = members };
        if (edits.Any(edit => edit is JoinEdit)) next = RingCopies.WithNewDataCenters(next);
        next = edits.OfType<ReplicasEdit>().Aggregate(next, RingCopies.Asked);
        // If members are lost, there may be fewer nodes than replicas, and the ring continues with what it has. But no member may leave if
        // that would cause it.
        var stayed = RingCopies.Possible(next with { Members = edits.Where(edit => edit is not (LeaveEdit or PlaceEdit)).Aggregate(ring.Members, Edited) });
        if (RingCopies.Validate(next, stayed) is { } fault)
            throw new RingChangeException(fault.Message) { IsIncomplete = !ring.DataCenters.IsEmpty };
        foreach (var cut in edits.OfType<PartitionsEdit>()) next = PartitionCut.Apply(next, cut.Partitions);
        foreach (var rule in edits.OfType<RuleEdit>()) next = RuleChange.Apply(next, rule);
        if (RingTooLarge.Of(next.Partitions.Length, next.Replicas) is { } tooLarge) throw new RingChangeException(tooLarge.Message);
        return RingSize.Marked(Planned(next, isRebalanced: edits.Any(edit => edit is not (ReplaceEdit or AddressEdit or PartitionsEdit or RuleEdit))));
    }

    /// <summary>
    /// Plans new owners for partitions that need them: one of their owners is leaving or lost, they have too few or too many, or they
    /// should be joined with partitions that have other owners. Nothing else moves. Null if there is nothing to plan.
    /// </summary>
    public static RingDocument? Replanned(RingDocument ring)
    {
        var possible = RingCopies.Possible(ring);
        var isDue = PartitionCut.IsDue(ring) || ring.Partitions.Any(partition => partition.Phase != MovePhase.Moved && !IsRight(ring, possible, partition.Target));
        if (!isDue || possible.IsEmpty || PlacementError.Of(ClaimantsOf(ring), possible) is not null) return null;
        var next = Planned(ring with { Epoch = ring.Epoch + 1 }, isRebalanced: false);
        return next.Partitions.SequenceEqual(ring.Partitions) ? null : next;
    }

    /// <summary>
    /// Cancels all pending moves. Members that were joining and own nothing yet are removed, members that were leaving stay, and the number
    /// of partitions no longer changes. Partitions in the phase *moved* still finish, and so do the moves of a recovery.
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
        RingMember Kept(RingMember member, int place) => member.State switch
        {
            RingMemberState.Leaving => member with { State = RingMemberState.Member },
            RingMemberState.Joining when !owners.Contains(place) => member with { State = RingMemberState.Removed },
            _ => member,
        };
        return RingCopies.AsHeld(ring with { Epoch = epoch, Members = [.. ring.Members.Select(Kept)], Partitions = partitions, PartitionsWanted = 0 });
    }

    /// <summary>
    /// The ring that an operator writes after a majority of the members was lost for good. Each partition is owned by its remaining owners
    /// until new copies exist. No vote decides this ring. Writes that only the lost members had acknowledged are lost.
    /// <see cref="RingRecovery"/> adds what strong keys need.
    /// </summary>
    /// <param name="ring">The newest known ring.</param>
    /// <param name="lost">The names of the lost members.</param>
    /// <param name="isLowered">
    /// True to lower N to the number of remaining nodes. Members of the first release need this, because they reject a ring with fewer
    /// owners than N. Otherwise the ring gets its missing copies when nodes join.
    /// </param>
    public static RingDocument Recovered(RingDocument ring, IReadOnlyCollection<string> lost, bool isLowered = false)
    {
        var epoch = ring.Epoch + RecoveryEpochs;
        // Members that were removed as lost may be named too: with strong keys, their partitions may wait for this.
        if (lost.FirstOrDefault(name => !ring.Members.Any(member => member.Name == name && member.State != RingMemberState.Removed)) is { } unknown)
            throw new RingChangeException($"There is no member '{unknown}'.");
        ImmutableArray<RingMember> members =
            [.. ring.Members.Select(member => lost.Contains(member.Name) && member.IsPresent ? member with { State = RingMemberState.Lost } : member)];
        if (!members.Any(member => member.TakesShare)) throw new RingChangeException("No member would be left.");
        var next = ring with { Epoch = epoch, Members = members, PartitionsWanted = 0 };
        var possible = RingCopies.Possible(next);
        ImmutableArray<Partition> Left(ImmutableArray<Partition> partitions) =>
            [.. partitions.Select(partition => new Partition([.. partition.Readers.Where(place => members[place].IsPresent)], epoch))];

        var left = Left(ring.Partitions);
        var lists = Claimed(next, possible, [.. left.Select(partition => partition.Owners)]);
        next = next with
        {
            Partitions = [.. left.Select((partition, place) => partition.Owners.IsEmpty
                ? new Partition(lists[place], epoch) : MovedTo(partition, lists[place], epoch))],
        };
        return isLowered
            ? next with { Replicas = possible.Sum(wished => wished.Replicas), DataCenters = ring.DataCenters.IsEmpty ? [] : possible }
            : Marked(next);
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
                    : throw new RingChangeException($"'{name}' has left the ring already."));
            case RemoveEdit { Name: var name }:
                return With(members, name, member => member with { State = RingMemberState.Lost });
            case WeightEdit { Name: var name, Weight: var weight }:
                if (weight is < 1 or > 1000) throw new RingChangeException($"The weight {weight} is not from 1 to 1000.");
                return With(members, name, member => member with { Weight = weight });
            case PlaceEdit { Name: var name, DataCenter: var dataCenter, Rack: var rack }:
                return With(members, name, member => member with { DataCenter = dataCenter, Rack = rack });
            case PartitionsEdit or ReplicasEdit or RuleEdit:
                return members;
            case AddressEdit address:
                var at = PlaceOf(members, member => member.ReplicaId == address.Replica, address.Replica.ToString());
                return members.SetItem(at, members[at] with { Host = address.Host, Port = address.Port });
            case ReplaceEdit replace:
                var place = PlaceOf(members, member => member.ReplicaId == replace.Replica, replace.Replica.ToString());
                var replaced = members[place] with { State = replace.IsLost ? RingMemberState.Lost : RingMemberState.Leaving };
                var replacement = JoiningMember(members, replace.Card) with
                {
                    DataCenter = replaced.DataCenter,
                    Rack = replaced.Rack,
                    Weight = replaced.Weight,
                    Replaces = place,
                };
                return members.SetItem(place, replaced).Add(replacement);
            default:
                throw new ArgumentException($"{edit.GetType()} is not a known edit.", nameof(edit));
        }
    }

    private static RingMember JoiningMember(ImmutableArray<RingMember> members, MemberCard card)
    {
        if (members.FirstOrDefault(member => member.ReplicaId.Value == card.Replica) is { } known)
        {
            throw new RingChangeException(known.IsPresent
                ? $"'{card.Name}' is in the ring already."
                : $"The replica {known.ReplicaId} of '{card.Name}' has left the ring or was removed. Start the node with an empty data directory.");
        }

        return new RingMember(
            card.Name, new ReplicaId(card.Replica), card.Host, card.Port, card.DataCenter, card.Rack, card.Weight, RingMemberState.Joining);
    }

    private static ImmutableArray<RingMember> With(ImmutableArray<RingMember> members, string name, Func<RingMember, RingMember> change)
    {
        var place = PlaceOf(members, member => member.Name == name, name);
        return members.SetItem(place, change(members[place]));
    }

    /// <summary>The place of the latest member that matches. Earlier ones with the same name have left or are leaving.</summary>
    private static int PlaceOf(ImmutableArray<RingMember> members, Func<RingMember, bool> isIt, string what)
    {
        for (var place = members.Length - 1; place >= 0; place--)
        {
            if (members[place].State != RingMemberState.Removed && isIt(members[place])) return place;
        }

        throw new RingChangeException($"There is no member '{what}'.");
    }

    /// <summary>Moves partitions to the owners that follow from the members. REQUIRES: the epoch is already that of the new ring.</summary>
    private static RingDocument Planned(RingDocument ring, bool isRebalanced)
    {
        ImmutableArray<ImmutableArray<int>> lists = [.. ring.Partitions.Select(partition => WithSuccessors(ring.Members, partition.Target))];
        var group = PartitionCut.GroupOf(ring);
        var possible = RingCopies.Possible(ring);
        var isComplete = lists.All(list => IsRight(ring, possible, list)) && PartitionCut.AreAlike(lists, group);
        if (isRebalanced || !isComplete)
            lists = PartitionCut.Spread(Claimed(ring, possible, group == 1 ? lists : PartitionCut.Merged(lists, group)), group);
        return Marked(ring with
        {
            Partitions =
            [
                .. ring.Partitions.Select((partition, place) =>
                    partition.Phase == MovePhase.Moved ? partition : MovedTo(partition, lists[place], ring.Epoch)),
            ],
        });
    }

    /// <summary>True if no owner in a list is leaving or lost, and the list has as many owners as possible.</summary>
    private static bool IsRight(RingDocument ring, ImmutableArray<DataCenterReplicas> possible, ImmutableArray<int> owners) =>
        owners.All(place => ring.Members[place].TakesShare) && RingCopies.IsFull(ring, possible, owners);

    /// <summary>Marks a ring with <see cref="NodeFeature.WantedReplicas"/> if its lists have another length than N.</summary>
    private static RingDocument Marked(RingDocument ring)
    {
        var wanted = RingCopies.Wanted(ring);
        return ring.Partitions.All(partition => RingCopies.IsFull(ring, wanted, partition.Target)) ? ring : ring.Needing(NodeFeature.WantedReplicas);
    }

    /// <summary>Replaces owners that leave or are lost by their successors, if they have any.</summary>
    private static ImmutableArray<int> WithSuccessors(ImmutableArray<RingMember> members, ImmutableArray<int> owners) =>
    [
        .. owners.Select(owner =>
        {
            if (members[owner].TakesShare) return owner;
            var successor = -1;
            for (var place = 0; place < members.Length; place++)
            {
                if (members[place].Replaces == owner && members[place].TakesShare && !owners.Contains(place)) successor = place;
            }

            return successor < 0 ? owner : successor;
        }),
    ];

    private static ImmutableArray<ImmutableArray<int>> Claimed(
        RingDocument ring, ImmutableArray<DataCenterReplicas> replicas, IReadOnlyList<ImmutableArray<int>> previous)
    {
        var claimants = ClaimantsOf(ring);
        if (replicas.IsEmpty) throw new RingChangeException("No member would be left to own partitions.");
        if (PlacementError.Of(claimants, replicas) is { } fault) throw new RingChangeException(fault.Message);
        return ClaimPlanner.Claim(claimants, previous.Count, replicas, previous);
    }

    /// <summary>
    /// The members for the planner. In a ring with only one data centre, the data centres that its members name do not matter.
    /// </summary>
    private static ImmutableArray<RingMember> ClaimantsOf(RingDocument ring) =>
        ring.DataCenters.IsEmpty ? [.. ring.Members.Select(member => member with { DataCenter = "" })] : ring.Members;

    private static Partition MovedTo(Partition partition, ImmutableArray<int> target, long epoch)
    {
        // Another order of the same owners does not justify a move.
        if (partition.Target.Order().SequenceEqual(target.Order())) return partition;
        if (!partition.Survivors.IsEmpty) return partition with { Next = target, ChangedInEpoch = epoch };
        return partition.Owners.Order().SequenceEqual(target.Order())
            ? new Partition(partition.Owners, epoch)
            : new Partition(partition.Owners, epoch) { Next = target, Phase = MovePhase.Pending };
    }
}
