using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>State shared by all of a node's components: identity, settings, clocks, meters and the current ring. Thread-safe.</summary>
/// <param name="settings">The node's settings.</param>
/// <param name="self">The node's replica id.</param>
/// <param name="clocks">Compares this node's clock with its peers' clocks.</param>
/// <param name="meters">Counters and histograms.</param>
/// <param name="time">The wall clock and the monotonic clock.</param>
internal sealed class NodeContext(NodeSettings settings, ReplicaId self, ClockMonitor clocks, NodeMeters meters, TimeProvider time)
{
    private volatile Ring? _ring;
    private readonly long _startedAt = time.GetTimestamp();

    public NodeSettings Settings => settings;

    /// <summary>This node's replica id.</summary>
    public ReplicaId Self => self;

    /// <summary>The wall clock and the monotonic clock.</summary>
    public TimeProvider Time => time;

    /// <summary>Compares this node's clock with those of its peers.</summary>
    public ClockMonitor Clocks => clocks;

    /// <summary>The hybrid logical clock that stamps writes.</summary>
    public HybridLogicalClock Clock => clocks.Hybrid;

    /// <summary>Counters and histograms.</summary>
    public NodeMeters Meters => meters;

    /// <summary>Counts and logs the requests that exceed a limit.</summary>
    public LimitReporter Limits => meters.Limits;

    /// <summary>The time since the node began to open its stores.</summary>
    public TimeSpan Uptime => time.GetElapsedTime(_startedAt);

    /// <summary>Recent cluster events, for operators.</summary>
    public NodeEvents Events { get; } = new(settings.Name, time);

    /// <summary>Authenticates clients and checks their requests.</summary>
    public AccessControl Access { get; } = new(meters, time);

    /// <summary>The current ring; null until this node has one. Only <see cref="NodeLifecycle.Use"/> changes it.</summary>
    public Ring? Ring
    {
        get => _ring;
        set => _ring = value;
    }

    /// <summary>Has the node's ring instead of <see cref="Ring"/> while its version is too old to be served.</summary>
    public UpgradeHold Hold { get; } = new(self, time);

    /// <summary>The ring on whose successor this node votes: the current one, or the held one.</summary>
    public Ring? VotingRing => _ring ?? Hold.Ring;

    /// <summary>Connects the components that outlive the actor system to the host's log.</summary>
    public void UseLoggers(ILoggerFactory host)
    {
        var loggers = Queued(host);
        Access.Audit.Logger = loggers.CreateLogger(AuditLog.Category);
        Limits.Logger = loggers.CreateLogger<LimitReporter>();
    }

    /// <summary>Returns a factory whose loggers write to the host's log without ever blocking.</summary>
    public ILoggerFactory Queued(ILoggerFactory host) => host as QueuedLoggerFactory ?? new QueuedLoggerFactory(host, meters.Log);

    /// <summary>The name of the member with this replica id, for messages; the id itself if there is no such member.</summary>
    public string NameOf(ReplicaId replica) => _ring?.NameOf(replica) ?? replica.ToString();

    /// <summary>
    /// True if this node is an old or new owner of the token's partition, or if there is no ring yet. Otherwise, any rows that the node has
    /// for the token are held for other nodes.
    /// </summary>
    public bool IsWriter(Token token) => _ring is not { } ring || ring.WriteOwnerIdsOf(ring.PartitionOf(token)).Contains(self);

    /// <summary>The token range of the partition that holds a token; all tokens while there is no ring.</summary>
    public TokenRange PartitionAround(Token token) => _ring is { } ring ? ring.RangeOf(ring.PartitionOf(token)) : TokenRange.All;
}
