using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>A healthy node without replicas, for tests that script the responses to one part of the <see cref="RequestPipeline"/>.</summary>
internal sealed class ScriptedHost(ReplicaId self, TimeProvider time) : IRequestHost, IPeerView
{
    public RequestSettings Settings { get; init; } = ProductionDelays;

    public static RequestSettings ProductionDelays { get; } = SimRequestHost.Settings with
    {
        Timeout = TimeSpan.FromSeconds(1),
        HedgeAfterMilliseconds = 50,
        FailoverAfterMilliseconds = 200,
        FallbackAfterMilliseconds = 500,
        HintAfterMilliseconds = 2_000,
        Overdue = OverdueWrites.Default,
        MinimumDeltaBytes = SiblingDelta.MinimumBytes,
        LargeReadBytes = 1 << 30,
    };

    public Func<ReplicaId, bool> Reaches { get; init; } = _ => true;

    /// <summary>The state of every partition.</summary>
    public PurgeState Purge { get; set; } = PurgeState.None;

    public List<ulong> AdoptedPurges { get; } = [];

    /// <summary>The estimated size of every row.</summary>
    public int RowBytes { get; init; }

    public ReplicaId Self => self;

    public Ring? Ring { get; init; }

    public DownMembers Down => DownMembers.None;

    public MemberSpace Space { get; } = new(self);

    public RestartedPeers Restarted { get; } = new(isBehind: _ => false, isLoading: _ => false, time);

    public IPeerView Peers => this;

    public PeerRanking Ranking => field ??= new PeerRanking(this, time);

    public TimeProvider Time => time;

    public ClockMonitor Clocks { get; } = new(time);

    public NodeMeters Meters => NodeMeters.Unobserved;

    public Admission Admission => field ??= new Admission(Settings.RequestLimit, TimeSpan.FromSeconds(1), time);

    public PartitionPromises PartitionPromises { get; } = new();

    public Random Random { get; } = new(1);

    public TimeSpan BusyTime => TimeSpan.Zero;

    public string? WhyReadOnly => null;

    public RequestPipeline Pipeline => new(Settings, this);

    /// <summary>A coordinator without its queue.</summary>
    public Coordinator CreateCoordinator(ICoordinatorPort port) => new(new CoordinatorEnvironment(Settings, this), port) { Ring = Ring };

    /// <summary>The environment of a coordinator of strong keys that uses none of the optional mechanisms.</summary>
    public RegisterEnvironment CreateRegisterEnvironment(ulong proposerId) => new(self, proposerId, time, Clocks, Random)
    {
        Ranking = Ranking,
        IsReachable = IsReachable,
        PurgeOf = PurgeOf,
        RecoverIntent = RecoverIntent,
    };

    /// <summary>A peer's lane reopens to a new process.</summary>
    public void Restart(params ReplicaId[] peers)
    {
        foreach (var peer in peers)
        {
            Restarted.OnConnected(peer, starts: 1);
            Restarted.OnConnected(peer, starts: 2);
        }
    }

    public bool IsReachable(ReplicaId replica) => Reaches(replica);

    public bool IsReadable(ReplicaId replica) => Reaches(replica);

    public bool HoldsHintsFor(ReplicaId replica) => false;

    public bool IsCatchingUp(Token token) => false;

    public bool Has(ReplicaId member, NodeFeature feature) => true;

    public NotReady? WhyNotReady(Ring? ring) => null;

    public ulong NewProposerId() => 1;

    public WriteIdSource NewWriteIds() => new();

    public bool IsOnThisLoop(Token token) => true;

    public int? EstimateBytes(RowId row) => RowBytes;

    public PurgeState PurgeOf(Token token) => Purge;

    public void AdoptPurge(Token token, ulong number) => AdoptedPurges.Add(number);

    public void ReportQuietPeer(ReplicaId peer)
    {
    }

    public void RecoverIntent(ReadOnlyMemory<byte> key, AttemptId attempt)
    {
    }

    public void ReadThroughRouter(Get read, Action<ClientReply> then)
    {
    }

    public void PresentCollection(ScanRow head, TimeSpan timeout, Action<ClientReply> then)
    {
    }
}
