using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The settings and node state that a <see cref="Coordinator"/> and its operations depend on.</summary>
/// <remarks><see cref="RequestSettings"/>, <see cref="IRequestHost"/> and <see cref="IPeerView"/> describe the members.</remarks>
internal sealed class CoordinatorEnvironment(RequestSettings settings, IRequestHost host)
{
    public ReplicaId Self { get; } = host.Peers.Self;

    public TimeProvider Time { get; } = host.Time;

    public ClockMonitor Clocks { get; } = host.Clocks;

    public NodeMeters Meters { get; } = host.Meters;

    public MemberSpace Space { get; } = host.Peers.Space;

    public PeerRanking Ranking { get; } = host.Ranking;

    public int ValueBytesLimit => settings.ValueBytesLimit;

    public int RequestLimit => settings.RequestLimit;

    public SiblingLimits Siblings => settings.Siblings;

    public int MinimumDeltaBytes => settings.MinimumDeltaBytes;

    public long HedgeAfterMilliseconds => settings.HedgeAfterMilliseconds;

    public long HedgeFloorMilliseconds => settings.HedgeFloorMilliseconds;

    public long QuietAfterMilliseconds(Ring? ring) => settings.QuietAfterMilliseconds(ring);

    public long HintAfterMilliseconds => settings.HintAfterMilliseconds;

    public long FallbackAfterMilliseconds => settings.FallbackAfterMilliseconds;

    public bool HasSloppyReads => settings.HasSloppyReads;

    public OverdueWrites Overdue => settings.Overdue;

    // Operations pass these two on as predicates, so they are bound once.
    public Func<ReplicaId, bool> IsReachable { get; } = host.Peers.IsReachable;

    public Func<Token, bool> IsCatchingUp { get; } = host.Peers.IsCatchingUp;

    /// <summary>True if this node follows the rule of <see cref="ThirdCopies"/>.</summary>
    public bool RequiresThirdCopies => host.Peers.Has(Self, NodeFeature.ThirdCopies);

    public bool IsOnThisLoop(Token token) => host.IsOnThisLoop(token);

    public PurgeState PurgeOf(Token token) => host.PurgeOf(token);

    public void AdoptPurge(Token token, ulong number) => host.AdoptPurge(token, number);

    public void ReportQuietPeer(ReplicaId peer) => host.ReportQuietPeer(peer);

    public void ReadThroughRouter(Get read, Action<ClientReply> then) => host.ReadThroughRouter(read, then);

    public void PresentCollection(ScanRow head, TimeSpan timeout, Action<ClientReply> then) => host.PresentCollection(head, timeout, then);

    /// <summary>The environment of a new coordinator of strong keys.</summary>
    public RegisterEnvironment CreateRegisterEnvironment() => new(Self, host.NewProposerId(), Time, Clocks, host.Random)
    {
        Ranking = Ranking,
        IsReachable = IsReachable,
        PurgeOf = host.PurgeOf,
        RecoverIntent = host.RecoverIntent,
        Space = Space,
        Delays = Meters.Delays,
        PartitionPromises = host.PartitionPromises,
        MinimumFencingToken = settings.MinimumFencingToken,
        PromisedBytesLimit = settings.PromiseCacheBytes,
        HintAfterMilliseconds = HintAfterMilliseconds,
        HedgeAfterMilliseconds = HedgeAfterMilliseconds,
    };
}
