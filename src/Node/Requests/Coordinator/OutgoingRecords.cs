using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Decides whether a coordinator may send a record to another member at once.</summary>
/// <remarks>
/// A purge raises the number only on the owners and the marked members. A fallback node must therefore be marked before it gets a record.
/// It may also have missed purges, as may an owner that has just arrived, so the sender must reject its own stale records.
/// </remarks>
internal static class OutgoingRecords
{
    /// <summary>The request that the local replica must grant first; null if there is none.</summary>
    public static MarkHolderRequest? PrerequisiteOf(CoordinatorEnvironment environment, ReplicaId to, ReplicaRequest request)
    {
        if (request is not ReplicaStore store || to == environment.Self) return null;
        var token = Token.Of(store.Key.Span);
        var purge = environment.PurgeOf(token);
        var isKnownHolder = store.HintFor == default || purge.Marks.Covers(to, store.PurgeNumber);
        return isKnownHolder && store.PurgeNumber >= purge.Number ? null : new MarkHolderRequest(token, new(to, store.PurgeNumber));
    }
}
