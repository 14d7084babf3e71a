using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Validates requests without contacting a replica. Each method returns null, or the failure for the client.</summary>
internal static class RequestCheck
{
    public static RequestFailure? Validate(IProtocolMessage request, int valueBytesLimit) => request switch
    {
        ClientRequest { IsFromNode: false } client when IsReservedFor(client) =>
            new BadRequest("The key is reserved for the cluster's own state. Use another key."),
        // A decision lists its keys, which may exceed the limit on clients' values.
        Put { IsFromNode: true } put when TransactionKeys.Contains(put.Key.Span) => null,
        Put put when CollectionTypes.IsReserved(put.ContentType) => put.IsFromNode ? null : CollectionAccess.ReservedType,
        // A backup can hold a set or map that a merge has taken past the limit.
        Put { IsFromNode: true } put when MergeableTypes.Of(put.ContentType) is not null => RequestLimits.Validate(put, int.MaxValue),
        Scan scan when ScanOperation.TokenOf(scan.Cursor) is null => ListingCursor.Invalid,
        _ => RequestLimits.Validate(request, valueBytesLimit),
    };

    /// <summary>Rejects a request that needs more replicas than a key has in the local data center.</summary>
    public static RequestFailure? ValidateQuorum(IProtocolMessage request, Ring ring, string localDataCenter) =>
        RequestLimits.ValidateLevel(request, ring.ReplicasIn(localDataCenter), localDataCenter);

    /// <summary>
    /// Rejects the retry of a strong write whose ID has no timestamp. Another node replaced that ID on the first attempt, so this node
    /// cannot tell whether the write took effect.
    /// </summary>
    public static RequestFailure? ValidateRetry(IProtocolMessage request, Ring ring)
    {
        if (request is not WriteRequest { WriteId.IsRetry: true } write || RegisterWriters.HasTimestamp(write.WriteId)) return null;
        if (!ring.Conflicts.IsStrong(write.Key.Span)) return null;
        var majority = ring.MajorityOf(ring.PartitionOf(Token.Of(write.Key.Span)));
        return majority.TimedOut(majority.Weakest(_ => 0));
    }

    /// <summary>Rejects a counter, lock, collection, reservation or transaction request for an ordinary key.</summary>
    public static RequestFailure? ValidateRule(IProtocolMessage request, Ring ring)
    {
        // While keys are becoming ordinary, a new collection could escape the search for collections.
        if (request is Put put && CollectionTypes.IsReserved(put.ContentType) && !ring.Conflicts.AllowsTransactions(put.Key.Span))
            return new NotReady("the consistency of the keys with this prefix is changing");
        if (request is not (ClientRequest { Key: var key } and (Add or Acquire or Release or Reserve or ITransactionStep))) return null;
        if (request is StageIntent ? ring.Conflicts.AllowsTransactions(key.Span) : ring.Conflicts.IsStrong(key.Span)) return null;
        if (request is Reserve or ITransactionStep) return new NotReady("the consistency of the keys with this prefix is changing");
        return ring.Conflicts.IsBecomingStrong(key.Span)
            ? new NotReady("the keys with this prefix are still becoming strong")
            : new BadRequest(
                $"{(request is Add ? "A counter" : "A lock")} needs a strong key, but this is an ordinary key. "
                + "Use a prefix that `akkakv cluster rules` lists as strong, or make one strong: "
                + "`akkakv cluster rule PREFIX strong`, then `akkakv cluster commit`."
                + (request is Add ? " For a counter that works on any key, use `akkakv update KEY --add N`." : ""));
    }

    private static bool IsReservedFor(ClientRequest request) => request switch
    {
        Get => ReservedKeys.IsInternal(request.Key.Span) && !request.Key.Span.SequenceEqual(RunningBackups.Key),
        Delete => ReservedKeys.IsInternal(request.Key.Span),
        _ => ReservedKeys.Contains(request.Key.Span),
    };
}
