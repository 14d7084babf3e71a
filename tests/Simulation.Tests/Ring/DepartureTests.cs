using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>What a leaving member needs while others are down. Member 0 gives the only partition to the last member.</summary>
public sealed class DepartureTests
{
    [Theory]
    [InlineData(new[] { 3, 3 }, new[] { 3, 4, 5 }, true)]
    [InlineData(new[] { 3, 3 }, new[] { 2, 3, 4, 5 }, false)]
    [InlineData(new[] { 3, 3, 3 }, new[] { 2, 3, 4, 5 }, true)]
    [InlineData(new[] { 3, 3, 3 }, new[] { 1, 2 }, false)]
    [InlineData(new[] { 1, 3 }, new[] { 1, 2, 3 }, false)]
    public void Move_should_end_once_no_quorum_can_form_under_the_older_ring(int[] replicas, int[] down, bool isDone)
    {
        var ordinary = MovedRing(replicas);
        var strong = ordinary with { ConflictRules = [new ConflictRule([], ConflictPolicy.Strong)] };

        Assert.Equal(isDone, RingMoves.Next(ordinary, new Persisted(down))?.Partitions[0].Phase == MovePhase.None);
        Assert.Equal(isDone, RingMoves.Next(strong, new Persisted(down))?.Partitions[0].Phase == MovePhase.None);
    }

    [Theory]
    [InlineData(new[] { 3, 4, 5 }, new[] { 1, 2, 6 })]
    [InlineData(new[] { 1 }, new[] { 2, 6 })]
    [InlineData(new[] { 1, 2 }, new int[0])]
    public void Delegates_should_be_a_local_write_quorum(int[] down, int[] delegates)
    {
        var ring = new Ring(RingMoves.Next(MovedRing([3, 3]), new Persisted([]))!);

        var chosen = Departure.DelegatesOf(ring, partition: 0, IdOf(0), member => !down.Select(IdOf).Contains(member));

        Assert.Equal(delegates.Select(IdOf), chosen.OrderBy(member => member.Value));
    }

    private static ReplicaId IdOf(int index) => new((ulong)index + 1);

    private static RingDocument MovedRing(int[] replicas)
    {
        ImmutableArray<DataCenterReplicas> sites = [.. replicas.Select((count, index) => new DataCenterReplicas($"dc{index}", count))];
        var locations = sites.SelectMany(site => Enumerable.Repeat(site.Name, site.Replicas)).Append("dc0");
        var owners = replicas.Sum();
        return new RingDocument
        {
            ClusterId = Guid.Empty,
            Epoch = 5,
            Members =
            [
                .. locations.Select((site, index) => new RingMember(
                    $"n{index}", IdOf(index), "", 1, site, "", 1, index == 0 ? RingMemberState.Leaving : RingMemberState.Member)),
            ],
            Partitions =
            [
                new Partition([.. Enumerable.Range(0, owners)], 5) { Next = [.. Enumerable.Range(1, owners)], Phase = MovePhase.Moved },
            ],
            Replicas = owners,
            DataCenters = sites,
            WriteQuorum = 2,
            ReadQuorum = 2,
            ContextKey = [.. new byte[32]],
        };
    }

    private sealed class Persisted(int[] down) : IMoveProgress
    {
        public long PersistedBy(ReplicaId member) => down.Select(IdOf).Contains(member) ? 0 : long.MaxValue;

        public bool HasPulled(ReplicaId member, int partition, long epoch) => false;

        public bool HoldsOnlyItsOwn(ReplicaId member, long epoch) => false;
    }
}
