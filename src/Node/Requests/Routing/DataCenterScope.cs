using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides whether a coordinator in another data center may serve a request, and marks its response if it does. Pure.</summary>
/// <remarks>
/// A coordinator counts its own data center as local, and that one can lack the writes that were acknowledged in the router's. Strict,
/// conditional and pinned requests, and scans, rely on those writes, so they fail instead. Strong keys and the levels that span data
/// centers mean the same at every coordinator.
/// </remarks>
internal static class DataCenterScope
{
    /// <summary>True if only a node in the router's data center may coordinate the request.</summary>
    public static bool StaysLocal(IProtocolMessage request, Ring ring, Token token, ReplicaId router)
    {
        if (ring.DataCenters.Length == 1) return false;
        var needsLocalWrites = request is Scan or Get { IsStrict: true } or ClientRequest { IsPinned: true }
            or WriteRequest { IsStrict: true } or WriteRequest { Condition.Kind: not WriteConditionKind.None };
        return needsLocalWrites && UsesLocalQuorum(request, ring) && HasLocalOwners(ring, token, router);
    }

    /// <summary>Marks a result that a quorum in another data center has produced in place of the router's.</summary>
    public static ClientReply Mark(
        ClientReply reply, IProtocolMessage request, Ring ring, Token token, ReplicaId router, ReplicaId coordinator)
    {
        if (ring.DataCenters.Length == 1 || ring.DataCenterOf(coordinator) == ring.DataCenterOf(router)) return reply;
        if (!UsesLocalQuorum(request, ring)) return reply;

        // A data center that has no replicas yet has acknowledged no writes that the result could lack.
        var mayBeStale = HasLocalOwners(ring, token, router);
        return reply switch
        {
            Found found => found with { IsRemote = true, IsSloppy = found.IsSloppy || mayBeStale },
            NotFound missing => missing with { IsRemote = true, IsSloppy = missing.IsSloppy || mayBeStale },
            WriteDone done => done with { IsRemote = true },
            _ => reply,
        };
    }

    private static bool UsesLocalQuorum(IProtocolMessage request, Ring ring) => request switch
    {
        ClientRequest client when ring.Conflicts.IsStrong(client.Key.Span) => false,
        Get get => !get.R.SpansDataCenters,

        // A condition is checked against a default read, whatever the write's level.
        WriteRequest write => !write.W.SpansDataCenters || write.Condition.Kind != WriteConditionKind.None,
        _ => request is Scan,
    };

    private static bool HasLocalOwners(Ring ring, Token token, ReplicaId router)
    {
        var dataCenter = ring.DataCenterOf(router);
        foreach (var owner in ring.OwnersOf(ring.PartitionOf(token)))
        {
            if (ring.DataCenterOf(owner) == dataCenter) return true;
        }

        return false;
    }
}
