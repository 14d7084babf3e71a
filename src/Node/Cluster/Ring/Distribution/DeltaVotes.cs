using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Replaces the rings in the messages of a vote with deltas and hashes, and restores them on arrival. Pure.</summary>
/// <remarks>
/// Proposer and voters have the ring of the previous epoch, so they exchange only the changes to it. <see cref="EpochProposer"/> and
/// <see cref="EpochVote"/> still see and store whole rings. A delta either restores the sender's exact bytes or is rejected, which happens
/// if two releases encode the previous ring differently. The sender then repeats its message with the whole ring.
/// </remarks>
internal static class DeltaVotes
{
    /// <summary>The short form of a message.</summary>
    /// <param name="message">A message of a proposer or a voter.</param>
    /// <param name="replaced">The ring of the previous epoch, encoded.</param>
    public static IControlMessage Shorten(IControlMessage message, byte[] replaced) => message switch
    {
        EpochAccept proposal =>
            new EpochAcceptDelta(proposal.Epoch, proposal.Accept.Ballot, RingDelta.Between(replaced, proposal.Accept.Ring)),
        EpochPromise { Promise: { AcceptedRing.Length: > 0 } promise } vote =>
            new EpochPromiseDelta(vote.Epoch, promise with { AcceptedRing = RingDelta.Between(replaced, promise.AcceptedRing) }),
        RingDecided decided => new RingDecidedHash(EncodedRing.Decode(decided.Ring).Version),
        _ => message,
    };

    /// <summary>Like <see cref="EpochVote.Handle"/>, but for all forms of a proposer's messages.</summary>
    /// <param name="vote">This node's vote.</param>
    /// <param name="request">The proposer's message.</param>
    /// <param name="ring">This node's current ring.</param>
    /// <param name="isChanged">True if the vote must be persisted before the response is sent.</param>
    public static IControlMessage? AsVoter(EpochVote vote, IControlMessage request, EncodedRing ring, out bool isChanged)
    {
        isChanged = false;
        switch (request)
        {
            case DeltaRejected rejected:
                return vote.Handle(new EpochPrepare(rejected.Epoch, new RingPrepare(rejected.Ballot)), ring.Document, out isChanged);
            case EpochAcceptDelta delta when delta.Epoch <= ring.Document.Epoch:
                return new RingDecidedHash(ring.Version);
            case EpochAcceptDelta delta when delta.Epoch > ring.Document.Epoch + 1:
                return null;
            case EpochAcceptDelta delta:
                return RingDelta.TryApply(ring.Bytes, delta.Delta) is { } proposed
                    ? vote.Handle(new EpochAccept(delta.Epoch, new RingAccept(delta.Ballot, proposed)), ring.Document, out isChanged)
                    : new DeltaRejected(delta.Epoch, delta.Ballot);
            case EpochPrepare prepare:
                return vote.Handle(prepare, ring.Document, out isChanged) is { } response ? Shorten(response, ring.Bytes) : null;
            default:
                return vote.Handle(request, ring.Document, out isChanged);
        }
    }

    /// <summary>Restores a voter's message for <see cref="EpochProposer.Handle"/>; null if there is nothing to handle.</summary>
    /// <param name="attempt">This node's attempt.</param>
    /// <param name="response">The voter's message.</param>
    /// <param name="reply">A message for that voter alone; null for none.</param>
    public static IControlMessage? AsProposer(EpochProposer attempt, IControlMessage response, out IControlMessage? reply)
    {
        reply = null;
        switch (response)
        {
            case DeltaRejected rejected:
                if (rejected.Epoch == attempt.Epoch && rejected.Ballot == attempt.Ballot) reply = attempt.Accept;
                return null;
            case EpochPromiseDelta { Promise: var promise } delta:
                if (delta.Epoch != attempt.Epoch || promise.Ballot != attempt.Ballot || attempt.Accept is not null) return null;
                if (RingDelta.TryApply(attempt.Replaced, promise.AcceptedRing) is { } accepted)
                    return new EpochPromise(delta.Epoch, promise with { AcceptedRing = accepted });
                reply = new DeltaRejected(delta.Epoch, promise.Ballot);
                return null;
            default:
                return response;
        }
    }
}
