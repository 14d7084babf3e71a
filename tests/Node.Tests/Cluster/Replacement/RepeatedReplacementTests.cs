using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Another node fails while the replicas of the lost member n1 are being rebuilt.</summary>
public sealed class RepeatedReplacementTests
{
    private const int Partitions = 16;
    private const long AmpleBytes = 1L << 40;

    private static readonly TimeSpan ReplaceAfter = TimeSpan.FromMinutes(30);

    [Theory]
    [InlineData(0, 0)]
    [InlineData(Partitions / 2, 1)]
    [InlineData(Partitions / 2, 2)]
    [InlineData(Partitions, 1)]
    public void Spare_that_dies_should_be_replaced_by_the_next_spare(int receivedPartitions, int moveSteps)
    {
        var ring = Replace(RingOf(nodes: 3), down: 1, spare: 4);
        for (var step = 0; step < moveSteps; step++) ring = RingMoves.Next(ring, new Progress(ring, receivedPartitions))!;

        AssertHeals(Replace(ring, down: 4, spare: 5), "n2", "n3", "n5");
    }

    [Fact]
    public void Several_spares_should_be_replaced_in_turn()
    {
        var ring = Replace(RingOf(nodes: 3), down: 1, spare: 4);
        ring = Replace(ring, down: 4, spare: 5);

        AssertHeals(Replace(ring, down: 5, spare: 6), "n2", "n3", "n6");
    }

    [Fact]
    public void Last_spare_should_be_replaced_by_the_remaining_members()
    {
        var ring = Replace(RingOf(nodes: 4), down: 1, spare: 5);

        AssertHeals(Replace(ring, down: 5, spare: null), "n2", "n3", "n4");
    }

    [Fact]
    public void Last_spare_should_need_another_if_too_few_members_remain()
    {
        var verdict = Decide(Replace(RingOf(nodes: 3), down: 1, spare: 4), down: 4, spare: null);

        Assert.Null(verdict.Plan);
        Assert.True(verdict.Info.NeedsSpare);
    }

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public void Source_of_the_rebuild_should_not_be_replaced(int replicas)
    {
        var verdict = Decide(Replace(RingOf(nodes: 5, replicas), down: 1, spare: 6), down: 2, spare: 7);

        Assert.Null(verdict.Plan);
        Assert.Equal("the replicas of n1 are still being rebuilt from it", verdict.Info.Obstacle);
    }

    [Fact]
    public void Lost_member_should_not_count_toward_the_majority_of_the_old_owners()
    {
        var ring = Replace(RingOf(nodes: 3), down: 1, spare: 4);
        ring = RingMoves.Next(ring, new Progress(ring, Partitions))!;

        Assert.Equal("some partitions have no majority without it", Decide(ring, down: 2, spare: 5).Info.Obstacle);
    }

    private static void AssertHeals(RingDocument ring, params string[] members)
    {
        for (var step = 0; step < 10; step++) ring = RingMoves.Next(ring, new Progress(ring, Partitions)) ?? ring;

        var healed = new Ring(ring);
        Assert.False(healed.IsMoving);
        Assert.Equal(members, ring.Members.Where(member => member.State != RingMemberState.Removed).Select(member => member.Name));
        Assert.All(healed.OwnerLists, list => Assert.Equal(members, list.Owners.Select(owner => owner.Name).Order(StringComparer.Ordinal)));
    }

    private static RingDocument Replace(RingDocument ring, ulong down, ulong? spare)
    {
        var verdict = Decide(ring, down, spare);
        Assert.Null(verdict.Info.Obstacle);
        return verdict.Plan!.After;
    }

    private static ReplacementVerdict Decide(RingDocument document, ulong down, ulong? spare)
    {
        var ring = new Ring(document);
        var report = new WitnessReport(new Dictionary<ReplicaId, TimeSpan> { [new(down)] = ReplaceAfter }, 0, AmpleBytes);
        var reports = ring.Members.Where(member => member.ReplicaId.Value != down).ToDictionary(member => member.ReplicaId, _ => report);
        SpareNode[] spares = spare is { } id ? [new(new MemberCard($"n{id}", id, "host", (int)id, "", "", 1), AmpleBytes)] : [];
        return new ReplacementPolicy(new(ring, reports, spares), ReplaceAfter).Decide()!;
    }

    private static RingDocument RingOf(int nodes, int replicas = 3)
    {
        ImmutableArray<RingMember> members =
        [
            .. Enumerable.Range(1, nodes)
                .Select(node => new RingMember($"n{node}", new ReplicaId((ulong)node), "host", node, "", "", 1, RingMemberState.Member)),
        ];
        return new RingDocument
        {
            ClusterId = Guid.Empty,
            Epoch = 1,
            Members = members,
            Partitions = [.. ClaimPlanner.Claim(members, Partitions, [new("", replicas)]).Select(owners => new Partition(owners, 1))],
            Replicas = replicas,
            WriteQuorum = 2,
            ReadQuorum = 2,
            ContextKey = [.. new byte[32]],
            ConflictRules = [new ConflictRule([], ConflictPolicy.Strong)],
        };
    }

    /// <summary>Every member that is not lost has the ring, and has received the partitions below a number.</summary>
    private sealed class Progress(RingDocument ring, int receivedPartitions) : IMoveProgress
    {
        public long PersistedBy(ReplicaId member) => IsPresent(member) ? ring.Epoch : 0;

        public bool HasPulled(ReplicaId member, int partition, long epoch) => IsPresent(member) && partition < receivedPartitions;

        public bool HoldsOnlyItsOwn(ReplicaId member, long epoch) => IsPresent(member);

        private bool IsPresent(ReplicaId replica) => ring.Members.Any(member => member.ReplicaId == replica && member.IsPresent);
    }
}
