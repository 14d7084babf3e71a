using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The settings and node state that a router and a <see cref="RequestEntry"/> depend on.</summary>
/// <remarks><see cref="RequestSettings"/>, <see cref="IRequestHost"/> and <see cref="IPeerView"/> describe the members.</remarks>
internal sealed class RequestRouterEnvironment(RequestSettings settings, IRequestHost host, Func<bool> isWarm)
{
    public ReplicaId Self { get; } = host.Peers.Self;

    public TimeProvider Time { get; } = host.Time;

    public NodeMeters Meters { get; } = host.Meters;

    public Admission Admission { get; } = host.Admission;

    public PeerRanking Ranking { get; } = host.Ranking;

    public WriteIdSource WriteIds => field ??= host.NewWriteIds();

    public int ValueBytesLimit => settings.ValueBytesLimit;

    public TimeSpan Timeout => settings.Timeout;

    public bool HasSloppyReads => settings.HasSloppyReads;

    public OverdueWrites Overdue => settings.Overdue;

    public long FailoverAfterMilliseconds => settings.FailoverAfterMilliseconds;

    public long HedgeFloorMilliseconds => settings.HedgeFloorMilliseconds;

    // These are passed on as predicates, so they are bound once.
    public Func<ReplicaId, bool> IsReachable { get; } = host.Peers.IsReachable;

    public Func<ReplicaId, bool> IsReadable { get; } = host.Peers.IsReadable;

    public Func<ReplicaId, bool> LacksWrites { get; } = host.Peers.HoldsHintsFor;

    /// <summary>Whether the node has served <see cref="SilenceDetector{TNode}.WarmUpRequests"/>.</summary>
    public bool IsWarm() => isWarm();

    public long QuietAfterMilliseconds(Ring? ring) => settings.QuietAfterMilliseconds(ring);

    public DownMembers Down() => host.Peers.Down;

    public NotReady? WhyNotReady(Ring? ring) => host.WhyNotReady(ring);

    public string? WhyReadOnly() => host.WhyReadOnly;
}
