using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The settings and node state that a <see cref="Coordinator"/> depends on.</summary>
/// <param name="Self">The local replica.</param>
/// <param name="IsReachable">Whether requests can currently be sent to a replica.</param>
/// <param name="IsCatchingUp">Whether this node may be missing writes to a token from the time when it was down.</param>
/// <param name="Time">The clock for deadlines and expiration.</param>
/// <param name="ValueBytesLimit">The maximum size of a value.</param>
/// <param name="RequestLimit">The maximum number of client requests in flight.</param>
/// <param name="HedgeAfterMilliseconds">
/// A read is also sent to another replica when a response takes longer than both this and the p95 of recent reads. At least 1. A tenth
/// of it is the floor of <see cref="HedgePolicy"/>.
/// </param>
internal sealed record CoordinatorEnvironment(
    ReplicaId Self,
    Func<ReplicaId, bool> IsReachable,
    Func<Token, bool> IsCatchingUp,
    TimeProvider Time,
    int ValueBytesLimit,
    int RequestLimit,
    long HedgeAfterMilliseconds)
{
    /// <summary>Tracks whether this node's clock is accurate enough for timestamps and expiration.</summary>
    public ClockMonitor Clocks { get; init; } = new(Time);

    public MemberSpace Space { get; init; } = new(Self);

    public SiblingLimits Siblings { get; init; } = SiblingLimits.Default;

    /// <inheritdoc cref="SiblingDelta.MinimumBytes"/>
    public int MinimumDeltaBytes { get; init; } = SiblingDelta.MinimumBytes;

    /// <summary>How long a replica may take to acknowledge a write before a hint is stored for it, unless the deadline is later.</summary>
    public long HintAfterMilliseconds { get; init; } = 2_000;

    /// <summary>How long a write that is short of W acknowledgments waits for a replica before it uses a fallback node.</summary>
    public long FallbackAfterMilliseconds { get; init; } = 500;

    /// <summary>Whether default reads may be degraded (<see cref="SloppyReads"/>).</summary>
    public bool HasSloppyReads { get; init; } = true;

    public OverdueWrites Overdue { get; init; } = OverdueWrites.Default;

    /// <summary>Whether every member of the ring supports a feature.</summary>
    public Func<NodeFeature, bool> AllNodesSupport { get; init; } = _ => true;

    /// <summary>Whether this node still holds hints for a replica, or the replica is silent. Reads prefer other replicas.</summary>
    public Func<ReplicaId, bool> IsBehind { get; init; } = _ => false;

    /// <summary>Whether a node is known to support <see cref="NodeFeature.KeyIndex"/>.</summary>
    public Func<ReplicaId, bool> HasKeyIndex { get; init; } = _ => false;

    /// <summary>The latest tombstone purge of a token's partition that this node knows of.</summary>
    public Func<Token, PurgeState> PurgeOf { get; init; } = _ => PurgeState.None;

    /// <summary>
    /// Tries to adopt a newer purge number that a replica reported, without waiting for the disk. An operation that needs the number passes
    /// it in its <see cref="ReplicaRead"/>, which the replica serves once the number is durable.
    /// </summary>
    public Action<Token, ulong> AdoptPurge { get; init; } = (_, _) => { };

    /// <summary>Called with all slow replicas whenever a replica becomes slow or recovers.</summary>
    public Action<IEnumerable<(ReplicaId Replica, long Milliseconds)>> SpeedChanged { get; init; } = _ => { };

    /// <summary>How long a peer may leave a request unanswered before <see cref="PeerQuiet"/> is called.</summary>
    public long QuietAfterMilliseconds { get; init; } = 40;

    /// <summary>Calls <see cref="RequestRouter{TClient}.OnPeerQuiet"/> later.</summary>
    public Action<ReplicaId> PeerQuiet { get; init; } = _ => { };

    public NodeMeters Meters { get; init; } = NodeMeters.Unobserved;

    /// <summary>Called periodically with a key and the attempt whose intent blocks its requests.</summary>
    public Action<ReadOnlyMemory<byte>, AttemptId> RecoverIntent { get; init; } = (_, _) => { };

    /// <summary>Sends a read to this node's router. The callback runs later, like any other event of the coordinator.</summary>
    public Action<Get, Action<ClientReply>> ReadThroughRouter { get; init; } = (_, _) => { };

    /// <summary>Calls <see cref="CollectionAccess.PresentAsync"/> for a key and its head. The callback runs later, too.</summary>
    public Action<ScanRow, TimeSpan, Action<ClientReply>> PresentCollection { get; init; } = (_, _, _) => { };

    /// <summary>The lowest fencing token for a new lease holder.</summary>
    public ulong MinimumFencingToken { get; init; }

    /// <summary>The number of coordinators on this node, which share its memory limits.</summary>
    public int Coordinators { get; init; } = 1;

    /// <summary>Whether this coordinator is the one of its node that receives the requests for a token.</summary>
    public Func<Token, bool> IsOnThisLoop { get; init; } = _ => true;

    /// <summary>The node's memory for <see cref="RegisterPromises"/>.</summary>
    public long PromiseCacheBytes { get; init; } = MemoryBudget.PromiseCacheLimitBytes;

    /// <summary>The promises for new strong keys, which this node's coordinators share.</summary>
    public PartitionPromises PartitionPromises { get; init; } = new();

    /// <summary>The subset that the coordinator of strong keys depends on.</summary>
    public RegisterEnvironment Registers => new(Self, Process, Time, Clocks, Random)
    {
        IsReachable = IsReachable,
        IsBehind = IsBehind,
        Space = Space,
        AllNodesSupport = AllNodesSupport,
        PurgeOf = PurgeOf,
        Delays = Meters.Delays,
        RecoverIntent = RecoverIntent,
        PartitionPromises = PartitionPromises,
        MinimumFencingToken = MinimumFencingToken,
        PromisedBytesLimit = PromiseCacheBytes / Coordinators,
        HintAfterMilliseconds = HintAfterMilliseconds,
        HedgeAfterMilliseconds = HedgeAfterMilliseconds,
    };

    /// <summary>A random, nonzero ID that makes this coordinator's Paxos ballots unique.</summary>
    public ulong Process { get; init; } = 1;

    /// <summary>The source of backoff jitter when coordinators compete for a strong key.</summary>
    public Random Random { get; init; } = Random.Shared;
}
