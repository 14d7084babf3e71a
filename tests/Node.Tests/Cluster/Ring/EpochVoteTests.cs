using AkkaKv.Protocol;

namespace AkkaKv.Node.Tests;

public sealed class EpochVoteTests
{
    [Fact]
    public void Proposer_from_another_cluster_should_get_no_vote()
    {
        var ring = Rings.Of(new ReplicaId(1), new ReplicaId(2), new ReplicaId(3));
        var vote = new EpochVote(new ReplicaId(1), 2, new RingAcceptor(new ReplicaId(1)));
        var foreign = new Ballot(Round: 5, Proposer: 77);

        Assert.Null(vote.Handle(new EpochPrepare(2, new RingPrepare(foreign)), ring, out _));
        Assert.Null(vote.Handle(new EpochAccept(2, new RingAccept(foreign, [1])), ring, out _));

        var response = vote.Handle(new EpochPrepare(2, new RingPrepare(new Ballot(1, 2))), ring, out _);
        Assert.Empty(Assert.IsType<EpochPromise>(response).Promise.AcceptedRing);
    }
}
