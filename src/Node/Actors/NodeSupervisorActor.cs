using System.Collections.Immutable;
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
///   clients                    ClientGateActor      accepts lanes from clients outside the cluster
///     {session} ...            ClientLaneActor      one per client
///   load                       LoadReporterActor    reports this node's load to the autoscaler
///   findings                   FindingsActor        checks for conditions that need an operator's attention
///   replacement                ReplacementActor     replaces a member that stays down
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
    private readonly RequestPath _path;
    private readonly LaneReceivers _receivers;

    /// <summary>The actors that are notified of each new ring, in addition to stores, lanes and request senders.</summary>
    private ImmutableArray<IActorRef> _ringSubscribers;
    private bool _hasRepairJobs;
    private LaneListener? _listener;

    public NodeSupervisorActor(NodeParts parts, RequestPath path, IActorRef router)
    {
        _parts = parts;
        _path = path;
        Receive<RingChanged>(OnRing);
        var (node, disk, peers) = (parts.Context, parts.Disk, parts.Peers);
        var (traffic, life) = (parts.Traffic, parts.Lifecycle);

        LogRecovery(Context.GetLogger());
        LogSettings(Context.GetLogger());
        path.Replicas = [.. disk.Stores.Select(_ => new LoopLocal<StoreReplica>())];
        var changeLog = new ChangeLog(node.Settings.Watch, node.Time, Random.Shared);
        path.Stores = [.. Enumerable.Range(0, disk.Stores.Length).Select(index => Context.ActorOf(
            StorageActor.Props(
                    disk.Stores, index, Merge(index), node.Time, !disk.Leaves.IsEmpty, disk.AppliedRing, CreateHintStore(), disk.Gate,
                    disk.KeyIndexes, disk.Memory.RowCacheBytes, path.Replicas[index], changeLog, disk.Metadata, disk.TransactionRows,
                    disk.LastChanges, node.Meters)
                .WithDispatcher(LoopOf(index)),
            $"store-{index}"))];
        path.Coordinators = [.. Enumerable.Range(1, traffic.Loops.Length).Select(index => Context.ActorOf(
            CoordinatorActor.Props(index, node, disk, peers, traffic, path).WithDispatcher(LoopOf(index - 1)), $"coordinator-{index}"))];
        var replicaClientActor = Context.ActorOf(
            ReplicaClientActor.Props(node, peers, traffic.NewMark(path.Coordinators.Length + 1), path), "questions");
        path.Watches = Context.ActorOf(
            WatchActor.Props(parts, path.Coordinators.Length + 2, path, router, changeLog).WithDispatcher(LoopOf(0)), "watches");
        ImmutableArray<IActorRef> otherRouters = [.. Enumerable.Range(1, path.LoopCount - 1).Select(loop => Context.ActorOf(
            RequestRouterActor.Props(node, disk, peers, traffic, life, path, loop, sender: path.LoopCount + 2 + loop)
                .WithDispatcher(LoopOf(loop)),
            $"router-{loop}"))];
        path.Routers = new Routers([router, .. otherRouters], disk.Stores.Length);
        // Each sender's index here must match the index in its mark.
        path.Senders = [router, .. path.Coordinators, replicaClientActor, path.Watches, .. otherRouters];

        var replicaClient = new ReplicaClient(replicaClientActor, node, disk.Stores.Length, RequestTimeout);
        var (repairs, handoff, streams) = StartMaintenance(replicaClient);
        parts.Replicas.Attach(replicaClient);
        parts.Reports.Attach(
            new MemberActors(Context.System, peers.Addresses, LoadReporterActor.Path, LoadReporterActor.ResponseTimeout).AskAsync);
        parts.Diagnostics.Members.Attach(
            new MemberActors(Context.System, peers.Addresses, LoadReporterActor.Path, MemberQueries.Timeout).AskAsync);
        life.System = Context.System;

        Props ClientLane(IActorRef client, LaneHello hello) =>
            ClientLaneActor.Props(node, disk, peers, traffic, life, path, parts.Watches, client, hello);
        var clients = Context.ActorOf(ClientGateActor.Props(traffic, ClientLane).WithDispatcher(LoopOf(0)), "clients");
        OpenListener(clients, streams, Context.GetLogger());
        var ringKeeper = Context.ActorOf(RingKeeperActor.Props(node, disk, peers, life, parts.RingChanges), "ring");
        _receivers = new LaneReceivers(path, repairs, handoff, ringKeeper)
        {
            Redis = parts.Redis,
            IsStopping = () => parts.Lifecycle.Phase == NodePhase.Stopping,
        };
        parts.Redis.Lanes.Attach(replicaClient.Within(RedisLink.Timeout));
        LivenessActor.Start(Context, node, peers, life, path);
        Context.ActorOf(MembershipActor.Props(node, peers, life), "membership");
        Context.ActorOf(LoadReporterActor.Props(parts), "load");
        Context.ActorOf(FindingsActor.Props(parts), "findings");
        if (node.Settings.Cluster.ReplaceAfter is { } replaceAfter)
            Context.ActorOf(ReplacementActor.Props(node, parts.Replacement, replaceAfter), "replacement");
        if (node.Settings.Autoscale.Mode != AutoscaleMode.Off) Context.ActorOf(AutoscalerActor.Props(parts), "autoscaler");
        if (Bootstrap.TakesPart(node.Settings)) Context.ActorOf(BootstrapActor.Props(node, peers), "bootstrap");
        if (!parts.Certificates.Reloaders.IsEmpty) Context.ActorOf(CertificateActor.Props(node, parts.Certificates), "certificates");
    }

    public static Props Props(NodeParts parts, RequestPath path, IActorRef router) =>
        Akka.Actor.Props.Create(() => new NodeSupervisorActor(parts, path, router));

    /// <inheritdoc/>
    protected override void PostStop() => _listener?.Dispose();

    /// <summary>Starts the background work, and attaches it to its handles. Returns the parts that serve other nodes.</summary>
    private (IActorRef AntiEntropy, IActorRef Handoff, StreamServer Streams) StartMaintenance(ReplicaClient replicas)
    {
        var (node, disk, peers, life, moves) = (_parts.Context, _parts.Disk, _parts.Peers, _parts.Lifecycle, _parts.Moves);
        // A circular dependency: purges report stray copies to the handoff actor, which uses the repair's exchanges.
        IActorRef handoff = ActorRefs.Nobody;
        var settler = new RegisterSettler(_path, () => node.Ring?.Epoch ?? 0, RequestTimeout, node.Time);
        var repair = new NodeRepair(
            node, disk, _parts.Repairs, _parts.Background, replicas, peers, settler,
            range => handoff.Tell(new StrayCopiesFound(range.First)));
        handoff = Context.ActorOf(HandoffActor.Props(node, disk, peers, repair, replicas, _parts.Background), "handoff");
        var antiEntropy = Context.ActorOf(
            AntiEntropyActor.Props(node, disk, peers, life, _parts.Repairs, repair, replicas, moves.Log), "repair");
        Context.ActorOf(RepairWorkerActor.Props(_parts.RepairJobs.Exchange ?? repair.Exchange, repair.Purge), "repair-worker");
        _parts.Reclaim.Compaction.Attach(
            new MemberActors(Context.System, peers.Addresses, ReclaimActor.Path, ReclaimActor.ResponseTimeout).AskAsync);
        Context.ActorOf(ReclaimActor.Props(node, disk, _parts.Reclaim, repair.Purge, _parts.Background), "reclaim");

        var streams = new NodeStreams(node, disk, peers, _parts.Background, repair, replicas.AskAsync, moves.Log);
        var changes = Context.ActorOf(
            RingChangesActor.Props(node, disk, peers, moves, _parts.Repairs, _parts.Lifecycle.LeaveDrain), "changes");
        _parts.RingChanges.Attach(changes);
        var transfers = Context.ActorOf(
            TransferActor.Props(node, disk, moves, repair.Exchange, streams, replicas, settler, _parts.Reports), "transfers");
        Context.ActorOf(DiskActor.Props(node, disk, life, streams, replicas, settler, _parts.RingChanges), "disks");
        var exportSource = new NodeExportSource(_parts, _path, streams, replicas, repair.Server);
        var restores = new RestoreCoordinator(
            node, disk, peers, (request, timeout) => _parts.Traffic.Router.AskAsync(request, timeout), _parts.RingChanges, streams,
            replicas.AskAsync, _parts.Reports, _parts.Backups.LastRestore, _parts.Transactions)
        {
            Confirmation = new KeyConfirmation(exportSource, _parts.Background),
            NewPacer = () => new RestorePacer(_parts.Background, _parts.Traffic.Monitor.Clients.ActiveTenants().Count > 0, node.Time),
        };
        _parts.Backups.Attach(new RangeExport(exportSource) { Scheduler = _parts.Background }, restores);
        _ringSubscribers = [antiEntropy, changes, transfers];
        return (antiEntropy, handoff, streams.Server);
    }

    /// <summary>Starts the TCP listener for lanes.</summary>
    private void OpenListener(IActorRef clients, StreamServer streams, ILoggingAdapter log)
    {
        // Each lane advertises the port that is set here, so none may exist yet.
        Invariant.Assert(!Context.GetChildren().Any(LanePeer.IsLane));
        var settings = _parts.Context.Settings;
        if (!settings.HasLaneDoor) return;
        try
        {
            _listener = new LaneListener(
                settings.RemoteHost, settings.LanePort, _parts.Context.Self, settings.Security, _parts.Context.Access, _path,
                clients, streams, log, _parts.Traffic.Descriptors, _parts.Traffic.Loops[0]);
            var port = settings.PublicLanePort != 0 ? settings.PublicLanePort : _listener.Port;
            _parts.Peers.Addresses.SetLanePort(_parts.Context.Self, port);
        }
        catch (SocketException e)
        {
            _parts.Lifecycle.Refuse(
                $"The node '{settings.Name}' cannot listen for lane connections on {settings.RemoteHost}:{settings.LanePort}: {e.Message}. "
                + "Set akkakv.lanes.port to another port, or to 0 for any free port.");
        }
    }

    /// <summary>
    /// Maps a number to a dispatcher, to spread actors over the node's event loops. A store and its coordinator get the same loop
    /// (<see cref="RequestPath.CoordinatorOf"/>).
    /// </summary>
    private string LoopOf(int number) => LoopDispatchers.NameOf(number % _parts.Traffic.Loops.Length);

    private RecordMerge Merge(int store) => new(
        _parts.Context.Self, _parts.Disk.Directory.Epochs.OfStore(store, _parts.Context.PartitionAround), _parts.Context.Clock)
    {
        Limits = _parts.Context.Settings.SiblingLimits,
        Purges = _parts.Disk.Directory.Purges,
    };

    private HintStore CreateHintStore() => new(_parts.Disk.Hints, _parts.Context.Self, _parts.Context.IsWriter, _parts.Context.Time);

    /// <summary>Logs each store's recovery report, for operators who investigate a crash.</summary>
    private void LogRecovery(ILoggingAdapter log)
    {
        foreach (var notice in _parts.Disk.Directory.Notices) log.Warning("{0}", notice);
        for (var index = 0; index < _parts.Disk.Stores.Length; index++)
        {
            var report = _parts.Disk.Stores[index].Recovery;
            if (report is { WasClosedCleanly: true, DamagedTables.Count: 0 }) log.Info("Store {0}: {1}", index, report);
            else log.Warning("Store {0}: {1}", index, report);
        }
    }

    /// <summary>Warns about settings that have no effect and ports that are unprotected.</summary>
    private void LogSettings(ILoggingAdapter log)
    {
        foreach (var warning in _parts.Context.Settings.Warnings) log.Warning("{0}", warning);
        log.Info("Event loops: {0}", _parts.Traffic.Loops.Length);
        if (_parts.Traffic.Loops.Length < _parts.Context.Settings.Loops)
        {
            log.Warning(
                "Running {0} of {1} event loops (akkakv.loops), because the data directory has too few stores. " +
                "To use all loops, replace this node with a new one", _parts.Traffic.Loops.Length, _parts.Context.Settings.Loops);
        }

        log.Info("Memory budget: {0}", _parts.Disk.Memory);
        if (_parts.Disk.Memory.Warning is { } excess) log.Warning("{0}", excess);
        foreach (var listener in _parts.Context.Settings.Security.OpenDoors)
        {
            log.Warning(
                "UNPROTECTED: {0} without TLS (akkakv.security.allow-plaintext). Anyone who can reach the port can read and change " +
                "all data", listener);
        }

        if (_parts.Context.Settings.CanCutLinks)
            log.Warning("Fault injection is enabled (akkakv.trials.cut-links): this node's links can be cut. Do not use it in production");
    }

    private void OnRing(RingChanged changed)
    {
        // Notify the stores first. From then on they reject requests that were routed with an older ring (RingFence).
        foreach (var store in _path.Stores) store.Tell(changed);
        foreach (var lane in _path.Lanes) lane.Tell(changed);
        // Removed members also get a lane. It carries no requests and only tells the member that it was removed.
        foreach (var member in changed.Ring.Document.Members)
        {
            if (member.ReplicaId == _parts.Context.Self || _path.LaneOf(member.ReplicaId) is not null) continue;
            var lane = PeerLaneActor.Props(_parts.Context, _parts.Disk, _parts.Peers, _parts.Lifecycle, _receivers, member)
                .WithDispatcher(LoopOf(0));
            _path.AddLane(member.ReplicaId, Context.ActorOf(lane, LanePeer.LaneNameOf(member.ReplicaId)));
        }

        foreach (var sender in _path.Senders) sender.Tell(changed);
        _parts.Lifecycle.EndRingDelivery();
        foreach (var subscriber in _ringSubscribers) subscriber.Tell(changed);
        StartRepairJobs();
    }

    /// <summary>Starts the repair jobs once. They keep their state in the cluster's own journal, which needs a ring.</summary>
    private void StartRepairJobs()
    {
        if (_hasRepairJobs || !_parts.Context.Settings.RepairJobs.IsEnabled) return;
        _hasRepairJobs = true;
        var budget = ActorRegistry.For(Context.System).Get<RepairBudgetActor>();
        _parts.RepairJobs.Attach(Context.ActorOf(RepairStarterActor.Props(_parts.Context, _parts.Peers, budget), "repair-jobs"));
    }
}
