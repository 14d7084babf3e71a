using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// One attempt to decide the ring for an epoch. A majority of the previous ring's members must accept it. Wraps <see cref="RingProposer"/>
/// and is also pure.
/// </summary>
internal sealed class EpochProposer
{
    private readonly RingDocument _ring;
    private readonly HashSet<ulong> _voters;
    private readonly RingProposer _proposer;

    /// <summary>Creates an attempt. The caller must never reuse a ballot within an epoch, even after a restart.</summary>
    /// <param name="ring">The ring to replace.</param>
    /// <param name="desired">The proposed ring.</param>
    /// <param name="ballot">The ballot.</param>
    public EpochProposer(RingDocument ring, byte[] desired, Ballot ballot)
    {
        _ring = ring;
        Epoch = ring.Epoch + 1;
        _voters = [.. ring.Members.Where(member => member.IsPresent).Select(member => member.ReplicaId.Value)];
        _proposer = new RingProposer(ballot, desired, _voters.Count / 2 + 1);
    }

    /// <summary>The epoch of the ring to decide.</summary>
    public long Epoch { get; }

    /// <summary>The ballot of this attempt.</summary>
    public Ballot Ballot => _proposer.Ballot;

    /// <summary>The ring to replace, encoded.</summary>
    public byte[] Replaced => field ??= RingCodec.Encode(_ring);

    /// <summary>The message of phase 2; null until a majority has promised.</summary>
    public EpochAccept? Accept { get; private set; }

    /// <summary>The decided ring, or null until then. Differs from the proposal if a voter had already accepted another ring.</summary>
    public byte[]? Decided => _proposer.Decided;

    /// <summary>The higher ballot that a voter has promised; null if there is none. It ends this attempt.</summary>
    public Ballot? Beaten => _proposer.Beaten;

    /// <summary>Returns the first message for all voters.</summary>
    public EpochPrepare Begin() => new(Epoch, _proposer.Begin());

    /// <summary>Handles a voter's response.</summary>
    /// <returns>The next message for all voters; null if there is none yet.</returns>
    public IControlMessage? Handle(IControlMessage response)
    {
        var (epoch, vote, voter) = response switch
        {
            EpochPromise promise => (promise.Epoch, (IControlMessage)promise.Promise, promise.Promise.Replica),
            EpochAccepted accepted => (accepted.Epoch, accepted.Accepted, accepted.Accepted.Replica),
            EpochReject reject => (reject.Epoch, reject.Reject, reject.Reject.Replica),
            _ => (0, response, 0UL),
        };
        if (epoch != Epoch || !_voters.Contains(voter)) return null;
        var next = _proposer.Handle(vote);
        if (next is not RingAccept accept) return next;
        Accept = new EpochAccept(Epoch, accept);
        return Accept;
    }
}
