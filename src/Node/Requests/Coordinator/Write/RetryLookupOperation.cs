using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Checks whether a retried write already took effect while its key was strong, and starts a <see cref="WriteOperation"/> if it did not.
/// The lookup gets at most half of the remaining time, because an ordinary write must not depend on a majority.
/// </summary>
internal sealed class RetryLookupOperation(Coordinator coordinator, ulong ticket, Ring ring, long deadline, WriteRequest write)
    : Operation(coordinator, ticket, ring, deadline)
{
    private readonly Token _token = Token.Of(write.Key.Span);

    protected override TokenRange Tokens => new(_token, _token);

    /// <summary>True for a retry whose write ID has a timestamp, in a cluster that has ever had strong keys.</summary>
    public static bool IsNeeded(WriteRequest request, Ring current) =>
        request.WriteId is { IsRetry: true } id && RegisterWriters.HasTimestamp(id)
        && current.Document.Features.Contains(NodeFeature.StrongKeys);

    public override void Begin()
    {
        var call = new RegisterCall(write, RespondAndEnd, register => StrongOperation.ContextOf(Ring, _token, register))
        {
            Deadline = Coordinator.Now + ((Deadline - Coordinator.Now) / 2),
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
