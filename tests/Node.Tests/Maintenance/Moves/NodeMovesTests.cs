using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public class NodeMovesTests
{
    private static readonly ReplicaId Self = new(7);

    [Fact]
    public void Node_should_not_report_no_stray_copies_until_it_has_checked_the_new_ring()
    {
        using var node = new LoneNode();
        var moves = node.Parts.Moves;
        Assert.False(moves.Report(Self, 0).HoldsOnlyItsOwn);
        moves.Note(default, ownOnlyAtEpoch: 3);
        Assert.True(moves.Report(Self, 3).HoldsOnlyItsOwn);
        // The node has just lost its last partition, and its stores have applied the new ring.
        Assert.False(moves.Report(Self, 4).HoldsOnlyItsOwn);
        moves.Note(default, ownOnlyAtEpoch: 0);
        Assert.False(moves.Report(Self, 3).HoldsOnlyItsOwn);
    }
}
