using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The node and the event loop on which a <see cref="RequestPipeline"/> runs.</summary>
/// <remarks>No member has a default, so a node and the simulation must both say what they do. No member blocks or calls back.</remarks>
internal interface IRequestHost
{
    IPeerView Peers { get; }

    /// <summary>The loop's ranking, which is based on <see cref="Peers"/>.</summary>
    PeerRanking Ranking { get; }

    /// <summary>The clock for deadlines and expiration.</summary>
    TimeProvider Time { get; }

    /// <summary>Tracks whether this node's clock is accurate enough for timestamps and expiration.</summary>
    ClockMonitor Clocks { get; }

    NodeMeters Meters { get; }

    /// <summary>The node's requests in flight, which all loops share.</summary>
    Admission Admission { get; }

    /// <summary>The promises for new strong keys, which all loops share.</summary>
    PartitionPromises PartitionPromises { get; }

    /// <summary>The source of backoff jitter when coordinators compete for a strong key.</summary>
    Random Random { get; }

    /// <summary>The total time for which the loop has worked.</summary>
    TimeSpan BusyTime { get; }

    /// <summary>A sentence that says why a local store is read-only; null if none is.</summary>
    string? WhyReadOnly { get; }

    /// <summary>Why the node cannot serve requests with this ring; null if it can. A node without a ring is not ready.</summary>
    NotReady? WhyNotReady(Ring? ring);

    /// <summary>A random, nonzero ID that makes a new coordinator's Paxos ballots unique.</summary>
    ulong NewProposerId();

    /// <summary>A new writer, for writes that arrive without an ID.</summary>
    WriteIdSource NewWriteIds();

    /// <summary>True if this loop's coordinator is the one that receives the node's requests for a token.</summary>
    bool IsOnThisLoop(Token token);

    /// <summary>Estimates the size of a row in the local store; null if it is unknown.</summary>
    int? EstimateBytes(RowId row);

    /// <summary>The latest tombstone purge of a token's partition that this node knows of.</summary>
    PurgeState PurgeOf(Token token);

    /// <summary>
    /// Tries to adopt a newer purge number that a replica reported, without waiting for the disk. An operation that needs the number passes
    /// it in its <see cref="ReplicaRead"/>, which the replica serves once the number is durable.
    /// </summary>
    void AdoptPurge(Token token, ulong number);

    /// <summary>Calls <see cref="RequestRouter{TClient}.OnPeerQuiet"/> later.</summary>
    void ReportQuietPeer(ReplicaId peer);

    /// <summary>Called periodically with a key and the attempt whose intent blocks its requests.</summary>
    void RecoverIntent(ReadOnlyMemory<byte> key, AttemptId attempt);

    /// <summary>Sends a read to this node's router. The callback runs later, like any other event of the coordinator.</summary>
    void ReadThroughRouter(Get read, Action<ClientReply> then);

    /// <summary>Calls <see cref="CollectionAccess.PresentAsync"/> for a key and its head. The callback runs later, too.</summary>
    void PresentCollection(ScanRow head, TimeSpan timeout, Action<ClientReply> then);
}
