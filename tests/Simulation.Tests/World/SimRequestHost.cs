using AkkaKv.Protocol;

namespace AkkaKv.Simulation.Tests;

/// <summary>Connects the <see cref="RequestPipeline"/> of one simulated process to its node, as <see cref="LoopHost"/> does in production.</summary>
internal sealed class SimRequestHost : IRequestHost, IPeerView
{
    private readonly SimNode _node;

    public SimRequestHost(SimNode node)
    {
        _node = node;
        Ranking = new PeerRanking(this, Time);
        Restarted = new RestartedPeers(HoldsHintsFor, isLoading: _ => false, Time);
        Admission = new Admission(Settings.RequestLimit, TimeSpan.FromSeconds(1), Time);
        Clocks = Simulation.Bug == PlantedBug.ClockIgnored ? new ClockMonitor(Time) : node.Clocks;
        Random = new Random(((int)node.Id.Value * 1_000) + node.Incarnation);
    }

    /// <summary>The delays are shorter than in production, and every sibling is sent as a delta.</summary>
    public static RequestSettings Settings { get; } = new()
    {
        ValueBytesLimit = 1 << 20,
        RequestLimit = 1_000,
        Timeout = TimeSpan.FromMilliseconds(250),
        HedgeAfterMilliseconds = 20,
        FailoverAfterMilliseconds = SimRouterPort.FailoverMilliseconds,
        FallbackAfterMilliseconds = 50,
        HintAfterMilliseconds = 300,
        Overdue = SimNode.Overdue,
        HasSloppyReads = true,
        Siblings = SiblingLimits.Default,
        MinimumDeltaBytes = 0,
        MinimumFencingToken = 0,
        PromiseCacheBytes = MemoryBudget.PromiseCacheLimitBytes,
        LargeReadBytes = 64 << 20,
    };

    public ReplicaId Self => _node.Id;

    public Ring? Ring => _node.Ring;

    public DownMembers Down => _node.Down;

    public MemberSpace Space => _node.Space;

    public RestartedPeers Restarted { get; }

    public IPeerView Peers => this;

    public PeerRanking Ranking { get; }

    public TimeProvider Time => _node.Time;

    public ClockMonitor Clocks { get; }

    public NodeMeters Meters => NodeMeters.Unobserved;

    public Admission Admission { get; }

    public SimListener Listener => field ??= new SimListener(_node, Admission);

    public PartitionPromises PartitionPromises { get; } = new();

    public Random Random { get; }

    /// <summary>The loop is always busy, so paced keys keep the lowest rate.</summary>
    public TimeSpan BusyTime => TimeSpan.FromMicroseconds(Simulation.Events.Now);

    public string? WhyReadOnly => null;

    private Simulation Simulation => _node.Simulation;

    public bool IsReachable(ReplicaId replica) => _node.IsReachable(replica);

    public bool IsReadable(ReplicaId replica) => _node.IsReachable(replica);

    public bool HoldsHintsFor(ReplicaId replica) => _node.Replica.Hints.HoldsFor(replica);

    public bool IsCatchingUp(Token token)
    {
        if (_node.IsCatchingUp) return true;
        var isAnyHeard = _node.CatchUp.Unheard < Simulation.Nodes.Length - 1;
        return _node.CatchUp.IsBehind(token, this, _node.Replica.Purges) && !(Simulation.Bug == PlantedBug.CaughtUpTooEarly && isAnyHeard);
    }

    public bool Has(ReplicaId member, NodeFeature feature) => feature != NodeFeature.ThirdCopies || Simulation.RequiresThirdCopies;

    public NotReady? WhyNotReady(Ring? ring) => ring?.MemberOf(Self) is null ? new NotReady("it is in no ring") : null;

    /// <summary>Unique to each process, and different in the high bits, as random IDs would be.</summary>
    public ulong NewProposerId() =>
        ((Self.Value << 32) + (ulong)_node.Incarnation + 1) * (Simulation.Faults.HasSimilarProposers ? 1 : 0x9E37_79B9_7F4A_7C15);

    public WriteIdSource NewWriteIds() => new(Simulation.Chance.Guid());

    public bool IsOnThisLoop(Token token) => true;

    public int? EstimateBytes(RowId row) => (_node.Disk.RowOf(row.ToRowKey())?.Value.Length ?? 0) * Simulation.Faults.RowSizeFactor;

    public PurgeState PurgeOf(Token token) => _node.Replica.Purges.Current.ValueOf(token);

    public void AdoptPurge(Token token, ulong number) => _node.Later(500, () => _node.Replica.Purges.Adopt(token, number));

    public void ReportQuietPeer(ReplicaId peer) => _node.Later(10, () => _node.Router.OnPeerQuiet(peer));

    public void RecoverIntent(ReadOnlyMemory<byte> key, AttemptId attempt) =>
        _node.Later(10, () => _node.Transactions.Engine.Recovery.Begin(key, attempt));

    public async void ReadThroughRouter(Get read, Action<ClientReply> then) => Deliver(await _node.Transactions.SendAsync(read), then);

    public async void PresentCollection(ScanRow head, TimeSpan timeout, Action<ClientReply> then) =>
        Deliver(await new CollectionAccess(_node.Transactions.Engine).PresentAsync(head.Key, head.Row, timeout), then);

    private void Deliver(ClientReply reply, Action<ClientReply> then)
    {
        then(reply);
        _node.Queue.Advance();
    }
}
