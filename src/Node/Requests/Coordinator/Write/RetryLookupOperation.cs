using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Checks whether a retried write already took effect while its key was strong, and starts a <see cref="WriteOperation"/> if it did not.
/// The lookup gets at most half of the remaining time, because an ordinary write must not depend on a majority.
/// </summary>
internal sealed class RetryLookupOperation(Coordinator coordinator, ulong ticket, Ring ring, long deadline, WriteRequest write)
    : Operation(coordinator, ticket, ring, deadline)
{
    /// <summary>The limit with several data centers. It allows for a round trip between continents, but not for a congested link.</summary>
    public const long RemoteLimitMilliseconds = 400;

    /// <summary>
    /// How long after this node has adopted a ring a write may still begin under an earlier one. It covers nodes that learn of the ring
    /// late, and the retries of a client whose clock is ahead.
    /// </summary>
    private static readonly long _marginMilliseconds = 2 * (long)RequestLimits.MaximumTimeout.TotalMilliseconds;

    private readonly Token _token = Token.Of(write.Key.Span);

    protected override TokenRange Tokens => new(_token, _token);

    /// <summary>
    /// True for a retry that may have begun under an earlier ring, in which its key may have been strong, unless the lookup cannot reach a
    /// majority. Every hedged write is a retry, and a majority may span data centers, so a needless lookup is expensive.
    /// </summary>
    public static bool IsNeeded(Coordinator coordinator, WriteRequest request, Ring current)
    {
        if (request.WriteId is not { IsRetry: true } id || !RegisterWriters.HasTimestamp(id)) return false;
        if (!current.Document.Features.Contains(NodeFeature.StrongKeys)) return false;

        var environment = coordinator.Environment;
        var age = Math.Max(0, environment.Clocks.PhysicalMilliseconds - new HybridTimestamp(id.Number).UnixMilliseconds);
        if (coordinator.Now - age > coordinator.RingAdoptedAt + _marginMilliseconds) return false;

        var majority = current.MajorityOf(current.PartitionOf(Token.Of(request.Key.Span)));
        return majority.Unreachable(environment.IsReachable) is null;
    }

    public override void Begin()
    {
        var limit = Math.Min((Deadline - Coordinator.Now) / 2, Ring.DataCenters.Length > 1 ? RemoteLimitMilliseconds : long.MaxValue);
        var call = new RegisterCall(write, RespondAndEnd, register => StrongOperation.ContextOf(Ring, _token, register))
        {
            Deadline = Coordinator.Now + limit,
        };
        Coordinator.Registers.FindDuplicate(call, otherwise: Write);
    }

    public override void OnResponse(ulong number, ReplicaId from, ReplicaReply reply)
    {
        // The owners respond to the register coordinator.
    }

    public override ClientReply TimedOut() => new RequestTimeout(0, 0);

    protected override void OnRingChanged()
    {
        // The register coordinator ends the lookup.
    }

    private void Write()
    {
        var current = Coordinator.Ring!;
        if (RingFence.ChangedIn(current, Tokens) > RingEpoch) RespondAndEnd(new StaleRing(current.Epoch));
        else Coordinator.Continue(this, Coordinator.Operations.Writes.Take().Reset(Ticket, current, Deadline, write));
    }
}
