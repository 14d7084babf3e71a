using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A request under way at a <see cref="RequestRouter{TClient}"/>. Only the router changes it.</summary>
/// <typeparam name="TClient">Identifies the client to answer.</typeparam>
internal sealed class RoutedRequest<TClient>
{
    /// <summary>The number under which the request was sent last.</summary>
    public ulong Number { get; set; }

    /// <summary>The client's request. A write is marked as a retry after an owner was lost that may have written it.</summary>
    public required IProtocolMessage Request { get; set; }

    /// <summary>Identifies the client to answer.</summary>
    public required TClient Client { get; init; }

    /// <summary>The key's token, which decides on its owners.</summary>
    public required Token Token { get; init; }

    /// <summary>Whether the write has an id as strong keys need it; null before it has an id for sure.</summary>
    public bool? IsForStrongKey { get; set; }

    /// <summary>True for a write whose id is of the router's <see cref="RegisterWriters"/>, and goes back to them.</summary>
    public bool HasWriter { get; set; }

    /// <summary>Monotonic milliseconds.</summary>
    public required long TakenAt { get; init; }

    /// <summary>Monotonic milliseconds.</summary>
    public required long Deadline { get; init; }

    /// <summary>The node to which the request was sent last.</summary>
    public ReplicaId Target { get; set; }

    /// <summary>The epoch of the ring under which the request was sent last.</summary>
    public long RingEpoch { get; set; }

    /// <summary>True while <see cref="Target"/> is expected to answer; false while the request waits for a newer ring.</summary>
    public bool IsAsked { get; set; }

    /// <summary>True for a strong read after a <see cref="ContendedRead"/>.</summary>
    public bool IsContended { get; set; }

    /// <summary>True if an owner was lost that may have written the request.</summary>
    public bool IsUncertain { get; set; }

    /// <summary>Nodes that were lost or could not serve the request, under the present ring; null for most requests.</summary>
    public List<ReplicaId>? Tried { get; set; }

    /// <summary>The last failure from a node that could not serve the request and has written nothing.</summary>
    public RequestFailure? Failure { get; set; }
}
