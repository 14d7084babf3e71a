using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The proposer of single-decree Paxos, for one attempt to decide a ring. Pure: it consumes the voters' responses and returns the messages
/// to broadcast.
/// </summary>
/// <remarks>
/// If a voter has already accepted a ring, the proposer adopts that ring instead of its own, because it may have been decided. The first
/// ring needs every voter, because there is no agreed set of voters yet. Later rings need a majority of the previous ring's members.
/// </remarks>
internal sealed class RingProposer
{
    private readonly int _required;
    private readonly HashSet<ulong> _promises = [];
    private readonly HashSet<ulong> _accepts = [];
    private Ballot _highestAccepted;
    private byte[]? _found;
    private byte[]? _proposal;

    /// <summary>
    /// Creates an attempt. The caller must never reuse a ballot, even after a restart; only its durable state can ensure that.
    /// </summary>
    public RingProposer(Ballot ballot, byte[] desired, int required)
    {
        Invariant.Assert(ballot.Round > 0);
        Ballot = ballot;
        Desired = desired;
        _required = required;
    }

    /// <summary>The ballot of this attempt.</summary>
    public Ballot Ballot { get; }

    /// <summary>The ring to propose unless a voter has accepted another one.</summary>
    public byte[] Desired { get; }

    /// <summary>The decided ring; null until then.</summary>
    public byte[]? Decided { get; private set; }

    /// <summary>The higher ballot that a voter has promised; null if there is none. It ends this attempt.</summary>
    public Ballot? Beaten { get; private set; }

    /// <summary>Returns the first message for all voters.</summary>
    public RingPrepare Begin() => new(Ballot);

    /// <summary>Handles a voter's response.</summary>
    /// <returns>The next message for all voters; null if there is none yet.</returns>
    public IControlMessage? Handle(IControlMessage response)
    {
        switch (response)
        {
            case RingPromise promise when promise.Ballot == Ballot && _proposal is null:
                if (promise.Accepted > _highestAccepted)
                {
                    _highestAccepted = promise.Accepted;
                    _found = promise.AcceptedRing;
                }

                if (!_promises.Add(promise.Replica) || _promises.Count < _required) return null;
                _proposal = _found ?? Desired;
                return new RingAccept(Ballot, _proposal);

            case RingAccepted accepted when accepted.Ballot == Ballot && _proposal is not null && Decided is null:
                if (!_accepts.Add(accepted.Replica) || _accepts.Count < _required) return null;
                Decided = _proposal;
                return new RingDecided(_proposal!);

            case RingReject reject when reject.Ballot == Ballot:
                Beaten = reject.Promised;
                return null;

            default:
                return null;
        }
    }
}
