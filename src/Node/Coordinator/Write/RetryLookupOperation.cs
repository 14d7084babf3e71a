using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Precedes the <see cref="WriteOperation"/> of a retry whose first attempt may have run while the key was strong. The lookup gets at most
/// half of the time, because an ordinary write must not depend on a majority.
/// </summary>
internal sealed class RetryLookupOperation(Coordinator coordinator, ulong ticket, Ring ring, long deadline, WriteRequest write)
    : Operation(coordinator, ticket, ring, deadline)
{
    private readonly Token _token = Token.Of(write.Key.Span);

    /// <inheritdoc/>
    protected override TokenRange Tokens => new(_token, _token);

    /// <summary>True for a retry with a stamped id, in a cluster that has ever had a strong rule.</summary>
    public static bool IsNeeded(WriteRequest request, Ring current) =>
        request.WriteId is { IsRetry: true } id && RegisterWriters.IsStamp(id)
        && current.Document.Features.Contains(NodeFeature.StrongKeys);

    /// <inheritdoc/>
    public override void Begin()
    {
        var call = new RegisterCall(write, Finish, register => StrongOperation.ContextOf(Ring, _token, register))
        {
            Deadline = Coordinator.Now + ((Deadline - Coordinator.Now) / 2),
        };
        Coordinator.Registers.FindDuplicate(call, otherwise: Write);
    }

    /// <inheritdoc/>
    public override void Answer(ReplicaId from, ReplicaReply reply)
    {
        // The owners respond to the register coordinator.
    }

    /// <inheritdoc/>
    public override ClientReply TimedOut() => new RequestTimeout(0, 0);

    /// <inheritdoc/>
    protected override void OnRing()
    {
        // The register coordinator ends the lookup.
    }

    private void Write()
    {
        var current = Coordinator.Ring!;
        if (RingFence.ChangedIn(current, Tokens) > RingEpoch) Finish(new StaleRing(current.Epoch));
        else Coordinator.Continue(this, new WriteOperation(Coordinator, Ticket, current, Deadline, write));
    }
}
