using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A request for one key that never leaves the node.</summary>
internal interface ILocalKeyRequest
{
    ReadOnlyMemory<byte> Key { get; }
}

/// <summary>A request for several keys that never leaves the node.</summary>
internal interface ILocalVectorRequest
{
    IReadOnlyList<ReadOnlyMemory<byte>> Keys { get; }
}

/// <summary>Finds the keys of a client or replica request, for diagnostics.</summary>
internal static class RequestKeys
{
    /// <summary>The key of a single-key request; empty for any other. Does not allocate.</summary>
    public static ReadOnlyMemory<byte> OnlyKeyOf(IProtocolMessage message) => message switch
    {
        ClientRequest request => request.Key,
        ReplicaStore request => request.Key,
        ReplicaRead request => request.Key,
        RegisterRequest request => request.Key,
        ILocalKeyRequest request => request.Key,
        _ => default,
    };

    /// <summary>Returns no key for a listing.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> Of(IProtocolMessage message) => message switch
    {
        _ when OnlyKeyOf(message) is { IsEmpty: false } key => [key],
        RegisterVectorQuery request => request.Keys,
        StepVector request => request.Steps.Select(step => step.Key),
        MultiRequest request => request.Requests.Select(entry => entry.Key),
        Transact request => request.Keys.Distinct(KeyComparer.Instance),
        ILocalVectorRequest request => request.Keys,
        _ => [],
    };
}
