using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// One member's vote on the next ring: a Paxos acceptor for a single epoch. Pure. The caller must persist the acceptor's state before
/// sending a response.
/// </summary>
/// <remarks>
/// The members of ring n vote on ring n+1, so a node needs ring n to vote. Once a node has ring n+1, that vote is over, and a late proposer
/// receives the decided ring.
/// </remarks>
internal sealed class EpochVote
{
    private readonly ReplicaId _self;

    /// <summary>Restores a member's vote from its durable state.</summary>
    public EpochVote(ReplicaId self, long epoch, RingAcceptor acceptor)
    {
        _self = self;
        Epoch = epoch;
        Acceptor = acceptor;
    }

    /// <summary>The epoch that this member votes on.</summary>
    public long Epoch { get; private set; }

    /// <summary>The acceptor with the member's promise and accepted ring for that epoch.</summary>
    public RingAcceptor Acceptor { get; private set; }

    /// <summary>Handles a proposer's message.</summary>
    /// <param name="request">An <see cref="EpochPrepare"/> or <see cref="EpochAccept"/>.</param>
    /// <param name="ring">This node's current ring.</param>
    /// <param name="isChanged">True if the state must be persisted before the response is sent.</param>
    /// <returns>The response, or null if this node cannot vote because it does not have the ring being replaced.</returns>
    public IControlMessage? Handle(IControlMessage request, RingDocument ring, out bool isChanged)
    {
        isChanged = false;
        var epoch = request is EpochPrepare prepared ? prepared.Epoch : ((EpochAccept)request).Epoch;
        if (epoch <= ring.Epoch) return new RingDecided(RingCodec.Encode(ring));
        var ballot = request is EpochPrepare first ? first.Prepare.Ballot : ((EpochAccept)request).Accept.Ballot;
        // A proposer from another cluster can reach this node at a reused address.
        if (epoch > ring.Epoch + 1 || !ring.Members.Any(member => member.ReplicaId.Value == ballot.Proposer)) return null;
        if (Epoch != epoch) (Epoch, Acceptor) = (epoch, new RingAcceptor(_self));
        var response = request switch
        {
            EpochPrepare prepare => Acceptor.Prepare(prepare.Prepare),
            _ => Acceptor.Accept(((EpochAccept)request).Accept),
        };
        isChanged = response is not RingReject;
        return response switch
        {
            RingPromise promise => new EpochPromise(epoch, promise),
            RingAccepted accepted => new EpochAccepted(epoch, accepted),
            _ => new EpochReject(epoch, (RingReject)response),
        };
    }
}
