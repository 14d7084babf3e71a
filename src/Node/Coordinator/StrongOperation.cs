using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// One request for a strong key, between its client and the <see cref="RegisterCoordinator"/>, which has a majority of the owners agree on it. W and
/// R mean nothing here.
/// </summary>
/// <remarks>
/// The context of a strong key is its revision, in the place of the purge number, and no vector; until the key's first write as a strong one it is the
/// vector from before. A write with a context takes effect only if nobody has written since. Otherwise the client is told so, because a strong key has
/// no siblings to merge.
/// </remarks>
internal sealed class StrongOperation : Operation
{
    private readonly ClientRequest _request;
    private readonly Token _token;
    private RegisterCall? _call;

    public StrongOperation(Coordinator coordinator, ulong ticket, Ring ring, long deadline, ClientRequest request)
        : base(coordinator, ticket, ring, deadline)
    {
        _request = request;
        _token = Token.Of(request.Key.Span);
    }

    /// <summary>The context that a client gets with a register.</summary>
    public static ReadOnlyMemory<byte> ContextOf(Ring ring, Token token, Register register) => ring.Seal.Seal(register switch
    {
        { IsDeleted: true } => new CausalContext(VersionVector.Empty, token, 0),
        { Before: { } before } => new CausalContext(before.Vector, token, 0),
        _ => new CausalContext(VersionVector.Empty, token, register.Revision),
    });

    /// <inheritdoc/>
    protected override TokenRange Tokens => new(_token, _token);

    /// <inheritdoc/>
    public override void Begin()
    {
        var (request, seen) = (_request, default(VersionVector));
        if (request is WriteRequest write && !write.Context.IsEmpty)
        {
            if (Contexts.Open(Ring, _token, write.Context, out var context) is { } fault)
            {
                Finish(fault);
                return;
            }

            if (context.Vector.IsEmpty) request = write with { Condition = With(write.Condition, context.PurgeNumber) };
            else seen = context.Vector;
        }

        _call = new RegisterCall(request, reply => Finish(Explained(reply)), register => ContextOf(Ring, _token, register))
        {
            Seen = seen,
            Deadline = Deadline,
        };
        Coordinator.Registers.Start(_call);
    }

    /// <inheritdoc/>
    public override void Answer(ReplicaId from, ReplicaReply reply)
    {
        // The owners answer the register's coordinator.
    }

    /// <inheritdoc/>
    public override ClientReply TimedOut()
    {
        var requirement = Ring.MajorityOf(Ring.PartitionOf(_token));
        return requirement.TimedOut(requirement.Weakest(_ => 0));
    }

    /// <inheritdoc/>
    public override void Expire()
    {
        _call!.IsOver = true;
        base.Expire();
    }

    /// <inheritdoc/>
    protected override void OnRing()
    {
        // The register's coordinator asks the new owners.
    }

    /// <summary>The stricter one of a write's own condition and that of its context.</summary>
    private static WriteCondition With(WriteCondition condition, ulong seen) => condition.Kind switch
    {
        WriteConditionKind.None when seen == 0 => new WriteCondition(WriteConditionKind.DoesNotExist),
        WriteConditionKind.None or WriteConditionKind.Exists => new WriteCondition(WriteConditionKind.ETagIs, Register.ETagOf(seen)),
        _ => condition,
    };

    private ClientReply Explained(ClientReply reply) => reply switch
    {
        Found found when _request is Get { IsStrict: true } => found with { IsAgreed = true },
        NotEnoughReplicas few => few with { Cause = "The key is strong: a majority of its owners decides, whatever w and r are." },
        _ => reply,
    };
}
