using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class LeaveDrainTests
{
    [Fact]
    public void Leaving_node_should_drain_once_its_partitions_have_moved()
    {
        using var node = new LoneNode("akkakv.http.drain-time = 5s");
        var life = node.Parts.Lifecycle;
        var moving = RingChange.Apply(node.Document, [new JoinEdit(Rings.CardOf(4)), new LeaveEdit("n1")]);
        life.Use(new Ring(moving));
        node.Time.Advance(TimeSpan.FromHours(1));
        Assert.Equal((false, false), (life.IsDraining, life.LeaveDrain.IsPending));

        var moved = AfterMoves(moving);
        life.Use(new Ring(moved));
        node.Time.Advance(TimeSpan.FromSeconds(4));
        life.Use(new Ring(moved with { Epoch = moved.Epoch + 1 }));
        Assert.Equal((true, true, true), (life.IsDraining, life.PrefersOthers, life.LeaveDrain.IsPending));

        node.Time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal((true, false), (life.IsDraining, life.LeaveDrain.IsPending));
    }

    [Fact]
    public void Leaving_node_should_not_drain_without_a_drain_time()
    {
        using var node = new LoneNode();
        var life = node.Parts.Lifecycle;

        life.Use(new Ring(AfterMoves(RingChange.Apply(node.Document, [new JoinEdit(Rings.CardOf(4)), new LeaveEdit("n1")]))));

        Assert.Equal((false, false), (life.IsDraining, life.LeaveDrain.IsPending));
    }

    private static RingDocument AfterMoves(RingDocument ring) => ring with
    {
        Epoch = ring.Epoch + 1,
        Partitions = [.. ring.Partitions.Select(partition => partition with { Phase = MovePhase.Moved, ChangedInEpoch = ring.Epoch + 1 })],
    };
}
