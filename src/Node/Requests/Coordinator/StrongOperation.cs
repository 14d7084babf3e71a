using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Passes one request for a strong (linearizable) key to the <see cref="RegisterCoordinator"/>, which runs CASPaxos among the key's owners.
/// W and R do not apply.
/// </summary>
/// <remarks>
/// The context of a strong key has an empty vector and carries the revision in its purge number field. Until the key's first strong write,
/// it is the vector that the key had as an ordinary key. A strong key has no siblings, so a write with an outdated context fails.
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

    public static ReadOnlyMemory<byte> ContextOf(Ring ring, Token token, Register register) => ring.ContextCodec.Seal(register switch
    {
        { IsDeleted: true } => CausalContext.OfMissingKey(token),
        { Before: { } before } => new CausalContext(before.Vector, token, 0),
        _ => new CausalContext(VersionVector.Empty, token, register.Revision),
    });

    protected override TokenRange Tokens => new(_token, _token);

    public override void Begin()
    {
        var (request, seen) = (_request, default(VersionVector));

        // Additions do not depend on what their writer has seen.
        if (request is WriteRequest { Context.IsEmpty: false } write and not MergeableUpdate { Removals.IsEmpty: true })
        {
            if (Contexts.Decode(Ring, _token, write.Context, out var context) is { } failure)
            {
                RespondAndEnd(failure);
                return;
            }

            if (!context.Vector.IsEmpty || context.OwnDot != default) seen = context.Vector;
            else request = write with { Condition = With(write.Condition, context.PurgeNumber) };
        }

        _call = new RegisterCall(request, Respond, register => ContextOf(Ring, _token, register))
        {
            Seen = seen,
            Deadline = Deadline,
            ValueBytesLimit = Coordinator.Environment.ValueBytesLimit,
        };
        Coordinator.Registers.Start(_call);
    }

    public override void OnResponse(ulong number, ReplicaId from, ReplicaReply reply)
    {
        // The owners respond to the register coordinator.
    }

    public override ClientReply TimedOut()
    {
        var requirement = Ring.MajorityOf(Ring.PartitionOf(_token));
        return Explained(requirement.TimedOut(requirement.Weakest(_ => 0)));
    }

    public override void OnDeadline()
    {
        _call!.IsOver = true;
        base.OnDeadline();
    }

    protected override void OnRingChanged()
    {
        // The register coordinator switches to the new owners.
    }

    /// <summary>Combines a write's explicit condition with the one that its context implies.</summary>
    private static WriteCondition With(WriteCondition condition, ulong seen) => condition.Kind switch
    {
        WriteConditionKind.None when seen == 0 => new WriteCondition(WriteConditionKind.DoesNotExist),
        WriteConditionKind.None or WriteConditionKind.Exists => new WriteCondition(WriteConditionKind.ETagIs, Register.ETagOf(seen)),
        _ => condition,
    };

    private void Respond(ClientReply reply)
    {
        reply = Explained(reply);
        if (_request is not Get { ReturnsHead: false } || !CollectionAccess.IsHead(reply as Found)) RespondAndEnd(reply);
        else Present(_request.Key, (Found)reply, RespondAndEnd);
    }

    private ClientReply Explained(ClientReply reply) => reply switch
    {
        Found found when _request is Get { IsStrict: true } => found with { IsAgreed = true },
        NotEnoughReplicas { CauseCode: not CauseCode.ReadOnlyReplica } few =>
            few with { Cause = "The key is strong, so it always needs a majority of its owners." },
        RequestTimeout timeout when _call?.Blocker is { } attempt => timeout with { Cause = DescribeLock(attempt) },
        _ => reply,
    };

    private string DescribeLock(AttemptId attempt)
    {
        var partition = Ring.PartitionOf(Token.Of(TransactionKeys.Decision(attempt.Decision)));
        var isReachable = Coordinator.Environment.IsReachable;
        var locked = $"The key is locked by the transaction {attempt.Decision:N}/{attempt.Number}";
        if (Ring.MajorityOf(partition).Unreachable(isReachable) is null) return $"{locked}.";
        var missing = Ring.WriteOwnerIdsOf(partition).Where(owner => !isReachable(owner)).Select(Ring.NameOf);
        return $"{locked}, whose outcome is stored on unreachable nodes: {string.Join(", ", missing.Order(StringComparer.Ordinal))}.";
    }
}
