using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The acceptor of single-decree Paxos (Lamport, "Paxos Made Simple", 2001): one member's vote on the next ring. Pure. The caller must
/// persist the acceptor's state before sending a response.
/// </summary>
/// <remarks>Invariant: after a promise, the acceptor rejects all lower ballots. Persisting first makes this hold across restarts.</remarks>
internal sealed class RingAcceptor
{
    private readonly ulong _self;

    /// <summary>Creates an acceptor from its durable state.</summary>
    public RingAcceptor(ReplicaId self, Ballot promised = default, Ballot accepted = default, byte[]? ring = null)
    {
        _self = self.Value;
        Promised = promised;
        Accepted = accepted;
        AcceptedRing = ring ?? [];
    }

    /// <summary>The highest ballot that it has promised.</summary>
    public Ballot Promised { get; private set; }

    /// <summary>The highest ballot in which it has accepted a ring.</summary>
    public Ballot Accepted { get; private set; }

    /// <summary>The ring that it has accepted in that ballot; empty if none.</summary>
    public byte[] AcceptedRing { get; private set; }

    /// <summary>Handles phase 1.</summary>
    /// <returns>The response to send once the state is durable.</returns>
    public IControlMessage Prepare(RingPrepare prepare)
    {
        if (prepare.Ballot < Promised) return new RingReject(prepare.Ballot, _self, Promised);
        Promised = prepare.Ballot;
        return new RingPromise(prepare.Ballot, _self, Accepted, AcceptedRing);
    }

    /// <summary>Handles phase 2.</summary>
    /// <returns>The response to send once the state is durable.</returns>
    public IControlMessage Accept(RingAccept accept)
    {
        if (accept.Ballot < Promised) return new RingReject(accept.Ballot, _self, Promised);
        Promised = Accepted = accept.Ballot;
        AcceptedRing = accept.Ring;
        return new RingAccepted(accept.Ballot, _self);
    }
}
