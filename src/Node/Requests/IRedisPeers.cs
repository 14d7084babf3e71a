using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The Redis servers of the other nodes.</summary>
internal interface IRedisPeers
{
    ReplicaId Self { get; }

    /// <summary>True if a peer has a Redis server and is reachable.</summary>
    bool IsServing(ReplicaId peer);

    /// <summary>The ranking of the first event loop, which forwards the commands.</summary>
    PeerRanking Ranking { get; }

    /// <summary>Completes on the calling event loop, with the response or a rejection.</summary>
    Task<ReplicaReply> ForwardAsync(ReplicaId peer, ForwardCommands request);
}
