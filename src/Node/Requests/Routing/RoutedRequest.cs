using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A request in flight at a <see cref="RequestRouter{TClient}"/>. Only the router modifies it.</summary>
internal sealed class RoutedRequest<TClient> : IHedgeableRequest<RoutedAttempt>
{
    /// <summary>When the first attempt that may have taken effect was sent. Valid while <see cref="IsUncertain"/>.</summary>
    private long _firstSentAt;

    /// <summary>The number of the latest attempt.</summary>
    public ulong Number { get; set; }

    /// <summary>The client's request. A write is marked as a retry once an unreachable owner may have applied it.</summary>
    public required IProtocolMessage Request { get; set; }

    public required TClient Client { get; init; }

    public AdmissionPermit Permit { get; init; }

    /// <summary>The key's hash, which determines its owners.</summary>
    public required Token Token { get; init; }

    /// <summary>Whether the write's ID was chosen for a strong key; null until an ID is chosen.</summary>
    public bool? IsForStrongKey { get; set; }

    /// <summary>True if the write's ID was borrowed from the router's <see cref="RegisterWriters"/> and must be returned.</summary>
    public bool HasPooledWriteId { get; set; }

    /// <summary>True if the write's ID was borrowed from the router's <see cref="WriterPool"/>, for an update of an ordinary key.</summary>
    public bool HasUpdateWriter { get; set; }

    /// <summary>Monotonic milliseconds.</summary>
    public required long ReceivedAt { get; init; }

    /// <summary>Monotonic milliseconds.</summary>
    public required long Deadline { get; init; }

    /// <summary>The <see cref="WriteRequest.AgeMilliseconds"/> of a write that arrived as a retry; otherwise 0.</summary>
    public int AgeWhenReceived { get; init; }

    /// <summary>The node of the latest attempt.</summary>
    public ReplicaId Target { get; set; }

    /// <summary>When the latest attempt began, in monotonic milliseconds.</summary>
    public long SentAt { get; set; }

    /// <summary>A stalled owner that the write's next attempt should avoid; usually null.</summary>
    public ReplicaId? Bypassed { get; set; }

    /// <summary>The ring epoch of the latest attempt.</summary>
    public long RingEpoch { get; set; }

    /// <summary>True while a response from <see cref="Target"/> is pending; false while the request waits for a ring or a probe.</summary>
    public bool IsPending { get; set; }

    /// <summary>When routing starts over for a request that waits for <see cref="StartingOwners"/>; usually null.</summary>
    public long? RestartAt { get; set; }

    /// <summary>True for a write that arrived as a retry, until the router has probed a coordinator for it.</summary>
    public bool NeedsProbe { get; set; }

    /// <summary>True while the request waits for <see cref="Target"/> to answer a probe.</summary>
    public bool IsAwaitingProbe { get; set; }

    public RoutedAttempt? Hedged { get; set; }

    /// <summary>How many attempts have been left running at slow or silent coordinators.</summary>
    public int HedgeCount { get; set; }

    /// <summary>True for a strong read after a <see cref="ContendedRead"/>.</summary>
    public bool IsContended { get; set; }

    /// <summary>True if an owner became unreachable or silent after it may have applied the write.</summary>
    public bool IsUncertain { get; set; }

    /// <summary>How often a coordinator has rejected the write as overdue.</summary>
    public int OverdueCount { get; set; }

    /// <summary>Nodes that have failed this request under the current ring; usually null.</summary>
    public List<ReplicaId>? Tried { get; set; }

    /// <summary>The latest failure from a node that certainly wrote nothing.</summary>
    public RequestFailure? Failure { get; set; }

    /// <summary>The first response to a read that had a sloppy quorum; usually null.</summary>
    public SloppyResponse? Sloppy { get; set; }

    public bool IsWrite => Request is WriteRequest;

    public bool IsFirstAttempt => Request is WriteRequest { WriteId.IsRetry: false };

    public bool IsDeduplicated => IsForStrongKey == true;

    /// <summary>True if a second coordinator is harmless. That of a strong key could start a competing Paxos round.</summary>
    public bool IsOrdinaryRead(Ring ring) => Request is Get get && !ring.Conflicts.IsStrong(get.Key.Span);

    public bool IsReadResult(IProtocolMessage response) =>
        Request is Get && response is ClientReply and not (RequestFailure or ContendedRead) && !SloppyReads.IsSloppy(response);

    public void MarkAsRetry()
    {
        if (!IsUncertain) _firstSentAt = SentAt;
        var write = (WriteRequest)Request;
        Request = write with { WriteId = write.WriteId!.Value.AsRetry() };
    }

    /// <summary>Gives the retry of an ordinary write the time since its first attempt.</summary>
    public void UpdateAge(long now)
    {
        if (!(IsUncertain || AgeWhenReceived > 0) || IsForStrongKey != false) return;
        var firstSentAt = AgeWhenReceived > 0 ? ReceivedAt - AgeWhenReceived : _firstSentAt;
        Request = (WriteRequest)Request with { AgeMilliseconds = WriteRetries.ToAge(now - firstSentAt), ReceivedAt = now };
    }

    public RoutedAttempt SaveAttempt() => new(Number, Request, Target, RingEpoch);

    public void Restore(RoutedAttempt attempt) => (Number, Request, Target, RingEpoch) = attempt;
}

/// <summary>The response that a client gets if no coordinator finds a quorum of owners by a time, in monotonic milliseconds.</summary>
internal sealed record SloppyResponse(ClientReply Reply, long DueAt);

/// <summary>A router's attempt, as it was sent to a coordinator.</summary>
internal sealed record RoutedAttempt(ulong Number, IProtocolMessage Request, ReplicaId Target, long RingEpoch) : HedgedAttempt(Number);
