using System.Collections.Concurrent;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The state of the lane to one other member, as this node sees it.</summary>
/// <param name="IsOpen">True while this node can send on the lane.</param>
/// <param name="Detail">Describes why the lane is not open.</param>
/// <param name="IsOpenFromThere">True once a frame has arrived since the member opened its direction of the lane.</param>
internal sealed record PeerState(bool IsOpen, string Detail, bool IsOpenFromThere = false)
{
    /// <summary>The ring epoch that the member last reported on the lane; 0 if unknown.</summary>
    public long RingEpoch { get; init; }

    /// <summary>True while the lane is idle and its timer runs slowly.</summary>
    public bool IsAsleep { get; init; }
}

/// <summary>A peer that returned with older data than it had before.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Reason">The evidence, as a clause.</param>
/// <param name="RejectedAt">When it was last rejected.</param>
internal sealed record OutdatedDisk(string Name, string Reason, DateTimeOffset RejectedAt);

/// <summary>This node's view of its peers and their reachability. Safe to read from any thread; each property names its writer.</summary>
/// <param name="context">This node.</param>
/// <param name="disk">This node's disk. The local replica counts as unreachable until the disk is confirmed.</param>
/// <param name="peerProgress">Each peer's last reported sync progress, persisted on disk.</param>
internal sealed class PeerTable(NodeContext context, NodeDisk disk, PeerProgressFile peerProgress) : IPeerView
{
    private readonly ConcurrentDictionary<int, PeerRanking> _rankings = new();
    private LagMonitor? _lag;
    private RestartedPeers? _restarted;

    public ReplicaId Self => context.Self;

    public Ring? Ring => context.Ring;

    public DownMembers Down => Liveness.Down;

    /// <summary>The state of the lane to each other member. Written by that lane.</summary>
    public ConcurrentDictionary<ReplicaId, PeerState> States { get; } = new();

    /// <summary>The open lane sessions, which row streams use to connect and authenticate.</summary>
    public LaneSessions Sessions { get; } = new();

    /// <summary>The messages queued for each member. Written by the lane to that member.</summary>
    public ConcurrentDictionary<ReplicaId, LaneOutbox> Outboxes { get; } = new();

    /// <summary>The messages that each further event loop has queued for each member. Written by that loop's lane.</summary>
    public ConcurrentDictionary<(ReplicaId Peer, int Loop), LaneOutbox> LoopOutboxes { get; } = new();

    /// <summary>The memory of the messages that are queued in all outboxes.</summary>
    public required MemoryAccount QueueMemory { get; init; }

    /// <summary>The outboxes of all event loops, by member.</summary>
    public ILookup<ReplicaId, LaneOutbox> AllOutboxes => Outboxes
        .Concat(LoopOutboxes.Select(lane => KeyValuePair.Create(lane.Key.Peer, lane.Value)))
        .ToLookup(lane => lane.Key, lane => lane.Value);

    /// <summary>The nodes waiting to join the ring. Written by the ring keeper and by the actor that changes the ring.</summary>
    public WaitingNodes Waiting { get; } = new(context.Time);

    /// <summary>The members' current addresses, which may be newer than those in the ring.</summary>
    public MemberAddresses Addresses { get; } = new(context.Self);

    /// <summary>The failure detector: which members are up, suspected or down.</summary>
    public Liveness Liveness { get; } = new(context.Self, disk.Directory.Starts, context.Settings.Liveness);

    /// <summary>The members that are short of disk space. The liveness actor writes the peers' levels.</summary>
    public MemberSpace Space => disk.Gate.Space;

    /// <summary>The links that fault injection has cut.</summary>
    public CutLinks CutLinks { get; } = new();

    /// <summary>Heartbeat delay statistics for the other members.</summary>
    public HeartbeatDelays Lateness { get; } = new();

    /// <summary>The version and the features of each member.</summary>
    public NodeFeatures Features { get; } = new(
        context.Self, peerProgress, context.Settings.Security, hasBroker: context.Settings.Redis is not null,
        replacesMembers: context.Settings.Cluster.ReplaceAfter is not null)
    {
        SoleCopies = new SoleCopies(context.Self, peerProgress, disk.Directory.Starts),
    };

    /// <summary>Finalizes an upgrade, given the members' current versions and reachability.</summary>
    public Finalization Finalization => new(
        ClusterVersions.Current, replica => replica == context.Self || IsReachable(replica) ? Features.VersionOf(replica) : null);

    /// <summary>Each peer's last reported sync progress, persisted on disk.</summary>
    public PeerProgressFile Progress => peerProgress;

    /// <summary>Tracks the keys for which this node may have missed writes.</summary>
    public CatchUp CatchUp { get; } = new(disk.Directory.IsRestart);

    /// <summary>The replication lag between data centers.</summary>
    public LagMonitor Lag => Volatile.Read(ref _lag) ?? LazyInitializer.EnsureInitialized(ref _lag, CreateLagMonitor);

    public RestartedPeers Restarted => Volatile.Read(ref _restarted) ?? LazyInitializer.EnsureInitialized(ref _restarted, CreateRestarted);

    /// <summary>The replicas that any event loop considers slow, each with the highest median read latency reported.</summary>
    public IEnumerable<(ReplicaId Replica, long Milliseconds)> Slow => _rankings.Values.SelectMany(ranking => ranking.Slow)
        .GroupBy(slow => slow.Replica).Select(slow => (slow.Key, slow.Max(one => one.Milliseconds)));

    /// <summary>The current or former members whose disks this node has rejected as outdated.</summary>
    public ConcurrentDictionary<ReplicaId, OutdatedDisk> OutdatedDisks { get; } = new();

    /// <summary>How many members of the ring are reachable now, this node included; 0 without a ring.</summary>
    public int ConnectedMembers => context.Ring?.Members.Count(member => IsReachable(member.ReplicaId)) ?? 0;

    /// <summary>
    /// True if requests can be sent to a replica. A peer must have an open lane and be neither suspected nor down. The local replica must
    /// have a confirmed disk and writable stores.
    /// </summary>
    public bool IsReachable(ReplicaId replica) => replica == context.Self
        ? disk.Identity.IsConfirmed && disk.AcceptsWrites
        : States.TryGetValue(replica, out var peer) && peer.IsOpen && Liveness.IsRoutable(replica);

    /// <summary>
    /// True if reads can be sent to a replica. Unlike <see cref="IsReachable"/>, this includes a read-only local replica.
    /// </summary>
    public bool IsReadable(ReplicaId replica) => replica == context.Self ? disk.Identity.IsConfirmed : IsReachable(replica);

    public bool HoldsHintsFor(ReplicaId replica) => disk.Hints.HoldsFor(replica);

    public bool IsCatchingUp(Token token) => CatchUp.IsBehind(token, this, disk.Directory.Purges);

    /// <inheritdoc cref="CatchUp.StatusOf"/>
    public HintStatus? HintStatusOf(TokenRange tokens) =>
        context.Ring is { } ring ? CatchUp.StatusOf(tokens, ring, context.Self, IsReachable) : null;

    public bool Has(ReplicaId member, NodeFeature feature) => Features.Has(member, feature);

    /// <summary>The ranking of an event loop.</summary>
    public PeerRanking RankingOf(int loop) =>
        _rankings.TryGetValue(loop, out var ranking) ? ranking : _rankings.GetOrAdd(loop, new PeerRanking(this, context.Time));

    /// <summary>Applies a ring change.</summary>
    /// <param name="before">The previous ring; null for none.</param>
    /// <param name="ring">The new ring.</param>
    public void Use(Ring? before, Ring ring)
    {
        List<ReplicaId> members = [.. ring.Members.Select(member => member.ReplicaId)];
        Addresses.OnRing(before, ring);
        Waiting.Use(ring.Document);
        Space.Retain(members);
        Restarted.Retain(members);
        foreach (var ranking in _rankings.Values) ranking.Retain(ring);
        CatchUp.Use(members.Where(member => member != context.Self));
        Lag.Use(ring);
        Liveness.Use(ring.Document.ClusterId, members, Monotonic.Milliseconds(context.Time), ring.DataCenterOf);
        Progress.Use(ring.Document.Generation);
        Features.Use(ring.Document);
        Progress.ForgetRemoved(ring);
    }

    /// <summary>Discards the peer state gathered by a terminated actor system.</summary>
    public void Restart()
    {
        CatchUp.Restart();
        Liveness.Restart();
    }

    private RestartedPeers CreateRestarted() => new(disk.Hints.HoldsFor, IsLoading, context.Time);

    /// <summary>Only a recent heartbeat counts, because the end of the loading may never reach a node without regular ones.</summary>
    private bool IsLoading(ReplicaId peer) =>
        Liveness.LatestOf(peer) is { IsLoading: true } && Liveness.ExchangesHeartbeats(peer, Monotonic.Milliseconds(context.Time));

    private LagMonitor CreateLagMonitor() => new(new LagEnvironment(context.Self, context.Time, IsReachable, disk.Hints.PendingSince)
    {
        DowntimeOf = member => Liveness.Downtimes.GetValueOrDefault(member),
        StartAfterCrash = disk.Directory.HasCrashed ? (ulong)disk.Directory.Starts : 0,
    });
}
