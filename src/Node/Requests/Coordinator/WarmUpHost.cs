using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The imaginary node of the <see cref="CoordinatorWarmUp"/>. It shares no state with the real one.</summary>
internal sealed class WarmUpHost(ReplicaId self, Ring ring, TimeProvider time) : IRequestHost, IPeerView
{
    public ReplicaId Self => self;

    public Ring? Ring => ring;

    public DownMembers Down => DownMembers.None;

    public MemberSpace Space { get; } = new(self);

    public RestartedPeers Restarted { get; } = new(isBehind: _ => false, isLoading: _ => false, time);

    public IPeerView Peers => this;

    public PeerRanking Ranking => field ??= new PeerRanking(this, time);

    public TimeProvider Time => time;

    public ClockMonitor Clocks { get; } = new(time);

    public NodeMeters Meters => NodeMeters.Unobserved;

    public Admission Admission { get; } = new(Admission.MinimumRequests, TimeSpan.FromSeconds(1), time);

    public PartitionPromises PartitionPromises { get; } = new();

    public Random Random => Random.Shared;

    public TimeSpan BusyTime => TimeSpan.Zero;

    public string? WhyReadOnly => null;

    public bool IsReachable(ReplicaId replica) => true;

    public bool IsReadable(ReplicaId replica) => true;

    public bool HoldsHintsFor(ReplicaId replica) => false;

    public bool IsCatchingUp(Token token) => false;

    public bool Has(ReplicaId member, NodeFeature feature) => true;

    public NotReady? WhyNotReady(Ring? ring) => null;

    public ulong NewProposerId() => 1;

    public WriteIdSource NewWriteIds() => new();

    public bool IsOnThisLoop(Token token) => true;

    public int? EstimateBytes(RowId row) => 0;

    public PurgeState PurgeOf(Token token) => PurgeState.None;

    public void ReportQuietPeer(ReplicaId peer)
    {
        // There is no router.
    }

    public void AdoptPurge(Token token, ulong number) => throw new NotSupportedException();

    public void RecoverIntent(ReadOnlyMemory<byte> key, AttemptId attempt) => throw new NotSupportedException();

    public void ReadThroughRouter(Get read, Action<ClientReply> then) => throw new NotSupportedException();

    public void PresentCollection(ScanRow head, TimeSpan timeout, Action<ClientReply> then) => throw new NotSupportedException();
}
