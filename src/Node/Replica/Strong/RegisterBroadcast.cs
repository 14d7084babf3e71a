using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Receives the outcome of a <see cref="RegisterBroadcast"/>, exactly once. The tally is valid only during the call.</summary>
internal interface IBroadcastListener
{
    /// <summary>A majority has granted the request.</summary>
    void OnMajority(RegisterTally tally);

    /// <summary>A majority is no longer possible, or the deadline has passed.</summary>
    void OnFailure(RegisterTally tally);

    /// <summary>True if the responses so far make the remaining ones useless, so that the broadcast should fail now.</summary>
    bool ShouldAbort(RegisterTally tally) => false;

    /// <summary>True if the remaining responses are worth a short wait, although a majority has granted the request.</summary>
    bool ShouldWait(RegisterTally tally) => false;
}

/// <summary>An in-flight request to the replicas of a strong key. <see cref="RegisterBroadcaster"/> owns and reuses it.</summary>
internal sealed class RegisterBroadcast
{
    private ReplicaRequest? _request;
    private IBroadcastListener? _listener;

    public ReplicaRequest Request => _request!;

    public IBroadcastListener Listener => _listener!;

    /// <summary>The replicas that may be sent the request.</summary>
    public ImmutableArray<ReplicaId> Owners { get; private set; }

    public long RingEpoch { get; private set; }

    /// <summary>Monotonic milliseconds.</summary>
    public long Deadline { get; private set; }

    public RegisterTally Tally { get; } = new();

    /// <summary>All attempts, with their correlation IDs. A response to any of them counts.</summary>
    public List<(ulong Number, ReplicaId Owner)> Attempts { get; } = new(4);

    /// <summary>For a read that was first sent to a bare majority, the size of that majority; otherwise 0.</summary>
    public int FirstAttempts { get; set; }

    /// <summary>When a read of a bare majority is hedged regardless of <see cref="HedgePolicy"/>, in monotonic milliseconds.</summary>
    public long HedgeAt { get; set; }

    /// <summary>True while some replicas have not been sent the request.</summary>
    public bool CanHedge => Attempts.Count == FirstAttempts;

    /// <summary>The last replica that was asked for a record of which it had returned only the ballots; null for none.</summary>
    public ReplicaId? AskedForRecord { get; set; }

    /// <summary>How long to wait after the next send. Doubles with each send.</summary>
    public long IntervalMilliseconds { get; set; }

    /// <summary>When the current resend interval began, in monotonic milliseconds.</summary>
    public long SentAt { get; set; }

    /// <summary>The size of the record that the request carries, or else of one that a replica has returned; 0 if unknown.</summary>
    public int RecordBytes => Request is RegisterAccept accept ? accept.Record.Length : Tally.RecordBytes;

    /// <summary>When to hedge, resend or give up, in monotonic milliseconds.</summary>
    public long DueAt { get; set; }

    public void Begin(
        long ringEpoch, ImmutableArray<ReplicaId> owners, QuorumRequirement quorum, ReplicaRequest request, long deadline,
        IBroadcastListener listener)
    {
        (_request, _listener) = (request, listener);
        (Owners, RingEpoch, Deadline) = (owners, ringEpoch, deadline);
        Tally.Begin(quorum);
    }

    /// <summary>The request for the replicas that need not return a record above a size.</summary>
    public ReplicaRequest RequestWithLimit(int limitBytes) => Request switch
    {
        ReplicaRead read => read with { RegisterLimitBytes = limitBytes },
        RegisterRequest request and not RegisterAccept => request with { RegisterLimitBytes = limitBytes },
        var other => other,
    };

    public void Clear()
    {
        AskedForRecord = null;
        (_request, _listener, FirstAttempts) = (null, null, 0);
        Attempts.Clear();
        Tally.Clear();
    }
}
