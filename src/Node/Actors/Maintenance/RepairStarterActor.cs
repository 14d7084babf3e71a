using System.Globalization;
using Akka.Actor;
using Akka.Cluster.Sharding;

namespace AkkaKv.Node;

/// <summary>
/// Starts this node's shard region for repair jobs, and schedules the first round of every partition that this node leads
/// (<see cref="FirstRounds"/>). Cluster sharding starts a job on its first message, and restarts it wherever its shard moves.
/// </summary>
/// <remarks>
/// <para>Sharding writes to the journal, so it starts only at the first tick, when the node has caught up. It also waits until all members
/// run a release in which jobs are on by default, because its coordinator must run on the oldest member. An operator's request starts it
/// immediately, on all members.</para>
/// <code>
/// Tick                 starts the region, and schedules the jobs whose first round is due
/// RepairOrder, Touch   from another member: starts the region
/// RepairOrder          from an operator: forwarded to the job
/// </code>
/// </remarks>
internal sealed class RepairStarterActor : ReceiveActor, IWithTimers
{
    /// <summary>The type name of the jobs in cluster sharding.</summary>
    public const string TypeName = "akkakv-repair";

    private const string Path = "/user/akkakv/repair-jobs";
    private const string Role = "akkakv";

    private readonly NodeContext _node;
    private readonly PeerTable _peers;
    private readonly IActorRef _budget;
    private readonly long _startedAt;
    private IActorRef? _region;
    private long _nextAnnouncement = long.MinValue;

    public RepairStarterActor(NodeContext node, PeerTable peers, IActorRef budget)
    {
        (_node, _peers, _budget) = (node, peers, budget);
        _startedAt = node.Clocks.PhysicalMilliseconds;
        Receive<Tick>(_ => OnTick());
        Receive<RepairOrder>(OnOrder);
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    private RepairJobSettings Settings => _node.Settings.RepairJobs;

    public static Props Props(NodeContext node, PeerTable peers, IActorRef budget) =>
        Akka.Actor.Props.Create(() => new RepairStarterActor(node, peers, budget));

    /// <inheritdoc/>
    protected override void PreStart() => Timers.StartPeriodicTimer(nameof(Tick), Tick.Instance, Settings.IdleInterval);

    private void OnTick()
    {
        // Without Merkle trees, a round could never finish.
        if (!_node.Settings.Repair.IsEnabled || _node.Ring is not { } ring) return;
        var region = StartRegion();
        var (interval, now) = ((long)Settings.RoundInterval.TotalMilliseconds, _node.Clocks.PhysicalMilliseconds);
        foreach (var partition in MaintenanceOrder.PartitionsLedBy(ring, _node.Self))
        {
            if (FirstRounds.IsDue(partition, ring.Document.Partitions.Length, interval, _startedAt, now))
                region.Tell(new RepairOrder(partition, RepairVerb.Touch));
        }
    }

    private void OnOrder(RepairOrder order)
    {
        var region = StartRegion();
        if (order.Verb == RepairVerb.Touch) return;
        Announce();
        region.Forward(order);
    }

    /// <summary>Tells the other members to start their regions, at most once per step interval.</summary>
    private void Announce()
    {
        var now = Monotonic.Milliseconds(_node.Time);
        if (now < _nextAnnouncement || _node.Ring is not { } ring) return;
        _nextAnnouncement = now + (long)Settings.StepInterval.TotalMilliseconds;
        foreach (var member in ring.Members.Where(member => member.ReplicaId != _node.Self && _peers.IsReachable(member.ReplicaId)))
        {
            var address = _peers.Addresses.Of(member);
            Context.ActorSelection($"{_node.Settings.AkkaScheme}://{AkkaConfig.SystemName}@{address.Host}:{address.Port}{Path}")
                .Tell(new RepairOrder(0, RepairVerb.Touch));
        }
    }

    /// <summary>An application that embeds the node may configure sharding for its own entities, so the essentials are set here.</summary>
    private IActorRef StartRegion()
    {
        var (node, peers, budget) = (_node, _peers, _budget);
        return _region ??= ClusterSharding.Get(Context.System).Start(
            TypeName,
            entity => RepairJobActor.Props(int.Parse(entity, CultureInfo.InvariantCulture), node, peers, budget),
            ClusterShardingSettings.Create(Context.System)
                .WithRole(Role)
                .WithRememberEntities(true)
                .WithStateStoreMode(StateStoreMode.Persistence)
                .WithJournalPluginId(RepairJobActor.JournalId)
                .WithSnapshotPluginId(RepairJobActor.SnapshotStoreId),
            new RepairExtractor());
    }
}
