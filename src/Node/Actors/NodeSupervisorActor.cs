using System.Net.Sockets;
using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The root of the node's actor tree. It creates the node's actors and notifies them of each new ring.</summary>
/// <remarks>
/// <code>
/// /user/kv                     RequestRouterActor   routes the client requests of the first event loop
///   actors                     ClientActor          orders each actor's requests by key
///   multi                      MultiRequestActor    splits multi-key requests
/// /user/akkakv                 this actor
///   ring                       RingKeeperActor      stores the current ring and this node's vote on the next one
///   changes                    RingChangesActor     proposes ring changes and the next steps of partition moves
///   liveness                   LivenessActor        exchanges heartbeats and decides which members are down
///   membership                 MembershipActor      detects that this node was downed, and rejoins the Akka cluster
///   transfers                  TransferActor        streams in partitions that move here, hands off those that moved away
///   store-0 ...                StorageActor         one per store: its single writer
///   router-1 ...               RequestRouterActor   routes those of each other event loop
///   coordinator-1 ...          CoordinatorActor     coordinates requests for keys that this node owns
///   questions                  ReplicaClientActor   sends replica requests for background tasks
///   watches                    WatchActor           serves watches, and publishes this node's changes to other nodes
///   repair                     AntiEntropyActor     runs anti-entropy and verifies the Merkle trees
///   handoff                    HandoffActor         replays hints to their target nodes
///   lane-{replica id} ...      PeerLaneActor        one per other ring member
///     loop-1 ...               LoopLaneActor        carries the messages of each other event loop
///   former-members             FormerMembersActor   rejects the lanes of removed members
///   clients                    ClientGateActor      accepts lanes from clients outside the cluster
///     {session} ...            ClientLaneActor      one per client
///   load                       LoadReporterActor    reports this node's load to the autoscaler
///   findings                   FindingsActor        checks for conditions that need an operator's attention
///   replacement                ReplacementActor     replaces a member that stays down
///   partition-growth           PartitionGrowthActor splits the partitions as the cluster grows
///   autoscaler                 AutoscalerActor      adds and removes nodes based on load, while this node is the leader
///   bootstrap                  BootstrapActor       starts the other pods of a new StatefulSet
///   certificates               CertificateActor     reloads the TLS files when they change
///   disks                      DiskActor            monitors the stores: rebuilds lost rows, waits for disk space
///   repair-worker              RepairWorkerActor    runs exchanges and purge steps for repair jobs
///   reclaim                    ReclaimActor         purges accumulated tombstones, and runs forced compactions
///   repair-jobs                RepairStarterActor   starts this node's shard region for repair jobs
/// /user/akkakv-claimant        FounderActor         cluster singleton: proposes the first ring
/// Akka's cluster daemon
///   ...                        DowningActor         removes dead nodes from the Akka cluster
/// /user/akkakv-repair-budget   RepairBudgetActor    cluster singleton: limits the number of concurrent repair jobs
/// /system/sharding/akkakv-repair/..  RepairJobActor one per partition, on any node
/// </code>
/// </remarks>
#pragma warning disable CA1001 // Akka does not dispose this actor. It disposes its fields when it stops.
internal sealed class NodeSupervisorActor : ReceiveActor
#pragma warning restore CA1001
{
    /// <summary>
    /// Long, because peers rate-limit their disk reads for repair. A request still fails immediately if its lane is lost.
    /// </summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(30);

    private readonly NodeParts _parts;
    private readonly NodeContext _node;
    private readonly NodeDisk _disk;
    private readonly PeerTable _peers;
    private readonly NodeLifecycle _life;
    private readonly RequestPath _path;
    private readonly LaneReceivers _receivers;
    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>The actors that are notified of each new ring, in addition to stores, lanes and request senders.</summary>
    private readonly List<IActorRef> _ringSubscribers = [];
    private bool _hasRepairJobs;
    private LaneListener? _listener;

    public NodeSupervisorActor(NodeParts parts, RequestPath path, IActorRef router)
    {
        _parts = parts;
        _node = parts.Context;
        _disk = parts.Disk;
        _peers = parts.Peers;
        _life = parts.Lifecycle;
        _path = path;
        StartupLog.LogRecovery(_disk, _log);
        StartupLog.LogSettings(_node.Settings, parts.Traffic.LoopCount, _disk.Memory, _log);
        StartupLog.LogToken(parts.GeneratedToken, _node.Settings, _log);
        _receivers = Start(router);
        Receive<RingChanged>(OnRing);
    }

    /// <summary>The results of <see cref="StartRepair"/> that later stages use.</summary>
    private sealed record RepairStage(NodeRepair Repair, RegisterSettler Settler, IActorRef Handoff, IActorRef AntiEntropy);

    public static Props Props(NodeParts parts, RequestPath path, IActorRef router) =>
        Akka.Actor.Props.Create(() => new NodeSupervisorActor(parts, path, router));

    /// <inheritdoc/>
    protected override void PostStop() => _listener?.Dispose();

    /// <summary>
    /// The startup stages of an actor system, in order. The lanes to peers and the repair jobs need a ring, so <see cref="OnRing"/> starts
    /// them later.
    /// </summary>
    /// <returns>The actors to which those lanes deliver.</returns>
    private LaneReceivers Start(IActorRef router)
    {
        StartStores();
        var replicas = StartRequestPath(router);
        var repair = StartRepair(replicas);
        var streams = StartMoves(replicas, repair);
        StartBackups(replicas, repair, streams);
        PublishSystem();
        OpenLaneListener(streams.Server);
        var ringKeeper = StartMembership();
        StartMonitoring();
        return new LaneReceivers(_path, repair.AntiEntropy, repair.Handoff, ringKeeper)
        {
            Redis = _parts.Redis,
            IsStopping = () => _life.Phase == NodePhase.Stopping,
        };
    }

    /// <summary>Starts the writer of each store.</summary>
    private void StartStores()
    {
        var environment = StoreEnvironment.Of(_node, _disk);
        _path.Replicas = [.. _disk.Stores.Select(_ => new LoopLocal<StoreReplica>())];
        _path.Stores = [.. Enumerable.Range(0, _disk.Stores.Length).Select(StartStore)];

        IActorRef StartStore(int index)
        {
            var merge = new RecordMerge(_node.Self, _disk.Directory.Epochs.OfStore(index, _node.PartitionAround), _node.Clock)
            {
                Limits = _node.Settings.SiblingLimits,
                Purges = _disk.Directory.Purges,
            };
            var hints = new HintStore(_disk.Hints, _node.Self, _node.IsWriter, _node.Time);
            return StartOnLoop(index, StorageActor.Props(environment, index, merge, hints, _path.Replicas[index]), $"store-{index}");
        }
    }

    /// <summary>Starts the actors that send requests. Returns the client through which background work sends its own.</summary>
    private ReplicaClient StartRequestPath(IActorRef firstRouter)
    {
        var traffic = _parts.Traffic;
        var loops = Enumerable.Range(0, traffic.LoopCount).ToList();
        _path.Coordinators = [.. loops.Select(StartCoordinator)];
        _path.Watches = StartOnLoop(0, WatchActor.Props(_parts, _path, firstRouter), "watches");
        _path.Routers = new Routers([firstRouter, .. loops.Skip(1).Select(StartRouter)], _disk.Stores.Length);
        var replicaClientActor = Context.ActorOf(ReplicaClientActor.Props(_node, traffic, _path), "questions");
        var replicas = new ReplicaClient(replicaClientActor, _node, _disk.Stores.Length, RequestTimeout);
        _parts.Replicas.Attach(replicas);
        return replicas;

        IActorRef StartCoordinator(int loop) =>
            StartOnLoop(loop, CoordinatorActor.Props(loop, _node, traffic, _path), $"coordinator-{loop + 1}");

        IActorRef StartRouter(int loop) =>
            StartOnLoop(loop, RequestRouterActor.Props(_node, _peers, traffic, _path, loop), $"router-{loop}");
    }

    /// <summary>Starts hinted handoff, anti-entropy and purges.</summary>
    private RepairStage StartRepair(ReplicaClient replicas)
    {
        // A circular dependency: purges report stray copies to the handoff actor, which uses the repair's exchanges.
        IActorRef handoff = ActorRefs.Nobody;
        var settler = new RegisterSettler(_path, () => _node.Ring?.Epoch ?? 0, RequestTimeout, _node.Time);
        var repair = new NodeRepair(
            _node, _disk, _parts.Repairs, _parts.Background, replicas, _peers, settler,
            range => handoff.Tell(new StrayCopiesFound(range.First)));
        handoff = Context.ActorOf(HandoffActor.Props(_node, _disk, _peers, repair, replicas, _parts.Background), "handoff");
        _path.Handoff = handoff;
        var antiEntropy = Context.ActorOf(
            AntiEntropyActor.Props(_node, _disk, _peers, _life, _parts.Repairs, repair, replicas, _parts.Moves.Log), "repair");
        _ringSubscribers.Add(antiEntropy);
        Context.ActorOf(RepairWorkerActor.Props(_parts.RepairJobs.Exchange ?? repair.Exchange, repair.Purge), "repair-worker");
        Context.ActorOf(ReclaimActor.Props(_node, _disk, _parts.Peers, _parts.Reclaim, repair.Purge, _parts.Background), "reclaim");
        return new RepairStage(repair, settler, handoff, antiEntropy);
    }

    /// <summary>Starts ring changes, partition moves and the rebuilding of lost rows. Returns the streams that copy their data.</summary>
    private NodeStreams StartMoves(ReplicaClient replicas, RepairStage stage)
    {
        var moves = _parts.Moves;
        var streams = new NodeStreams(_node, _disk, _peers, _parts.Background, stage.Repair, replicas.AskAsync, moves.Log);
        var changes = Context.ActorOf(
            RingChangesActor.Props(_node, _disk, _peers, moves, _parts.Repairs, _life.LeaveDrain, _parts.Watches), "changes");
        _parts.RingChanges.Attach(changes);
        var exchange = new DelegatingExchange(stage.Repair.Exchange, _peers, _disk.Hints, replicas.AskAsync, _node.Time);
        var transfers = Context.ActorOf(
            TransferActor.Props(_node, _disk, moves, exchange, streams, replicas, stage.Settler, _parts.Reports), "transfers");
        _ringSubscribers.Add(changes);
        _ringSubscribers.Add(transfers);
        Context.ActorOf(DiskActor.Props(_node, _disk, _life, streams, replicas, stage.Settler, _parts.RingChanges), "disks");
        return streams;
    }

    /// <summary>Connects exports and restores, which have no actors of their own, to this actor system.</summary>
    private void StartBackups(ReplicaClient replicas, RepairStage stage, NodeStreams streams)
    {
        var exportSource = new NodeExportSource(_parts, _path, streams, replicas, stage.Repair.Server);
        var restores = new RestoreCoordinator(
            _node, _peers, (request, timeout) => _parts.Traffic.Router.AskAsync(request, timeout), _parts.RingChanges, streams,
            replicas.AskAsync, _parts.Reports, _parts.Backups.LastRestore, _parts.Transactions)
        {
            Confirmation = new KeyConfirmation(exportSource, _parts.Background),
            NewPacer = () => new RestorePacer(_parts.Background, _parts.Traffic.Monitor.Clients.ActiveTenants().Count > 0, _node.Time),
        };
        _parts.Backups.Attach(new RangeExport(exportSource) { Scheduler = _parts.Background }, restores);
    }

    /// <summary>Lets the admin API and the queries to other members use this actor system. All handles must be attached by now.</summary>
    private void PublishSystem() => _life.System = Context.System;

    /// <summary>Starts accepting lanes from peers and clients.</summary>
    private void OpenLaneListener(StreamServer streams)
    {
        var traffic = _parts.Traffic;
        var clients = StartOnLoop(0, ClientGateActor.Props(traffic, ClientLane), "clients");

        // Each lane advertises the port that is set here, so none may exist yet.
        Invariant.Assert(!Context.GetChildren().Any(LanePeer.IsLane));
        var settings = _node.Settings;
        try
        {
            _listener = new LaneListener(
                settings.RemoteHost, settings.LanePort, _node.Self, settings.Security, _node.Access, _path, clients, streams, _log,
                traffic.Descriptors, traffic.Loops[0]);
            var port = settings.PublicLanePort != 0 ? settings.PublicLanePort : _listener.Port;
            _peers.Addresses.SetLanePort(_node.Self, port);
        }
        catch (SocketException e)
        {
            _life.Refuse(
                $"The node '{settings.Name}' cannot listen for lane connections on {settings.RemoteHost}:{settings.LanePort}: {e.Message}. "
                + "Set akkakv.lanes.port to another port, or to 0 for any free port.");
        }

        Props ClientLane(IActorRef client, LaneHello hello) =>
            ClientLaneActor.Props(_node, _disk, _peers, traffic, _life, _path, _parts.Watches, client, hello);
    }

    /// <summary>Joins the cluster and starts failure detection. Returns the ring keeper, which sends this actor each ring.</summary>
    private IActorRef StartMembership()
    {
        var ringKeeper = Context.ActorOf(RingKeeperActor.Props(_node, _disk, _peers, _life, _parts.RingChanges), "ring");
        LivenessActor.Start(Context, _node, _peers, _life, _path);
        Context.ActorOf(MembershipActor.Props(_node, _peers, _life), "membership");
        Context.ActorOf(FormerMembersActor.Props(_node), "former-members");
        return ringKeeper;
    }

    /// <summary>Starts the actors that report on the node, and the optional ones that replace members, scale and reload files.</summary>
    private void StartMonitoring()
    {
        var settings = _node.Settings;
        Context.ActorOf(LoadReporterActor.Props(_parts), "load");
        Context.ActorOf(FindingsActor.Props(_parts), "findings");
        if (settings.Cluster.ReplaceAfter is { } replaceAfter)
            Context.ActorOf(ReplacementActor.Props(_node, _parts.Replacement, replaceAfter), "replacement");
        Context.ActorOf(PartitionGrowthActor.Props(_parts), PartitionGrowthActor.Name);
        if (settings.Autoscale.Mode != AutoscaleMode.Off) Context.ActorOf(AutoscalerActor.Props(_parts), "autoscaler");
        if (Bootstrap.TakesPart(settings)) Context.ActorOf(BootstrapActor.Props(_node, _peers), "bootstrap");
        if (!_parts.Certificates.Reloaders.IsEmpty) Context.ActorOf(CertificateActor.Props(_node, _parts.Certificates), "certificates");
    }

    /// <summary>
    /// Starts an actor on the event loop that a number maps to. A store and its coordinator get the same loop
    /// (<see cref="RequestPath.CoordinatorOf"/>).
    /// </summary>
    private IActorRef StartOnLoop(int number, Props props, string name) =>
        Context.ActorOf(props.WithDispatcher(LoopDispatchers.NameOf(number % _parts.Traffic.LoopCount)), name);

    private void OnRing(RingChanged changed)
    {
        // Notify the stores first. From then on they reject requests that were routed with an older ring (RingFence).
        foreach (var store in _path.Stores) store.Tell(changed);
        foreach (var lane in _path.Lanes) lane.Tell(changed);
        _path.RetainLanes(changed.Ring);
        foreach (var member in changed.Ring.Members)
        {
            if (member.ReplicaId == _node.Self || _path.LaneOf(member.ReplicaId) is not null) continue;
            var lane = PeerLaneActor.Props(_node, _disk, _peers, _life, _receivers, member);
            _path.AddLane(member.ReplicaId, StartOnLoop(0, lane, LanePeer.LaneNameOf(member.ReplicaId)));
        }

        _path.Senders.TellAll(changed, Self);
        _life.EndRingDelivery();
        foreach (var subscriber in _ringSubscribers) subscriber.Tell(changed);
        StartRepairJobs();
    }

    /// <summary>Starts the repair jobs once. They keep their state in the cluster's own journal, which needs a ring.</summary>
    private void StartRepairJobs()
    {
        if (_hasRepairJobs || !_node.Settings.RepairJobs.IsEnabled) return;
        _hasRepairJobs = true;
        var budget = ActorRegistry.For(Context.System).Get<RepairBudgetActor>();
        _parts.RepairJobs.Attach(Context.ActorOf(RepairStarterActor.Props(_node, _peers, budget), "repair-jobs"));
    }
}
