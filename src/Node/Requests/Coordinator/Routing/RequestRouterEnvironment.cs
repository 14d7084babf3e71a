using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The settings and node state that a router and a <see cref="RequestEntry"/> depend on.</summary>
/// <param name="Self">The local replica.</param>
/// <param name="IsReachable">Whether writes can currently be sent to a replica.</param>
/// <param name="IsReadable">Whether reads can currently be sent to a replica.</param>
/// <param name="IsBehind">Whether this node still holds hints for a replica.</param>
/// <param name="CheckReadiness">Why the node cannot serve requests; null if it can. A node without a ring is not ready.</param>
/// <param name="Time">The clock for deadlines.</param>
/// <param name="ValueBytesLimit">The maximum size of a value.</param>
/// <param name="Timeout">The default request timeout.</param>
/// <param name="Admission">Limits the requests in flight.</param>
internal sealed record RequestRouterEnvironment(
    ReplicaId Self,
    Func<ReplicaId, bool> IsReachable,
    Func<ReplicaId, bool> IsReadable,
    Func<ReplicaId, bool> IsBehind,
    Func<NotReady?> CheckReadiness,
    TimeProvider Time,
    int ValueBytesLimit,
    TimeSpan Timeout,
    Admission Admission)
{
    /// <summary>Assigns IDs to writes that arrive without one.</summary>
    public WriteIdSource WriteIds { get; init; } = new();

    /// <summary>Whether every member of the ring supports a feature.</summary>
    public Func<NodeFeature, bool> AllNodesSupport { get; init; } = _ => true;

    /// <summary>Whether default reads may be degraded (<see cref="SloppyReads"/>).</summary>
    public bool HasSloppyReads { get; init; } = true;

    public Func<DownMembers> Down { get; init; } = () => DownMembers.None;

    /// <summary>A sentence that says why a local store is read-only; null if none is.</summary>
    public Func<string?> WhyReadOnly { get; init; } = () => null;

    /// <summary>The limits for writes from clients that resend them.</summary>
    public OverdueWrites Overdue { get; init; } = OverdueWrites.Default;

    /// <summary>How long a coordinator may be silent, while other nodes respond, before its requests are hedged.</summary>
    public long FailoverAfterMilliseconds { get; init; } = 200;

    /// <summary>The floor of <see cref="HedgePolicy"/>.</summary>
    public long HedgeFloorMilliseconds { get; init; } = 5;

    /// <summary>Whether the node has served <see cref="SilenceDetector{TNode}.WarmUpRequests"/>.</summary>
    public Func<bool> IsWarm { get; init; } = () => true;

    /// <inheritdoc cref="RestartedPeers.Avoids"/>
    public Func<ReplicaId, Token, bool, bool> IsStarting { get; init; } = (_, _, _) => false;

    /// <summary>Called with true when a peer becomes silent, and with false when it no longer is.</summary>
    public Action<ReplicaId, bool> SilenceChanged { get; init; } = (_, _) => { };

    public NodeMeters Meters { get; init; } = NodeMeters.Unobserved;
}
