using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The members' progress on a ring's partition moves.</summary>
internal interface IMoveProgress
{
    /// <summary>The epoch of the newest ring that a member has persisted and uses for all requests; 0 if unknown.</summary>
    long PersistedBy(ReplicaId member);

    /// <summary>True if a partition's new owner has received all data for the move that began in an epoch.</summary>
    bool HasPulled(ReplicaId member, int partition, long epoch);

    /// <summary>True if a member has persisted the given epoch or a later one, and holds only records that it owns in that ring.</summary>
    bool HoldsOnlyItsOwn(ReplicaId member, long epoch);

    /// <summary>True if <see cref="HoldsOnlyItsOwn"/> has been true at some time.</summary>
    bool HasHeldOnlyItsOwn(ReplicaId member, long epoch) => HoldsOnlyItsOwn(member, epoch);

    /// <summary>The oldest epoch whose reports count toward a ring's pending rules (<see cref="RuleChange.KeepsReports"/>).</summary>
    long RulesSince(RingDocument ring) => ring.Epoch;
}

/// <summary>Decides the next steps of a ring's partition moves, and the source of each transfer. Pure.</summary>
/// <remarks>
/// A new ring is proposed as soon as one of these steps is possible:
/// <list type="bullet">
/// <item><em>pending</em> to <em>moved</em>: every receiver has streamed all data from its sources. The receivers are the new owners, plus
/// the remaining owners if many others are leaving (<see cref="DefaultQuorums.MustGather"/>). A source is read only after it has persisted
/// <em>pending</em>. From then on it rejects writes from coordinators that are unaware of the new owners, so the transfer misses no
/// write.</item>
/// <item><em>moved</em> to <em>done</em>: in every data center, fewer than R old owners have yet to persist <em>moved</em>, so no read
/// quorum can form under the older ring. Owners that appear down still count, because an isolated node may keep serving such reads. Lost
/// members count as having persisted it. A data center whose owners stay the same is exempt, provided that no cluster-wide quorum can form
/// under the older ring. With strong keys, half of all old owners must also have persisted it, and lost members do not count
/// (<see cref="StrongOwners"/>). A <see cref="LocalRebuild"/> also needs its second pull.</item>
/// <item>A leaving member is removed once it owns nothing and has handed off all other records that it holds.</item>
/// <item>Keys become strong (<see cref="RuleChange"/>).</item>
/// <item>Partitions merge once nothing is moving and they have the same owners (<see cref="PartitionCut"/>).</item>
/// </list>
/// </remarks>
internal static class RingMoves
{
    /// <summary>True while partitions move or are about to, or members join or leave.</summary>
    public static bool AreUnfinished(RingDocument ring) =>
        ring.Partitions.Any(partition => partition.Phase != MovePhase.None)
        || ring.PartitionsWanted != 0
        || ring.NeedsRegrouping
        || ring.Members.Any(member => member.State is RingMemberState.Joining or RingMemberState.Leaving or RingMemberState.Lost);

    /// <summary>The ring after all steps that are possible now; null if there are none.</summary>
    public static RingDocument? Next(RingDocument ring, IMoveProgress progress)
    {
        var epoch = ring.Epoch + 1;
        ImmutableArray<Partition> partitions =
            [.. ring.Partitions.Select((partition, number) => Stepped(ring, partition, number, epoch, progress))];
        var members = Settled(ring, partitions, progress);
        var next = RingCopies.WithoutRetired(ring with { Epoch = epoch, Members = members, Partitions = partitions });
        var isStepped = !partitions.SequenceEqual(ring.Partitions) || !members.SequenceEqual(ring.Members);
        if (!isStepped) return RuleChange.Next(ring, progress) ?? PartitionCut.Joined(ring) ?? RingChange.Replanned(ring);
        // Moved partitions could not be replanned. Replan those that have just finished in the same step.
        return RingChange.Replanned(next with { Epoch = ring.Epoch }) is { } replanned ? replanned : next;
    }

    /// <summary>The members that gain a partition through its move.</summary>
    public static IEnumerable<int> ArrivalsOf(Partition partition) => partition.Next.Except(partition.Owners);

    /// <summary>
    /// The members that must receive data before the new owners serve reads. These are the new owners, plus the remaining owners in any
    /// data center that loses many owners, where an acknowledged write could otherwise end up on too few nodes.
    /// </summary>
    public static IEnumerable<int> PullersOf(RingDocument ring, Partition partition)
    {
        var arrivals = ArrivalsOf(partition);
        // Another member must read from every survivor. One non-survivor reads them all, and so do any two members together.
        if (!partition.Survivors.IsEmpty && arrivals.All(partition.Survivors.Contains)) arrivals = arrivals.Union(partition.Next.Take(2));
        if (partition.Owners.All(partition.Next.Contains)) return arrivals;
        return arrivals.Union(GatherersOf(ring, partition));
    }

    /// <summary>The members that must pull a partition before its current phase can end.</summary>
    public static IEnumerable<int> CurrentPullersOf(RingDocument ring, Partition partition)
    {
        if (partition.Phase == MovePhase.Pending) return PullersOf(ring, partition);
        // A new owner that is itself lost counts toward no quorum, and can be replaced only after this move.
        return LocalRebuild.IsReconciling(ring, partition) ? ArrivalsOf(partition).Where(index => ring.Members[index].IsPresent) : [];
    }

    /// <summary>
    /// The target owners in data centers whose owner list shrinks so much that no single old owner is guaranteed to hold all acknowledged
    /// writes. With strong keys, all target owners if that applies to the list as a whole.
    /// </summary>
    private static IEnumerable<int> GatherersOf(RingDocument ring, Partition partition)
    {
        if (StrongOwners.MustGather(partition) && StrongOwners.Have(ring)) return partition.Next;
        var quorums = RingCopies.QuorumsOf(ring);
        return RingCopies.Wanted(ring).SelectMany(desired =>
        {
            var next = RingCopies.In(ring, partition.Next, desired.Name).ToList();
            return quorums.MustGather(RingCopies.In(ring, partition.Owners, desired.Name).Count(), next.Count) ? next : [];
        });
    }

    /// <summary>
    /// The members that a new owner streams from. Normally this is the owner that it replaces. If that owner is lost, the list grows, or
    /// the receiver is already an owner, it streams from all other current owners. After a recovery, it streams from all survivors.
    /// A <see cref="LocalRebuild"/> leaves the owners in other data centers to its second pull.
    /// </summary>
    /// <param name="ring">The ring.</param>
    /// <param name="partition">A moving partition.</param>
    /// <param name="arrival">The index of the receiving member.</param>
    public static ImmutableArray<int> SourcesOf(RingDocument ring, Partition partition, int arrival)
    {
        if (!partition.Survivors.IsEmpty)
            return [.. partition.Owners.Union(partition.Survivors).Where(holder => holder != arrival && ring.Members[holder].IsPresent)];
        if (LocalRebuild.IsCopying(ring, partition) && LocalRebuild.LocalSourcesOf(ring, partition, arrival) is { } local) return local;
        var departures = partition.Owners.Except(partition.Next).ToList();
        var arrivals = ArrivalsOf(partition).ToList();
        var source = -1;
        if (GatherersOf(ring, partition).Contains(arrival))
        {
            // No single old owner holds all acknowledged writes.
        }
        else if (ring.Members[arrival].Replaces is { } replaced && departures.Contains(replaced))
        {
            // After a canceled replacement, two members can name the same owner. Another departing owner would then go unread.
            if (arrivals.Count(other => ring.Members[other].Replaces == replaced) == 1) source = replaced;
        }
        else
        {
            // The plan does not pair new owners with old ones, so pair the rest in list order within each data center.
            bool Pairs(int newOwner, int oldOwner) => ring.Members[newOwner].Replaces == oldOwner;
            var unpaired = departures
                .Where(oldOwner => !arrivals.Any(newOwner => Pairs(newOwner, oldOwner))
                    && AreInSameDataCenter(ring, oldOwner, arrival))
                .ToList();
            var index = arrivals
                .Where(newOwner => !departures.Any(oldOwner => Pairs(newOwner, oldOwner))
                    && AreInSameDataCenter(ring, newOwner, arrival))
                .ToList().IndexOf(arrival);
            if (index >= 0 && index < unpaired.Count) source = unpaired[index];
        }

        if (source >= 0 && ring.Members[source].State != RingMemberState.Lost) return [source];
        var others = partition.Owners.Where(owner => owner != arrival && ring.Members[owner].IsPresent);
        return [.. others.OrderBy(owner => !AreInSameDataCenter(ring, owner, arrival))];
    }

    /// <summary>How many more node failures the ring can tolerate while still meeting W and R in every partition.</summary>
    public static int FailuresSurvived(RingDocument ring)
    {
        var quorums = RingCopies.QuorumsOf(ring);
        var serving = RingCopies.Wanted(ring).RemoveAll(desired => RingCopies.IsTiebreaker(ring, desired.Name));
        int Spare(ImmutableArray<int> owners) => serving.Min(desired =>
        {
            var here = RingCopies.In(ring, owners, desired.Name).ToList();
            return here.Count == 0 ? int.MaxValue : here.Count(index => ring.Members[index].IsPresent) - quorums.MostOf(here.Count);
        });
        return ring.Partitions.Min(partition => partition.Next.IsEmpty
            ? Spare(partition.Owners) : Math.Min(Spare(partition.Owners), Spare(partition.Next)));
    }

    /// <summary>Like <see cref="FailuresSurvived"/>, once all moves are done.</summary>
    public static int FailuresSurvivedAfterMoves(RingDocument ring) => FailuresSurvived(
        ring with { Partitions = [.. ring.Partitions.Select(partition => new Partition(partition.Target, ring.Epoch))] });

    private static bool AreInSameDataCenter(RingDocument ring, int one, int other) =>
        ring.DataCenters.IsEmpty || ring.Members[one].DataCenter == ring.Members[other].DataCenter;

    private static Partition Stepped(RingDocument ring, Partition partition, int number, long epoch, IMoveProgress progress)
    {
        if (!CurrentPullersOf(ring, partition).All(HasReceived)) return partition;
        return partition.Phase switch
        {
            MovePhase.Pending => partition with { Phase = MovePhase.Moved, ChangedInEpoch = epoch, Survivors = [] },
            MovePhase.Moved when IsCutOff(ring, partition, progress) => new Partition(partition.Next, epoch),
            _ => partition,
        };

        bool HasReceived(int index) => progress.HasPulled(ring.Members[index].ReplicaId, number, partition.ChangedInEpoch);
    }

    private static bool IsCutOff(RingDocument ring, Partition partition, IMoveProgress progress)
    {
        if (StrongOwners.Have(ring) && !StrongOwners.AreCutOff(ring, partition, progress)) return false;
        var isMajorityBehind = 2 * partition.Owners.Count(IsBehind) > partition.Owners.Length;
        return RingCopies.Wanted(ring).All(desired =>
        {
            var old = RingCopies.In(ring, partition.Owners, desired.Name).ToHashSet();
            var behind = old.Count(IsBehind);
            if (behind == 0 || behind < Math.Min(ring.ReadQuorum, RingCopies.QuorumsOf(ring).Of(ring.ReadQuorum, old.Count))) return true;
            // A local read asks the same owners under either ring.
            return !ring.DataCenters.IsEmpty && !isMajorityBehind && old.SetEquals(RingCopies.In(ring, partition.Next, desired.Name));
        });

        bool IsBehind(int index) =>
            ring.Members[index].IsPresent && progress.PersistedBy(ring.Members[index].ReplicaId) < partition.ChangedInEpoch;
    }

    private static ImmutableArray<RingMember> Settled(RingDocument ring, ImmutableArray<Partition> partitions, IMoveProgress progress)
    {
        var readers = partitions.SelectMany(partition => partition.Readers).ToHashSet();
        var all = partitions.SelectMany(partition => partition.Holders).ToHashSet();
        return
        [
            .. ring.Members.Select((member, index) => member.State switch
            {
                RingMemberState.Joining when readers.Contains(index) => member with { State = RingMemberState.Member },
                // A member may get no partition at all, if there are more members than partitions.
                RingMemberState.Joining when !all.Contains(index) && partitions.All(partition => partition.Phase == MovePhase.None) =>
                    member with { State = RingMemberState.Member },
                RingMemberState.Lost when !all.Contains(index) => member with { State = RingMemberState.Removed },
                RingMemberState.Leaving when !all.Contains(index) && progress.HoldsOnlyItsOwn(member.ReplicaId, ring.Epoch) =>
                    member with { State = RingMemberState.Removed },
                _ => member,
            }),
        ];
    }
}
