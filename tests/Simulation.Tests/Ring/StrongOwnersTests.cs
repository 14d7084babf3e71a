using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>The constraints that strong keys put on moves, in rings whose W and R require less.</summary>
public sealed class StrongOwnersTests
{
    private const int LongestList = 7;

    private static readonly ImmutableArray<ConflictRule> Strong = [new([.. "lock/"u8], ConflictPolicy.Strong)];

    [Fact]
    public void Majorities_should_intersect_unless_the_remaining_owners_gather()
    {
        for (var before = 1; before <= LongestList; before++)
        {
            for (var after = 1; after <= before; after++)
            {
                var partition = new Partition([.. Enumerable.Range(0, before)], 1)
                {
                    Next = [.. Enumerable.Range(0, after)],
                    Phase = MovePhase.Pending,
                };
                // A value committed by an old majority may be on all departing owners. Its remaining copies must intersect every new
                // majority.
                var left = (before / 2) + 1 - (before - after);
                var meets = left + (after / 2) + 1 > after;
                Assert.True(meets || StrongOwners.MustGather(partition), $"{before} owners become {after}.");
            }
        }
    }

    [Fact]
    public void Owners_that_stay_should_pull_from_all_others_if_several_go()
    {
        var partition = new Partition([0, 1, 2, 3, 4], 2) { Next = [0, 1, 2], Phase = MovePhase.Pending };
        var weak = RingOf(5, writeQuorum: 1, readQuorum: 1, partition);
        Assert.Empty(RingMoves.PullersOf(weak, partition));
        var strong = weak with { ConflictRules = Strong };
        Assert.Equal([0, 1, 2], RingMoves.PullersOf(strong, partition));
        Assert.Equal([0, 2, 3, 4], RingMoves.SourcesOf(strong, partition, 1).AsEnumerable());
    }

    /// <summary>A lost disk may come back, and its node may then serve requests under its old ring.</summary>
    [Theory]
    [InlineData(true, false, false, false)]
    [InlineData(true, false, true, false)]
    [InlineData(true, true, true, true)]
    [InlineData(true, true, false, true)]
    public void Move_should_be_done_when_a_majority_of_the_old_owners_has_persisted_it(bool first, bool second, bool isLost, bool isDone)
    {
        var partition = new Partition([0, 1, 2], 5) { Next = [0, 1, 3], Phase = MovePhase.Moved };
        var ring = RingOf(4, writeQuorum: 2, readQuorum: 2, partition) with { ConflictRules = Strong };
        if (isLost) ring = ring with { Members = ring.Members.SetItem(2, ring.Members[2] with { State = RingMemberState.Lost }) };
        var persisted = new Persisted([.. new[] { first, second }.Select((has, place) => has ? ring.Members[place].ReplicaId : default)]);
        Assert.Equal(isDone, StrongOwners.AreCutOff(ring, partition, persisted));
        Assert.Equal(isDone ? [0, 1, 3] : [0, 1, 2], (RingMoves.Next(ring, persisted) ?? ring).Partitions[0].Owners.AsEnumerable());
    }

    [Fact]
    public void Recovery_should_continue_where_a_majority_of_the_owners_was_removed_as_lost()
    {
        var ring = RingOf(5, 2, 2, new Partition([0, 1, 2], 1), new Partition([0, 3, 4], 1)) with { ConflictRules = Strong };
        ring = RingChange.Apply(ring, [new RemoveEdit("n2"), new RemoveEdit("n3")]);
        ring = RingMoves.Next(ring, new Persisted([ring.Members[0].ReplicaId], hasPulled: true))!;
        Assert.Null(RingMoves.Next(ring, new Persisted([.. ring.Members.Select(member => member.ReplicaId)], hasPulled: true)));

        var recovered = RingChange.Recovered(ring, ["n2", "n3"]);
        Assert.DoesNotContain(recovered.Partitions, partition => partition.Owners.Contains(1) || partition.Owners.Contains(2));
    }

    [Fact]
    public void Partition_with_a_lost_disk_should_count_as_changed_once()
    {
        var ring = RingOf(3, 2, 2, new Partition([0, 1, 2], 1), new Partition([0, 1, 2], 7));
        var renewed = StrongOwners.Renewed(ring with { Epoch = 9 }, new Dictionary<int, long> { [0] = 5, [1] = 5 })!;
        Assert.Equal([(10L, 3), (7L, 3)], renewed.Partitions.Select(partition => (partition.ChangedInEpoch, partition.Owners.Length)));
        Assert.Null(StrongOwners.Renewed(renewed, new Dictionary<int, long> { [0] = 5, [1] = 5 }));
    }

    private static RingDocument RingOf(int nodes, int writeQuorum, int readQuorum, params ImmutableArray<Partition> partitions) => new()
    {
        ClusterId = new Guid(1, 2, 3, new byte[8]),
        Epoch = 5,
        Members = [.. Enumerable.Range(1, nodes)
            .Select(number => new RingMember($"n{number}", new ReplicaId((ulong)number), "", 1, "", "", 1, RingMemberState.Member))],
        Partitions = partitions,
        Replicas = partitions[0].Target.Length,
        WriteQuorum = writeQuorum,
        ReadQuorum = readQuorum,
        ContextKey = [.. new byte[32]],
    };

    private sealed class Persisted(ImmutableArray<ReplicaId> members, bool hasPulled = false) : IMoveProgress
    {
        public long PersistedBy(ReplicaId member) => members.Contains(member) ? long.MaxValue : 0;

        public bool HasPulled(ReplicaId member, int partition, long epoch) => hasPulled;

        public bool HoldsOnlyItsOwn(ReplicaId member, long epoch) => false;
    }
}
