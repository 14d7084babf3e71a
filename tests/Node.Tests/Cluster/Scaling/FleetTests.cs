using System.Globalization;
using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

/// <summary>Reconciliation of the ring with a provider's nodes.</summary>
public sealed class FleetTests
{
    private static readonly RingDocument Three = Rings.Of(new ReplicaId(1), new ReplicaId(2), new ReplicaId(3));

    private static MemberCard Card(int number, ulong replica) => new(NameOf(number), replica, "127.0.0.1", 4053 + number, "dc1", "r1", 1);

    [Fact]
    public void Nodes_that_are_all_in_the_ring_should_leave_nothing_to_do() =>
        Assert.IsType<FleetStep.Ready>(Fleet.Next(Three, 3, NameOf, [], null));

    [Fact]
    public void All_waiting_nodes_should_join_together()
    {
        Assert.Equal("n4, n5 are not in the ring yet", Assert.IsType<FleetStep.Wait>(Fleet.Next(Three, 5, NameOf, [], 5)).Reason);
        var join = Assert.IsType<FleetStep.Join>(Fleet.Next(Three, 5, NameOf, [Card(3, 4), Card(4, 5), Card(8, 9)], 5));
        Assert.Equal([4UL, 5UL], join.Cards.Select(card => card.Replica));
        Assert.Equal("n4 is joining", Assert.IsType<FleetStep.Wait>(
            Fleet.Next(RingChange.Apply(Three, [new JoinEdit(Card(3, 4))]), 4, NameOf, [], 4)).Reason);
    }

    [Fact]
    public void Node_that_has_left_should_be_stopped_and_not_rejoin_after_a_restart()
    {
        var left = Three with { Members = Three.Members.Add(Three.Members[0] with { Name = "n4", ReplicaId = new ReplicaId(4), State = RingMemberState.Removed }) };
        Assert.Equal("n4", Assert.IsType<FleetStep.Stop>(Fleet.Next(left, 4, NameOf, [Card(3, 9)], null)).Name);
        Assert.Equal("n4", Assert.IsType<FleetStep.Stop>(Fleet.Next(left, 4, NameOf, [Card(3, 9)], 3)).Name);
        Assert.IsType<FleetStep.Ready>(Fleet.Next(left, 3, NameOf, [Card(3, 9)], 3));
        // When it is requested again, the node joins with its new identity.
        Assert.Equal(9UL, Assert.Single(Assert.IsType<FleetStep.Join>(Fleet.Next(left, 4, NameOf, [Card(3, 9)], 4)).Cards).Replica);
    }

    [Fact]
    public void Node_that_leaves_should_be_waited_for()
    {
        var four = Three with { Members = Three.Members.Add(Three.Members[0] with { Name = "n4", ReplicaId = new ReplicaId(4) }) };
        Assert.Equal("n4 is leaving", Assert.IsType<FleetStep.Wait>(
            Fleet.Next(RingChange.Apply(four, [new LeaveEdit("n4")]), 4, NameOf, [], 4)).Reason);
    }

    [Fact]
    public void Lost_node_before_other_members_should_not_be_waited_for_but_may_rejoin()
    {
        var ring = Three with { Members = Three.Members.SetItem(1, Three.Members[1] with { State = RingMemberState.Removed }) };

        Assert.IsType<FleetStep.Ready>(Fleet.Next(ring, 3, NameOf, [], null));
        Assert.IsType<FleetStep.Join>(Fleet.Next(ring, 3, NameOf, [Card(1, 9)], null));
    }

    private static string NameOf(int number) => string.Create(CultureInfo.InvariantCulture, $"n{number + 1}");
}
