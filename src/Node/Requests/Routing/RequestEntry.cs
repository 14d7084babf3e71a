using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Validates the requests of all interfaces, decides if they need a router, and completes the responses.</summary>
/// <remarks>
/// <code>
/// HTTP, actors, Redis   ->  RequestRouter: Validate  ->  a coordinator on any node  ->  Complete
/// a client's lane       ->  DirectTokenOf            ->  the local coordinator      ->  Complete
///                           otherwise PrepareForRouter, and as above
/// </code>
/// <para>A router's job is to retry at another owner, which a client with lanes does itself. Pure, and without state of its own.</para>
/// </remarks>
internal sealed class RequestEntry(RequestRouterEnvironment environment)
{
    /// <param name="request">The request.</param>
    /// <param name="ring">Null only while the node is not ready.</param>
    public RequestFailure? Validate(IProtocolMessage request, Ring? ring) =>
        RequestCheck.Validate(request, environment.ValueBytesLimit)
        ?? environment.WhyNotReady(ring)
        ?? RequestCheck.ValidateQuorum(request, ring!, ring!.DataCenterOf(environment.Self))
        ?? RequestCheck.ValidateRule(request, ring)
        ?? RequestCheck.ValidateRetry(request, ring);

    /// <summary>Adds a valid request that has no ticket to a permit, or returns its rejection.</summary>
    public Overloaded? Admit(IProtocolMessage request, ref AdmissionPermit permit) =>
        environment.Admission.Enter(request, ref permit) is { } full ? environment.Meters.Refuse(full) : null;

    /// <summary>The token of a valid request that this node coordinates. Null for any other request, which a router must handle.</summary>
    public Token? DirectTokenOf(IProtocolMessage request, Ring ring)
    {
        // The router assigns the missing write IDs, and those of strong keys.
        var isComplete = request is Get
            || (request is WriteRequest { WriteId: not null } and (Put or Delete or MergeableUpdate) && IsOrdinaryWrite(request, ring));
        if (!isComplete || Validate(request, ring) is not null) return null;

        // The router looks for a coordinator that reaches more owners.
        var (token, self) = (Routing.TokenOf(request)!.Value, environment.Self);
        if (request is Get && !SloppyReads.HasOwnerQuorum(ring, token, self, environment.IsReachable)) return null;
        return Routing.SelectCoordinator(ring, token, request, self, environment.IsReachable, environment.LacksWrites) == self
            ? token
            : null;
    }

    /// <summary>False for an ordinary write that must be forwarded. After a wait it would be overdue, and so would each retry.</summary>
    public bool CanWait(IProtocolMessage request, Ring ring) => !IsOrdinaryWrite(request, ring) || DirectTokenOf(request, ring) is not null;

    /// <summary>Rejects an overdue write, which a router would forward as if it were new.</summary>
    public RequestFailure? PrepareForRouter(IProtocolMessage request, Ring ring)
    {
        if (request is not WriteRequest { ReceivedAt: < long.MaxValue } write) return null;
        var age = Monotonic.Milliseconds(environment.Time) - write.ReceivedAt + write.DelayMilliseconds;
        if (age >= environment.Overdue.FirstAttemptMilliseconds && IsOrdinaryWrite(write, ring))
        {
            environment.Meters.WritesOverdue.Add(1);
            return OverdueWrites.Rejection;
        }

        // The router resends an overdue write itself, and its copy must not keep this age.
        (write.ReceivedAt, write.DelayMilliseconds) = (long.MaxValue, 0);
        if (write.AgeMilliseconds <= 0) return null;
        write.AgeMilliseconds = WriteRetries.ToAge(write.AgeMilliseconds + age);
        write.IsAgeMeasured = true;
        return null;
    }

    /// <summary>Counts the outcome of an admitted request, and returns the response for its client.</summary>
    /// <param name="request">Null if it is no longer known.</param>
    /// <param name="reply">The coordinator's or the router's response.</param>
    /// <param name="ring">The current ring.</param>
    public ClientReply Complete(IProtocolMessage? request, ClientReply reply, Ring ring)
    {
        if (SloppyReads.IsSloppy(reply)) environment.Meters.SloppyReads.Add(1);
        if (reply.IsRemote) environment.Meters.RemoteRequests.Add(1);
        if (PacedKeys.IsEvidence(reply) && request is ClientRequest single)
            environment.Admission.Paced.Observe(Token.Of(single.Key.Span), reply);
        return reply switch
        {
            Overloaded overloaded => environment.Meters.Refuse(overloaded),
            NotEnoughReplicas tooFew when request is not null => Explain(tooFew, request, ring),
            _ when request is IListing listing => ClientCursors.Seal(listing, reply, ring),
            _ => reply,
        };
    }

    private static bool IsOrdinaryWrite(IProtocolMessage request, Ring ring) =>
        request is WriteRequest write && !ring.Conflicts.IsStrong(write.Key.Span);

    private NotEnoughReplicas Explain(NotEnoughReplicas failure, IProtocolMessage request, Ring ring)
    {
        if (request is WriteRequest { Condition.IsExact: true } write && IsOrdinaryWrite(write, ring))
            return ConditionQuorums.Explain(failure, ring, write.W);
        var explained = environment.Down().Explain(failure, ring, request);
        return explained.Cause.Length == 0 && environment.WhyReadOnly() is { } outage ? explained with { Cause = outage } : explained;
    }
}
