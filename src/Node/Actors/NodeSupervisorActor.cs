using System.Collections.Immutable;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The root of the node's actor tree: creates all other actors of a node and tells them of each new ring.</summary>
/// <remarks>
/// <code>
/// /user/kv                     RequestRouterActor   takes all client requests of this node
///   multi                      MultiRequestActor    splits requests for several keys
/// /user/akkakv                 this actor
///   ring                       RingKeeperActor      keeps the current ring and this node's vote on the next one
///   changes                    RingChangesActor     proposes changes of the ring and the next steps of moves
///   liveness                   LivenessActor        exchanges signs of life with the members, judges which are down
///   membership                 MembershipActor      notices that the other nodes have shut this one out of the Akka cluster
///   transfers                  TransferActor        pulls partitions that move to this node, hands over those that moved away
///   store-0 ...                StorageActor         one for each store: its single writer
///   coordinator-1 ...          CoordinatorActor     coordinates requests for keys that this node owns
///   questions                  ReplicaClientActor  sends requests to replicas for work on the thread pool
///   repair                     RepairActor          compares partitions with other owners, checks the hash trees
///   handoff                    HandoffActor         hands over records that this node holds for other nodes
///   lane-{replica id} ...      PeerLaneActor        one for each other member of the ring
///   clients                    ClientGateActor      accepts lanes of clients outside the cluster
///     {session} ...            ClientLaneActor      one for each of these clients
///   load                       LoadReporterActor    reports this node's load to the autoscaler
///   findings                   FindingsActor        looks for what an operator should know
///   disks                      DiskActor            watches the stores: restores lost rows, waits for disk space
///   repair-worker              RepairWorkerActor    runs exchanges and purge steps for repair jobs
///   repair-jobs                RepairStarterActor   starts this node's shard region of repair jobs
/// /user/akkakv-claimant        FounderActor         cluster singleton: proposes the first ring
/// /user/akkakv-autoscaler      AutoscalerActor      cluster singleton: adds and removes nodes by their load
/// Akka's cluster daemon
///   ...                        DowningActor         removes dead nodes from the Akka cluster
/// /user/akkakv-repair-budget   RepairBudgetActor    cluster singleton: limits how many repair jobs work at once
/// /system/sharding/akkakv-repair/..  RepairJobActor one for each partition, somewhere in the cluster
/// </code>
/// </remarks>
#pragma warning disable CA1001 // Akka does not dispose this actor. It disposes its fields when it stops.
internal sealed class NodeSupervisorActor : ReceiveActor
#pragma warning restore CA1001
{
    /// <summary>Long, because a peer limits its disk reads for repair. If its lane is lost, a request fails at once.</summary>
    private static readonly TimeSpan RequestLimit = TimeSpan.FromSeconds(30);

    private readonly NodeParts _parts;
    private readonly RequestPath _path;
    private readonly LaneReceivers _receivers;

    /// <summary>The actors that are told of each new ring, besides stores, lanes and the senders of requests.</summary>
    private readonly ImmutableArray<IActorRef> _followers;
    private bool _hasRepairJobs;
    private LaneListener? _listener;

    public NodeSupervisorActor(NodeParts parts, RequestPath path, IActorRef router)
    {
        _parts = parts;
        _path = path;
        Receive<RingChanged>(OnRing);
        var (node, disk, peers, traffic, life, administration) = (parts.Context, parts.Disk, parts.Peers, parts.Traffic, parts.Life, parts.Administration);

        LogRecovery(Context.GetLogger());
        LogSettings(Context.GetLogger());
        path.Stores = [.. Enumerable.Range(0, disk.Stores.Length).Select(index => Context.ActorOf(
            StorageActor.Props(disk.Stores, index, Merge(index), node.Time, !disk.Leaves.IsEmpty, disk.RingTaken, HintKeeper(), disk.Gate).WithDispatcher(LoopOf(index)), $"store-{index}"))];
        path.Coordinators = [.. Enumerable.Range(1, traffic.Loops.Length).Select(place => Context.ActorOf(
            CoordinatorActor.Props(place, node, disk, peers, traffic, path).WithDispatcher(LoopOf(place - 1)), $"coordinator-{place}"))];
        var asking = Context.ActorOf(ReplicaClientActor.Props(node, traffic.NewMark(path.Coordinators.Length + 1), path), "questions");
        // In the order of the numbers from which their marks are made.
        path.Senders = [router, .. path.Coordinators, asking];

        var questions = new ReplicaClient(asking, node, disk.Stores.Length, RequestLimit);
        // A purge that finds stray copies gives them to the handoff, which needs the exchanges of the repair.
        IActorRef handoff = ActorRefs.Nobody;
        var settler = new RegisterSettler(path, () => node.Ring?.Epoch ?? 0, RequestLimit, node.Time);
        var repair = new NodeRepair(node, disk, administration, questions, settler, range => handoff.Tell(new StrayCopiesFound(range.First)));
        handoff = Context.ActorOf(HandoffActor.Props(node, disk, peers, administration, repair.Exchange, questions), "handoff");
        var repairs = Context.ActorOf(RepairActor.Props(node, disk, peers, life, administration, repair, questions), "repair");
        Context.ActorOf(RepairWorkerActor.Props(administration.OtherExchange ?? repair.Exchange, repair.Purge), "repair-worker");

        var moves = administration.Moves = new NodeMoves();
        var changes = Context.ActorOf(RingChangesActor.Props(node, disk, peers, moves, administration.Repairs), "changes");
        var transfers = Context.ActorOf(TransferActor.Props(node, disk, moves, repair, questions, settler), "transfers");
        administration.Changes = new RingChanges(changes);
        Context.ActorOf(DiskActor.Props(node, disk, life, questions, settler, administration.Changes), "disks");
        administration.Explainer = new KeyExplainer(node.Self, questions.AskAsync);
        var system = Context.System;
        administration.Reports = new MemberReports(node, peers, (member, query) => LoadReporterActor.AskAsync(system, peers.Addresses.Of(member), query));
        _followers = [repairs, changes, transfers];

        Props ClientLane(IActorRef client, LaneHello hello) => ClientLaneActor.Props(node, disk, peers, traffic, life, path, router, client, hello);
        OpenListener(Context.ActorOf(ClientGateActor.Props(traffic, ClientLane).WithDispatcher(LoopOf(0)), "clients"), Context.GetLogger());
        _receivers = new LaneReceivers(path, repairs, handoff, Context.ActorOf(RingKeeperActor.Props(node, disk, peers, life, administration), "ring"));
        LivenessActor.Start(Context, node, peers, life, path);
        Context.ActorOf(MembershipActor.Props(node, peers, life), "membership");
        Context.ActorOf(LoadReporterActor.Props(parts), "load");
        Context.ActorOf(FindingsActor.Props(parts), "findings");
    }

    public static Props Props(NodeParts parts, RequestPath path, IActorRef router) =>
        Akka.Actor.Props.Create(() => new NodeSupervisorActor(parts, path, router));

    /// <inheritdoc/>
    protected override void PostStop() => _listener?.Dispose();

    /// <summary>
    /// Listens for the TCP connections of lanes. REQUIRES: no lane exists yet, because each lane tells its peer the port that is set here.
    /// </summary>
    private void OpenListener(IActorRef clients, ILoggingAdapter log)
    {
        var settings = _parts.Context.Settings;
        if (!settings.HasLaneDoor) return;
        try
        {
            _listener = new LaneListener(
                settings.RemoteHost, settings.LanePort, _parts.Context.Self, settings.Security.Remote, _path, clients, log,
                _parts.Traffic.Descriptors, _parts.Traffic.Loops[0]);
            _parts.Peers.Addresses.NoteLane(_parts.Context.Self, settings.PublicLanePort != 0 ? settings.PublicLanePort : _listener.Port);
        }
        catch (SocketException e)
        {
            _parts.Life.Refuse(
                $"The node '{settings.Name}' cannot listen on {settings.RemoteHost}:{settings.LanePort} for the connections of its lanes: {e.Message}. "
                + "Choose another port (akkakv.lanes.port), or 0 for any.");
        }
    }

    /// <summary>
    /// The dispatcher for an actor with this number, which spreads the actors over the node's event loops. REQUIRES: the coordinator of a store has the
    /// store's number, so that they share a loop (<see cref="RequestPath.CoordinatorOf"/>).
    /// </summary>
    private string LoopOf(ulong number) => LoopDispatchers.NameOf((int)(number % (ulong)_parts.Traffic.Loops.Length));

    private string LoopOf(int number) => LoopOf((ulong)number);

    private RecordMerge Merge(int store) => new(_parts.Context.Self, _parts.Disk.Directory.Epochs.OfStore(store, _parts.Context.PartitionAround), _parts.Context.Clock)
    {
        Limits = _parts.Context.Settings.SiblingLimits,
        Purges = _parts.Disk.Directory.Purges,
    };

    private HintKeeper HintKeeper() => new(_parts.Disk.Hints, _parts.Context.Self, _parts.Context.IsWriter, _parts.Context.Time);

    /// <summary>Logs what the node found when it opened its stores, for operators who examine a crash.</summary>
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

    /// <summary>Reminds the operator at every start which settings have no effect, and which ports the settings leave unprotected.</summary>
    private void LogSettings(ILoggingAdapter log)
    {
        foreach (var warning in _parts.Context.Settings.Warnings) log.Warning("{0}", warning);
        foreach (var door in _parts.Context.Settings.Security.OpenDoors)
            log.Warning("UNPROTECTED: {0} without TLS (akkakv.security.allow-plaintext): anyone who reaches the port can read and change everything", door);
        if (_parts.Context.Settings.CanCutLinks)
            log.Warning("TRIAL: the links of this node can be cut (akkakv.trials.cut-links); use it for no data that matters");
    }

    private void OnRing(RingChanged changed)
    {
        // The stores come first: from then on they refuse requests that were routed by an older ring (RingFence).
        foreach (var store in _path.Stores) store.Tell(changed);
        foreach (var lane in _path.Lanes) lane.Tell(changed);
        // Removed members get a lane, too. It carries no requests; it only tells the member that it was removed.
        foreach (var member in changed.Ring.Document.Members)
        {
            if (member.ReplicaId == _parts.Context.Self || _path.LaneOf(member.ReplicaId) is not null) continue;
            var lane = PeerLaneActor.Props(_parts.Context, _parts.Disk, _parts.Peers, _parts.Life, _receivers, member);
            _path.AddLane(member.ReplicaId, Context.ActorOf(lane.WithDispatcher(LoopOf(member.ReplicaId.Value)), PeerLaneActor.NameOf(member.ReplicaId)));
        }

        foreach (var sender in _path.Senders) sender.Tell(changed);
        foreach (var follower in _followers) follower.Tell(changed);
        StartRepairJobs();
    }

    /// <summary>Starts the repair jobs once. They keep their state in the cluster's own journal, which needs a ring.</summary>
    private void StartRepairJobs()
    {
        if (_hasRepairJobs || !_parts.Context.Settings.RepairJobs.IsEnabled) return;
        _hasRepairJobs = true;
        var budget = ActorRegistry.For(Context.System).Get<RepairBudgetActor>();
        Context.ActorOf(RepairStarterActor.Props(_parts.Context, _parts.Peers, _parts.Administration, budget), "repair-jobs");
    }
}
