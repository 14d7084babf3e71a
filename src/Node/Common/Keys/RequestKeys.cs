using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A request that never leaves the node, and that diagnostics should still attribute to keys.</summary>
internal interface ILocalKeyRequest
{
    IEnumerable<ReadOnlyMemory<byte>> RequestKeys { get; }
}

/// <summary>Finds the keys of a client or replica request, for diagnostics.</summary>
internal static class RequestKeys
{
    /// <summary>Returns no key for a listing.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> Of(IProtocolMessage message) => message switch
    {
        ClientRequest request => [request.Key],
        ReplicaStore request => [request.Key],
        ReplicaRead request => [request.Key],
        RegisterRequest request => [request.Key],
        RegisterVectorQuery request => request.Keys,
        StepVector request => request.Steps.Select(step => step.Key),
        MultiRequest request => request.Requests.Select(entry => entry.Key),
        Transact request => request.Keys.Distinct(KeyComparer.Instance),
        ILocalKeyRequest request => request.RequestKeys,
        _ => [],
    };
}
