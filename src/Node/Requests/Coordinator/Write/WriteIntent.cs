using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A put, delete or update, and what it means under the key's conflict policy. Computed once per request.</summary>
internal readonly struct WriteIntent
{
    public WriteIntent(WriteRequest request, Ring ring)
    {
        Invariant.Assert(request is Put or Delete or MergeableUpdate);
        Invariant.Assert(request.WriteId is not null);
        Request = request;
        Token = Token.Of(request.Key.Span);

        // Under any policy, an update keeps the concurrent versions, because readers merge them.
        Policy = request is MergeableUpdate ? ConflictPolicy.KeepConcurrent : ring.Conflicts.Of(request.Key.Span);
    }

    public WriteRequest Request { get; }

    public Token Token { get; }

    public ConflictPolicy Policy { get; }

    public ReadOnlyMemory<byte> Key => Request.Key;

    /// <summary>The ID that makes retries idempotent. The router assigns one if the client did not.</summary>
    public WriteId Id => Request.WriteId!.Value;

    /// <summary>True if the client sent the version vector of an earlier read. The write supersedes those versions.</summary>
    public bool HasContext => !Request.Context.IsEmpty;

    public bool IsConditional => Request.Condition.Kind != WriteConditionKind.None;

    /// <inheritdoc cref="WriteCondition.IsExact"/>
    public bool HasExactCondition => Request.Condition.IsExact;

    /// <summary>True if the write becomes a sibling of the existing versions, unless all of them are deleted or expired.</summary>
    public bool KeepsSiblings => Policy == ConflictPolicy.KeepConcurrent && Request is Put && !HasContext && !IsConditional;

    /// <summary>
    /// True if the write must supersede every write acknowledged before it began, even those that its client has not read.
    /// </summary>
    public bool SupersedesAcknowledgedWrites => !IsConditional && Policy switch
    {
        ConflictPolicy.LastWriteWins => true,
        ConflictPolicy.KeepConcurrent => false,
        _ => !HasContext,
    };

    /// <summary>True for a delete that must also remove the versions that its client has not read.</summary>
    public bool IsBlindDelete => Request is Delete && !HasContext && !IsConditional;

    /// <summary>True for an update that must also remove the additions that its client has not read.</summary>
    public bool IsBlindRemoval => Request is MergeableUpdate { Removals.IsEmpty: false } && !HasContext;

    /// <summary>True if a late attempt could replace a later write. The additions of an update's retry replace only older ones.</summary>
    public bool ReplacesUnreadVersions(bool hasContext) => Request switch
    {
        UpdateCounter => false,
        MergeableUpdate => IsBlindRemoval || !Id.IsRetry,
        _ => !hasContext || Policy == ConflictPolicy.LastWriteWins,
    };

    /// <summary>Creates the request that asks the local replica to assign a dot and store the write.</summary>
    /// <param name="supersedes">The versions that the write supersedes.</param>
    /// <param name="context">The client's context, if any.</param>
    /// <param name="observed">What the coordinator has read from other replicas.</param>
    /// <param name="unseen">What the replicas have reported, if anything.</param>
    /// <param name="clocks">The clock for expiration times.</param>
    public AssignDotRequest CreateDotRequest(
        VersionVector supersedes, CausalContext? context, ObservedRecord observed, UnseenVersions? unseen, ClockMonitor clocks) => new()
        {
            Write = Request,
            Supersedes = supersedes,
            Context = context,
            Observed = observed.Record is null && unseen is null
                ? Observations.None
                : new Observations(observed.Record, observed.PurgeNumber, unseen?.PreviousDot ?? default, unseen?.MissedMarks ?? false),

            // Under last-write-wins the new timestamp exceeds all local ones, so even a conditional write supersedes them.
            SupersedesLocalVersions = SupersedesAcknowledgedWrites || Policy == ConflictPolicy.LastWriteWins,
            KeepsSiblings = KeepsSiblings,
            Policy = Policy,
            Now = clocks.PhysicalMilliseconds,
            CanCheckExpiry = clocks.CanCheckExpiry,
            IsConditional = IsConditional,
            SupersedesAcknowledgedWrites = SupersedesAcknowledgedWrites,
        };

    public UpdateTerms CreateUpdateTerms(CoordinatorEnvironment environment, Ring ring) =>
        new(ring.Conflicts.Of(Key.Span), environment.ValueBytesLimit, AreMembersInContact(environment, ring));

    /// <summary>Any unreachable member may hold an attempt, because it may have coordinated one as a fallback node.</summary>
    private bool AreMembersInContact(CoordinatorEnvironment environment, Ring ring)
    {
        foreach (var member in ring.Members)
        {
            if (member.ReplicaId != environment.Self && !environment.IsReachable(member.ReplicaId)) return false;
        }

        return ring.WriteOwnerIdsOf(ring.PartitionOf(Token)).Contains(environment.Self) && !environment.IsCatchingUp(Token);
    }
}
