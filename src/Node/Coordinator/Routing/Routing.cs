using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Chooses the node that coordinates a request.</summary>
internal static class Routing
{
    /// <summary>
    /// The coordinator of a request. For a strong key: its first reachable owner, the same from every data centre, because competing
    /// proposers preempt each other. For a write without a context: the first owner in this data centre's list that can be
    /// reached, so that one replica orders all such writes while nodes are healthy. For any other request: this node if it owns the key, else the first
    /// owner that can be reached. Then the owners of other data centres, and after them the first other node of the preference list.
    /// </summary>
    /// <param name="ring">The ring.</param>
    /// <param name="token">The key's token.</param>
    /// <param name="request">The request.</param>
    /// <param name="self">This node.</param>
    /// <param name="isAble">Whether a replica can be asked and has not refused this request already.</param>
    /// <param name="isBehind">
    /// Whether an owner lacks writes. It is passed over, so that it can catch up, while another owner of its data centre is able.
    /// </param>
    /// <param name="isOwnersOnly">True to choose only among owners.</param>
    /// <returns>Null if there is no such node.</returns>
    public static ReplicaId? CoordinatorOf(
        Ring ring,
        Token token,
        IProtocolMessage request,
        ReplicaId self,
        Func<ReplicaId, bool> isAble,
        Func<ReplicaId, bool> isBehind,
        bool isOwnersOnly = false)
    {
        var partition = ring.PartitionOf(token);
        var owners = ring.OwnersOf(partition);
        var isStrong = request is ClientRequest client && ring.Conflicts.IsStrong(client.Key.Span);
        var isOrdered = isStrong || request is WriteRequest { Context.IsEmpty: true };
        if (!isOrdered && ring.OwnerIdsOf(partition).Contains(self) && isAble(self)) return self;
        var near = ring.DataCenterOf(self);
        ReplicaId? behind = null, elsewhere = null;
        foreach (var owner in owners)
        {
            if (!isAble(owner.ReplicaId)) continue;
            if (isStrong) return owner.ReplicaId;
            if (ring.DataCenterOf(owner) != near) elsewhere ??= owner.ReplicaId;
            else if (isBehind(owner.ReplicaId)) behind ??= owner.ReplicaId;
            else return owner.ReplicaId;
        }

        if (behind is not null) return behind;
        if (elsewhere is not null || isOwnersOnly || request is Scan) return elsewhere;
        foreach (var member in ring.FallbacksOf(partition, near))
        {
            if (isAble(member.ReplicaId)) return member.ReplicaId;
        }

        return null;
    }

    /// <summary>The token that decides which nodes serve a request; null for a scan whose cursor is invalid.</summary>
    public static Token? TokenOf(IProtocolMessage request) => request switch
    {
        ClientRequest client => Token.Of(client.Key.Span),
        Scan scan => ScanOperation.TokenOf(scan.Cursor),
        _ => null,
    };
}
