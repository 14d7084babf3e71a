using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// The actors through which requests pass: this node's coordinators and stores, and the lanes to the other members. The
/// <see cref="NodeSupervisorActor"/> sets them before the first request arrives, and keeps one lane for each other member.
/// </summary>
internal sealed class RequestPath
{
    private readonly ConcurrentDictionary<ReplicaId, IActorRef> _lanes = new();
    private readonly ConcurrentDictionary<ReplicaId, ImmutableArray<IActorRef>> _loopLanes = new();

    public SenderTable Senders { get; } = new();

    public Routers Routers { get => field ?? throw new InvalidOperationException("There are no routers."); set; }

    /// <summary>One for each event loop.</summary>
    public ImmutableArray<RequestPipeline> Pipelines { get; set; } = [];

    /// <summary>One for each event loop.</summary>
    public ImmutableArray<IActorRef> Coordinators { get; set; } = [];

    public int LoopCount => Coordinators.Length;

    /// <summary>Shared by the coordinators. This is safe only because <see cref="CoordinatorOf"/> gives each key one of them.</summary>
    public PartitionPromises PartitionPromises { get; } = new();

    /// <summary>The storage actors, one for each store.</summary>
    public ImmutableArray<IActorRef> Stores { get; set; } = [];

    /// <summary>For each store, where its actor publishes its replica.</summary>
    public ImmutableArray<LoopLocal<StoreReplica>> Replicas { get; set; } = [];

    /// <summary>The <see cref="WatchActor"/>.</summary>
    public IActorRef Watches { get; set; } = ActorRefs.Nobody;

    /// <summary>The <see cref="HandoffActor"/>.</summary>
    public IActorRef Handoff { get; set; } = ActorRefs.Nobody;

    /// <summary>Runs the watches that actors send to the router.</summary>
    public IActorRef Subscriptions { get; init; } = ActorRefs.Nobody;

    /// <summary>The in-process client.</summary>
    public IAkkaKvClient Client { get => field ?? throw new InvalidOperationException("There is no client."); init; }

    public TransactionsHandle Transactions { get => field ?? throw new InvalidOperationException("There are no transactions."); init; }

    public ClientDeclarations Declarations { get => field ?? throw new InvalidOperationException("There are no declarations."); init; }

    /// <summary>Observes the writes to other data centers, and responds to backlog queries.</summary>
    public LagMonitor? Lag { get; init; }

    public IEnumerable<IActorRef> Lanes => _lanes.Values;

    /// <summary>The lane to a member; null if there is none.</summary>
    public IActorRef? LaneOf(ReplicaId replica) => _lanes.GetValueOrDefault(replica);

    /// <summary>The lane that carries an event loop's requests to a member; null if there is none.</summary>
    public IActorRef? LaneOf(ReplicaId replica, int loop) =>
        loop > 0 && _loopLanes.TryGetValue(replica, out var lanes) ? lanes[loop] : LaneOf(replica);

    public void SetLoopLanes(ReplicaId replica, ImmutableArray<IActorRef> lanes) => _loopLanes[replica] = lanes;

    public void AddLane(ReplicaId replica, IActorRef lane) => _lanes[replica] = lane;

    /// <summary>Stops routing to the replicas that are no longer members. Their lanes stop themselves when they receive the ring.</summary>
    public void RetainLanes(Ring ring)
    {
        foreach (var replica in _lanes.Keys.Where(replica => ring.MemberOf(replica) is null)) _lanes.TryRemove(replica, out _);
        foreach (var replica in _loopLanes.Keys.Where(replica => ring.MemberOf(replica) is null)) _loopLanes.TryRemove(replica, out _);
    }

    /// <summary>
    /// The coordinator for a key. All requests for a key go to the same coordinator, which runs on the event loop of the key's store.
    /// </summary>
    public IActorRef CoordinatorOf(Token token) => Coordinators[StoreIndex.LoopOf(token, Stores.Length, LoopCount)];

    /// <summary>The replica that holds a token's rows, if its actor is running on the caller's event loop; otherwise null.</summary>
    public StoreReplica? ReplicaOnThisLoop(Token token) => Replicas.IsEmpty ? null : Replicas[StoreIndex.Of(token, Replicas.Length)].Value;

    /// <summary>The store that holds the row of a request, or the actor that serves the change log of all stores.</summary>
    public IActorRef StoreOf(ReplicaRequest request) => request switch
    {
        { RowToken: { } token } => Stores[StoreIndex.Of(token, Stores.Length)],
        // Any storage actor can scan all of the node's stores.
        ReplicaScan or ReplicaKeyScan => Stores[0],
        ChangeRequest => Watches,
        _ => throw new ArgumentException(
            $"A {request.GetType().Name} does not target a single row. Send it to each affected store.", nameof(request)),
    };
}
