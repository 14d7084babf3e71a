using Akka.Actor;
using Akka.Cluster.Sharding;

namespace AkkaKv.Node;

/// <summary>
/// Starts this node's shard region for repair jobs, and ensures that every partition whose first owner is this node has a job. Cluster
/// sharding starts a job on its first message, and restarts it wherever its shard moves.
/// </summary>
internal sealed class RepairStarterActor : ReceiveActor, IWithTimers
{
    /// <summary>The type name of the jobs in cluster sharding.</summary>
    public const string TypeName = "akkakv-repair";

    private readonly NodeContext _node;

    public RepairStarterActor(NodeContext node, PeerTable peers, Administration administration, IActorRef budget)
    {
        _node = node;
        var sharding = ClusterSharding.Get(Context.System);
        var region = sharding.Start(
            TypeName,
            entity => RepairJobActor.Props(int.Parse(entity, System.Globalization.CultureInfo.InvariantCulture), node, peers, budget),
            ClusterShardingSettings.Create(Context.System).WithRememberEntities(true),
            new RepairExtractor());
        administration.RepairJobs = region;
        Receive<Touch>(_ =>
        {
            if (node.Ring is not { } ring) return;
            for (var partition = 0; partition < ring.Document.Partitions.Length; partition++)
            {
                if (ring.OwnersOf(partition)[0].ReplicaId == node.Self) region.Tell(new RepairOrder(partition, RepairVerb.Touch));
            }
        });
    }

    private sealed class Touch
    {
        public static Touch Instance { get; } = new();
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(NodeContext node, PeerTable peers, Administration administration, IActorRef budget) =>
        Akka.Actor.Props.Create(() => new RepairStarterActor(node, peers, administration, budget));

    /// <inheritdoc/>
    protected override void PreStart() =>
        Timers.StartPeriodicTimer(nameof(Touch), Touch.Instance, TimeSpan.Zero, 12 * _node.Settings.RepairJobs.StepInterval);
}
