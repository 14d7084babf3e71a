using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Chooses the node that coordinates a request.</summary>
internal static class Routing
{
    /// <summary>Returns the coordinator for a request, or null if no node is eligible.</summary>
    /// <remarks>
    /// <para>A strong key uses its first eligible owner from every data center, because competing proposers preempt each other. A write
    /// with a condition, without a context, or with that of a missing key, uses the first eligible owner in the local data center, so that
    /// one replica orders all such writes. Any other request uses this node if it is an owner.</para>
    /// <para>After that, the order is: owners in the local data center, owners elsewhere, fallback nodes.</para>
    /// </remarks>
    /// <param name="ring">The ring.</param>
    /// <param name="token">The key's token.</param>
    /// <param name="request">The request.</param>
    /// <param name="self">This node.</param>
    /// <param name="isEligible">Whether a replica is reachable and has not already rejected this request.</param>
    /// <param name="isBehind">Whether an owner is catching up. It is skipped while its data center has another eligible owner.</param>
    /// <param name="isOwnersOnly">True to exclude fallback nodes.</param>
    public static ReplicaId? SelectCoordinator(
        Ring ring,
        Token token,
        IProtocolMessage request,
        ReplicaId self,
        Func<ReplicaId, bool> isEligible,
        Func<ReplicaId, bool> isBehind,
        bool isOwnersOnly = false)
    {
        var partition = ring.PartitionOf(token);
        var owners = ring.OwnersOf(partition);
        var isStrong = request is ClientRequest client && ring.Conflicts.IsStrong(client.Key.Span);
        var isOrdered = isStrong || (request is WriteRequest write && IsOrdered(write));
        if (!isOrdered && ring.OwnerIdsOf(partition).Contains(self) && isEligible(self)) return self;
        var localDataCenter = ring.DataCenterOf(self);
        ReplicaId? behind = null, elsewhere = null;
        foreach (var owner in owners)
        {
            if (!isEligible(owner.ReplicaId)) continue;
            if (isStrong) return owner.ReplicaId;
            if (ring.DataCenterOf(owner) != localDataCenter) elsewhere ??= owner.ReplicaId;
            else if (isBehind(owner.ReplicaId)) behind ??= owner.ReplicaId;
            else return owner.ReplicaId;
        }

        if (behind is not null) return behind;
        if (elsewhere is not null || isOwnersOnly || request is Scan or WriteRequest { Condition.IsExact: true }) return elsewhere;
        foreach (var member in ring.FallbacksOf(partition, localDataCenter))
        {
            if (isEligible(member.ReplicaId)) return member.ReplicaId;
        }

        return null;
    }

    /// <summary>The node that coordinates a strong key while it is available.</summary>
    public static ReplicaId FirstOwnerOf(Ring ring, Token token) => ring.OwnerIdsOf(ring.PartitionOf(token))[0];

    /// <summary>
    /// The token that determines a request's owners; null for a scan with an invalid cursor. For an ordered listing and for
    /// several keys, it only selects the event loop.
    /// </summary>
    public static Token? TokenOf(IProtocolMessage request) => request switch
    {
        ClientRequest client => Token.Of(client.Key.Span),
        ListKeys list => Token.Of(list.Prefix.Span),
        QueryIndex query => Token.Of((query.EqualTo ?? query.From ?? query.Until)?.Term),
        ReadKeys keys => Token.Of(keys.Keys[0].Span),
        StepVector vector => Token.Of(vector.Steps[0].Key.Span),
        AgreedRead read => Token.Of(read.Key.Span),
        ListCandidates list => Token.Of(list.Prefix.Span),
        Scan scan => ScanOperation.TokenOf(scan.Cursor),
        _ => null,
    };

    private static bool IsOrdered(WriteRequest write) =>
        write.Condition.Kind != WriteConditionKind.None || ContextSeal.CoversNothing(write.Context);
}
