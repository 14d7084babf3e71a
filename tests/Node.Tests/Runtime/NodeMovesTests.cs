using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public class NodeMovesTests
{
    private static readonly ReplicaId Self = new(7);

    [Fact]
    public void Node_should_not_report_by_a_new_ring_that_it_holds_no_stray_copies_before_it_has_looked()
    {
        var moves = new NodeMoves();
        Assert.False(moves.Report(Self, 0).HoldsOnlyItsOwn);
        moves.Note(default, ownOnlyAtEpoch: 3);
        Assert.True(moves.Report(Self, 3).HoldsOnlyItsOwn);
        // The ring has just given its last partition to others, and its stores have taken that ring.
        Assert.False(moves.Report(Self, 4).HoldsOnlyItsOwn);
        moves.Note(default, ownOnlyAtEpoch: 0);
        Assert.False(moves.Report(Self, 3).HoldsOnlyItsOwn);
    }
}
