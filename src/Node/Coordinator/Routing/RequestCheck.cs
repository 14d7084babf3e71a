using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Checks requests against limits, without asking any replica.</summary>
internal static class RequestCheck
{
    /// <summary>What to answer if the request breaks a limit, else null.</summary>
    public static RequestFailure? Validate(IProtocolMessage request, int valueBytesLimit) => request switch
    {
        ClientRequest { IsOfNode: false } client when ReservedKeys.Contains(client.Key.Span) =>
            new BadRequest("The key is reserved for the state of the cluster's own repair jobs; choose another."),
        Scan scan when ScanOperation.TokenOf(scan.Cursor) is null => new BadRequest("The cursor does not come from a scan."),
        _ => RequestLimits.Validate(request, valueBytesLimit),
    };

    /// <summary>What to answer if the request asks for more replicas than a key has in this data centre, else null.</summary>
    /// <param name="request">The request.</param>
    /// <param name="ring">The ring.</param>
    /// <param name="near">The data centre of the node that took the request.</param>
    public static RequestFailure? ValidateQuorum(IProtocolMessage request, Ring ring, string near) => request switch
    {
        WriteRequest write => ValidateQuorum("w", write.W, ring, near),
        Get get => ValidateQuorum("r", get.R, ring, near),
        _ => null,
    };

    /// <summary>
    /// What to answer if a client repeats a write of a strong key whose id is no stamp, else null. Another node gave the write its id, so this one
    /// cannot find out whether it took effect.
    /// </summary>
    public static RequestFailure? ValidateRetry(IProtocolMessage request, Ring ring)
    {
        if (request is not WriteRequest { WriteId.IsRetry: true } write || RegisterWriters.IsStamp(write.WriteId) || !ring.Conflicts.IsStrong(write.Key.Span)) return null;
        var majority = ring.MajorityOf(ring.PartitionOf(Token.Of(write.Key.Span)));
        return majority.TimedOut(majority.Weakest(_ => 0));
    }

    /// <summary>What to answer if the request needs a strong key, and its key is ordinary; else null.</summary>
    public static RequestFailure? ValidateRule(IProtocolMessage request, Ring ring)
    {
        if (request is not (Add or Acquire or Release) || request is not ClientRequest { Key: var key } || ring.Conflicts.IsStrong(key.Span)) return null;
        return ring.Conflicts.IsBecomingStrong(key.Span)
            ? new NotReady("the keys with this prefix are still becoming strong")
            : new BadRequest(
                $"{(request is Add ? "A counter" : "A lock")} needs a strong key, but this is an ordinary key. "
                + "Use a prefix that `akkakv cluster rules` lists as strong, or make one strong: "
                + "`akkakv cluster rule PREFIX strong`, then `akkakv cluster commit`.");
    }

    /// <summary>The response to a request that some member's release cannot coordinate; else null.</summary>
    public static RequestFailure? ValidateFeatures(IProtocolMessage request, Func<NodeFeature, bool> allNodesSupport) =>
        request is Add { TimeToLive: not null } && !allNodesSupport(NodeFeature.CounterExpiry)
            ? new BadRequest("Not every node is known to support a time to live on counters. Nothing was added. Upgrade all nodes first.")
            : null;

    private static BadRequest? ValidateQuorum(string name, Consistency level, Ring ring, string near)
    {
        if (!level.IsKnown) return new BadRequest($"{name} is {level}, which this release does not know. Use {Consistency.Choices}.");
        var replicas = ring.ReplicasIn(near);
        var where = near.Length == 0 ? "" : $" in data centre {near}";
        return level.Code > replicas ? new BadRequest($"{name} is {level}, and a key has {replicas} replicas{where}.") : null;
    }
}
