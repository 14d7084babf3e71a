using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>How far the members have come with the moves of a ring.</summary>
internal interface IMoveProgress
{
    /// <summary>The epoch of the newest ring that a member has persisted and uses for all its answers; 0 if unknown.</summary>
    long PersistedBy(ReplicaId member);

    /// <summary>True if a new owner of a partition has pulled all data for the move that began in an epoch.</summary>
    bool HasPulled(ReplicaId member, int partition, long epoch);

    /// <summary>
    /// True if a member that has persisted the ring of an epoch, or a later one, holds no record that it does not own in that ring.
    /// </summary>
    bool HoldsOnlyItsOwn(ReplicaId member, long epoch);
}

/// <summary>Decides the next steps of a ring's moves, and which node pulls from which. Pure.</summary>
/// <remarks>
/// The next ring follows as soon as one of these steps is possible:
/// <list type="bullet">
/// <item><em>pending</em> to <em>moved</em>: all members that must pull have pulled everything that their sources held. These are the new
/// owners, and also the remaining ones if many others go (<see cref="DefaultQuorums.MustGather"/>). A source is read only after it has
/// persisted *pending*. From then on it refuses writes that do not know of the new owners, so the pull misses none.</item>
/// <item><em>moved</em> to <em>done</em>: in every data centre, fewer than R of the old owners have not persisted *moved* yet. So no R of
/// them can answer a read that uses the older ring. Whether they are up does not matter, because a node that is cut off may still answer
/// such reads. Lost members count as having persisted it. With strong keys, a majority of all old owners must have persisted it as well, and
/// lost members do not count (<see cref="StrongOwners"/>).</item>
/// <item>A member that leaves is removed when it owns nothing and has handed off all other records that it holds.</item>
/// <item>Keys become strong (<see cref="RuleChange"/>).</item>
/// <item>Partitions that should be joined are joined when nothing moves and they have the same owners (<see cref="PartitionCut"/>).</item>
/// </list>
/// </remarks>
internal static class RingMoves
{
    /// <summary>The ring after all steps that are possible now; null if there are none.</summary>
    public static RingDocument? Next(RingDocument ring, IMoveProgress progress)
    {
        var epoch = ring.Epoch + 1;
        ImmutableArray<Partition> partitions = [.. ring.Partitions.Select((partition, number) => Stepped(ring, partition, number, epoch, progress))];
        var members = Settled(ring, partitions, progress);
        var next = RingCopies.WithoutRetired(ring with { Epoch = epoch, Members = members, Partitions = partitions });
        var isStepped = !partitions.SequenceEqual(ring.Partitions) || !members.SequenceEqual(ring.Members);
        if (!isStepped) return RuleChange.Next(ring, progress) ?? PartitionCut.Joined(ring) ?? RingChange.Replanned(ring);
        // Partitions in the phase *moved* could not get other owners. Those that are done now are planned again in the same step.
        return RingChange.Replanned(next with { Epoch = ring.Epoch }) is { } replanned ? replanned : next;
    }

    /// <summary>The members that get a partition by its move.</summary>
    public static IEnumerable<int> ArrivalsOf(Partition partition) => partition.Next.Except(partition.Owners);

    /// <summary>
    /// The members that must pull data before the new owners answer reads. These are the new owners, and in some data centres also the
    /// remaining ones: if many owners go there, an acknowledged write could otherwise be on too few nodes.
    /// </summary>
    public static IEnumerable<int> PullersOf(RingDocument ring, Partition partition)
    {
        var arrivals = ArrivalsOf(partition);
        // Every survivor must be read by another member. One outsider reads them all, and so do any two members together.
        if (!partition.Survivors.IsEmpty && arrivals.All(partition.Survivors.Contains)) arrivals = arrivals.Union(partition.Next.Take(2));
        if (partition.Owners.All(partition.Next.Contains)) return arrivals;
        return arrivals.Union(GatherersOf(ring, partition));
    }

    /// <summary>
    /// The next owners in data centres where the list becomes so much shorter that no single old owner need hold all acknowledged writes. With strong keys,
    /// all next owners if that is true of the whole list.
    /// </summary>
    private static IEnumerable<int> GatherersOf(RingDocument ring, Partition partition)
    {
        if (StrongOwners.MustGather(partition) && StrongOwners.Have(ring)) return partition.Next;
        var quorums = RingCopies.QuorumsOf(ring);
        return RingCopies.Wanted(ring).SelectMany(wished =>
        {
            var next = RingCopies.In(ring, partition.Next, wished.Name).ToList();
            return quorums.MustGather(RingCopies.In(ring, partition.Owners, wished.Name).Count(), next.Count) ? next : [];
        });
    }

    /// <summary>
    /// The members from which a new owner pulls: the owner that it replaces, or all other present owners if that one is lost, the list
    /// grows, or the new owner was one before. After a recovery, it pulls from all survivors.
    /// </summary>
    /// <param name="ring">The ring.</param>
    /// <param name="partition">A partition that moves.</param>
    /// <param name="arrival">The place of the member that pulls.</param>
    public static ImmutableArray<int> SourcesOf(RingDocument ring, Partition partition, int arrival)
    {
        if (!partition.Survivors.IsEmpty)
            return [.. partition.Owners.Union(partition.Survivors).Where(holder => holder != arrival && ring.Members[holder].IsPresent)];
        var departures = partition.Owners.Except(partition.Next).ToList();
        var arrivals = ArrivalsOf(partition).ToList();
        var source = -1;
        if (GatherersOf(ring, partition).Contains(arrival))
        {
            // No single old owner holds all acknowledged writes.
        }
        else if (ring.Members[arrival].Replaces is { } replaced && departures.Contains(replaced))
        {
            source = replaced;
        }
        else
        {
            // Other new owners are paired with the old ones of their data centre, in the order of the lists. The plan itself does not pair
            // them.
            bool Pairs(int newOwner, int oldOwner) => ring.Members[newOwner].Replaces == oldOwner;
            var unpaired = departures.Where(oldOwner => !arrivals.Any(newOwner => Pairs(newOwner, oldOwner)) && AreInSameDataCenter(ring, oldOwner, arrival))
                .ToList();
            var place = arrivals.Where(newOwner => !departures.Any(oldOwner => Pairs(newOwner, oldOwner)) && AreInSameDataCenter(ring, newOwner, arrival))
                .ToList().IndexOf(arrival);
            if (place >= 0 && place < unpaired.Count) source = unpaired[place];
        }

        return source >= 0 && ring.Members[source].State != RingMemberState.Lost
            ? [source]
            : [.. partition.Owners.Where(owner => owner != arrival && ring.Members[owner].IsPresent)];
    }

    /// <summary>The number of further failures at which W and R can still be met in every partition.</summary>
    public static int FailuresSurvived(RingDocument ring)
    {
        var quorums = RingCopies.QuorumsOf(ring);
        int Spare(ImmutableArray<int> owners) => RingCopies.Wanted(ring).Min(wished =>
        {
            var here = RingCopies.In(ring, owners, wished.Name).ToList();
            return here.Count == 0 ? int.MaxValue : here.Count(place => ring.Members[place].IsPresent) - quorums.MostOf(here.Count);
        });
        return ring.Partitions.Min(partition => partition.Next.IsEmpty
            ? Spare(partition.Owners) : Math.Min(Spare(partition.Owners), Spare(partition.Next)));
    }

    private static bool AreInSameDataCenter(RingDocument ring, int one, int other) =>
        ring.DataCenters.IsEmpty || ring.Members[one].DataCenter == ring.Members[other].DataCenter;

    private static Partition Stepped(RingDocument ring, Partition partition, int number, long epoch, IMoveProgress progress) => partition.Phase switch
    {
        MovePhase.Pending when PullersOf(ring, partition).All(place => progress.HasPulled(ring.Members[place].ReplicaId, number, partition.ChangedInEpoch)) =>
            partition with { Phase = MovePhase.Moved, ChangedInEpoch = epoch, Survivors = [] },
        MovePhase.Moved when IsCutOff(ring, partition, progress) => new Partition(partition.Next, epoch),
        _ => partition,
    };

    private static bool IsCutOff(RingDocument ring, Partition partition, IMoveProgress progress)
    {
        if (StrongOwners.Have(ring) && !StrongOwners.AreCutOff(ring, partition, progress)) return false;
        return RingCopies.Wanted(ring).All(wished =>
        {
            var old = RingCopies.In(ring, partition.Owners, wished.Name).ToList();
            var behind = old.Count(place => ring.Members[place].IsPresent && progress.PersistedBy(ring.Members[place].ReplicaId) < partition.ChangedInEpoch);
            return behind == 0 || behind < Math.Min(ring.ReadQuorum, RingCopies.QuorumsOf(ring).Of(ring.ReadQuorum, old.Count));
        });
    }

    private static ImmutableArray<RingMember> Settled(RingDocument ring, ImmutableArray<Partition> partitions, IMoveProgress progress)
    {
        var readers = partitions.SelectMany(partition => partition.Readers).ToHashSet();
        var all = partitions.SelectMany(partition => partition.Holders).ToHashSet();
        return
        [
            .. ring.Members.Select((member, place) => member.State switch
            {
                RingMemberState.Joining when readers.Contains(place) => member with { State = RingMemberState.Member },
                // A member may get no partition at all, if there are more members than partitions.
                RingMemberState.Joining when !all.Contains(place) && partitions.All(partition => partition.Phase == MovePhase.None) =>
                    member with { State = RingMemberState.Member },
                RingMemberState.Lost when !all.Contains(place) => member with { State = RingMemberState.Removed },
                RingMemberState.Leaving when !all.Contains(place) && progress.HoldsOnlyItsOwn(member.ReplicaId, ring.Epoch) =>
                    member with { State = RingMemberState.Removed },
                _ => member,
            }),
        ];
    }
}
