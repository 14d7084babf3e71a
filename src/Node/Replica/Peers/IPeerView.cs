using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>What a node knows about the replicas that it sends requests to. Thread-safe in production.</summary>
internal interface IPeerView
{
    ReplicaId Self { get; }

    /// <summary>The node's newest ring; null until the cluster has formed.</summary>
    Ring? Ring { get; }

    /// <summary>The members that the failure detector has declared down.</summary>
    DownMembers Down { get; }

    /// <summary>The members that are short of disk space.</summary>
    MemberSpace Space { get; }

    RestartedPeers Restarted { get; }

    /// <summary>True if writes can be sent to a replica.</summary>
    bool IsReachable(ReplicaId replica);

    /// <summary>True if reads can be sent to a replica. This includes a read-only local replica.</summary>
    bool IsReadable(ReplicaId replica);

    /// <summary>True if this node has writes that a replica has missed.</summary>
    bool HoldsHintsFor(ReplicaId replica);

    /// <summary>True if this node may lack writes to a token from the time when it was down.</summary>
    bool IsCatchingUp(Token token);

    /// <summary>True if a member's release is known to support a feature.</summary>
    bool Has(ReplicaId member, NodeFeature feature);
}
