using System.Diagnostics.Metrics;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// A node's metrics, under the meter <see cref="Name"/>. Instruments are tagged with the node name and created on first use.
/// </summary>
internal sealed class NodeMeters : IDisposable
{
    public const string Name = "AkkaKv.Node";

    private static readonly Dictionary<OverloadReason, string> ReasonNames =
        Enum.GetValues<OverloadReason>().ToDictionary(reason => reason, reason => JsonNamingPolicy.KebabCaseLower.ConvertName($"{reason}"));

    private readonly Meter _meter;

    public NodeMeters(string node)
    {
        _meter = new Meter(Name, version: null, tags: [new("node", node)]);
        Limits = new LimitReporter(_meter, TimeProvider.System);
        Tracer = new NodeTracer(node);
        var dropped = _meter.CreateCounter<long>("akkakv.log.dropped", "{line}", "Log lines that were dropped because the log was stalled");
        Log = new LogQueue { OnDropped = () => dropped.Add(1) };
    }

    public LimitReporter Limits { get; }

    public NodeTracer Tracer { get; }

    /// <summary>The queue through which all of the node's log lines pass.</summary>
    public LogQueue Log { get; }

    /// <summary>Set when the node opens, because it depends on the settings.</summary>
    public DelayLog Delays { get; set; } = DelayLog.Off;

    /// <summary>The meter itself, for gauges (<c>NodeGauges</c>).</summary>
    public Meter Meter => _meter;

    /// <summary>True if a meter belongs to another node in this process.</summary>
    public bool BelongsToAnotherNode(Meter meter) => meter.Name == Name && !ReferenceEquals(meter, _meter);

    /// <summary>Meters for components that run without a node, as in tests.</summary>
    public static NodeMeters Unobserved { get; } = new("");

    /// <summary>The durations and results of client requests.</summary>
    public RequestMeters Requests => field ??= new RequestMeters(_meter);

    /// <summary>Samples one in 16 replica requests, because each client request causes several.</summary>
    public Histogram<double> ReplicaDuration => field ??= _meter.CreateHistogram(
        "akkakv.replica.duration", "s", "Response time by replica (own or peer), sampled for 1 in 16 requests",
        tags: null, RequestMeters.Times);

    public Counter<long> Transactions => field ??= _meter.CreateCounter<long>(
        "akkakv.transactions", "{transaction}",
        "Transactions that this node has run, by outcome (completed, which includes a failed condition, aborted or unknown)");

    public Counter<long> ForwardedCommands => field ??= _meter.CreateCounter<long>(
        "akkakv.transactions.forwarded", "{command}", "Redis commands, scripts and transactions on contended keys that another node ran");

    public Counter<long> LargeTransactions => field ??= _meter.CreateCounter<long>(
        "akkakv.transactions.large", "{transaction}", "Transactions that ran on a thread of their own and in slices");

    public Counter<long> TransactionConflicts => field ??= _meter.CreateCounter<long>(
        "akkakv.transactions.conflicts", "{attempt}", "Commit attempts that were repeated because of a conflict");

    public Counter<long> IntentsRecovered => field ??= _meter.CreateCounter<long>(
        "akkakv.transactions.recovered", "{key}", "Keys that this node has released for a transaction that did not finish in time");

    public Counter<long> ForcedCollections => field ??= _meter.CreateCounter<long>(
        "akkakv.memory.collections", "{collection}", "Garbage collections that the node has forced to stay within its memory budget");

    public Counter<long> ClockRefusals => field ??= _meter.CreateCounter<long>(
        "akkakv.clock.refusals", "{request}", "Requests rejected because of clock skew between this node and its peers");

    public Counter<long> StampsNotFollowed => field ??= _meter.CreateCounter<long>(
        "akkakv.clock.stamps_not_followed", "{stamp}", "Peer timestamps that were more than 1 s ahead of this node's clock");

    public Counter<long> SiblingWarnings => field ??= _meter.CreateCounter<long>(
        "akkakv.siblings.warnings", "{write}", "Writes that left a key near its sibling count or size limit");

    public Counter<long> SiblingRefusals => field ??= _meter.CreateCounter<long>(
        "akkakv.siblings.refusals", "{write}", "Writes rejected because the key is at its sibling count or size limit");

    /// <summary>Tagged with the reason by <see cref="Refuse"/>.</summary>
    public Counter<long> Overloads => field ??= _meter.CreateCounter<long>(
        "akkakv.requests.refused", "{request}", "Client requests rejected because the node was overloaded, by reason");

    public Counter<long> SlowRequests => field ??= _meter.CreateCounter<long>(
        "akkakv.requests.slow", "{request}", "Client requests that took longer than the threshold of the slow log");

    public Counter<long> Hedges => field ??= _meter.CreateCounter<long>(
        "akkakv.requests.hedged", "{request}", "Client requests sent to another owner because their coordinator was slow or silent");

    public Counter<long> ValuesDropped => field ??= _meter.CreateCounter<long>(
        "akkakv.expiry.values_dropped", "{value}", "Expired values dropped by compaction");

    public Histogram<long> HeartbeatLateness => field ??= _meter.CreateHistogram<long>(
        "akkakv.heartbeat.lateness", "ms", "How late heartbeats arrive; for a probe, its round-trip time");

    /// <summary>Tagged with the channel: <c>akka</c> or <c>lane</c>.</summary>
    public Counter<long> HeartbeatsSent => field ??= _meter.CreateCounter<long>(
        "akkakv.heartbeat.sent", "{heartbeat}", "Heartbeats sent, by channel (akka for the failure detector, or lane)");

    /// <summary>Tagged with the new verdict.</summary>
    public Counter<long> LivenessChanges => field ??= _meter.CreateCounter<long>(
        "akkakv.liveness.changes", "{verdict}", "Changes to the state of members as this node sees them, by verdict");

    public Counter<long> Downings => field ??= _meter.CreateCounter<long>(
        "akkakv.downing.removed", "{node}", "Nodes that this node downed (removed from the Akka cluster)");

    public Counter<long> Rejoins => field ??= _meter.CreateCounter<long>(
        "akkakv.rejoins", "{rejoin}", "Actor system restarts after this node was downed or quarantined");

    public Counter<long> WritesReordered => field ??= _meter.CreateCounter<long>(
        "akkakv.writes.reordered", "{write}", "Writes repeated to supersede an older write found on other replicas");

    public Counter<long> SloppyReads => field ??= _meter.CreateCounter<long>(
        "akkakv.reads.sloppy", "{read}", "Degraded reads, which a sloppy quorum answered and which may be stale");

    public Counter<long> RemoteRequests => field ??= _meter.CreateCounter<long>(
        "akkakv.requests.remote", "{request}", "Gets, puts and deletes that another data center served in place of this node's");

    public Counter<long> WritesOverdue => field ??= _meter.CreateCounter<long>(
        "akkakv.writes.overdue", "{write}", "Delayed writes returned to their sender because they could replace a later write");

    public Counter<long> MergeableEvictions => field ??= _meter.CreateCounter<long>(
        "akkakv.mergeable.evictions", "{entry}",
        "Write IDs and pending removals that a counter, set or map had no room to remember; a retried addition can then count twice");

    public Counter<long> HintsNotStored => field ??= _meter.CreateCounter<long>(
        "akkakv.hints.not_kept", "{hint}", "Hints that no node could store; anti-entropy repairs the missed writes");

    public Counter<long> HintsReplayed => field ??= _meter.CreateCounter<long>(
        "akkakv.hints.handed_over", "{record}", "Records replayed to other nodes by hinted handoff");

    public Counter<long> HintRanges => field ??= _meter.CreateCounter<long>(
        "akkakv.hints.ranges", "{range}", "Times a partition's hints were collapsed into one entry to stay within the size limit");

    /// <summary>Tagged with the outcome.</summary>
    public Counter<long> Exchanges => field ??= _meter.CreateCounter<long>(
        "akkakv.repair.exchanges", "{exchange}", "Merkle tree comparisons with another replica, by outcome");

    public Counter<long> Differences => field ??= _meter.CreateCounter<long>(
        "akkakv.repair.differences", "{key}", "Keys that anti-entropy found to differ between replicas");

    /// <summary>Tagged with the direction.</summary>
    public Counter<long> RepairedRecords => field ??= _meter.CreateCounter<long>(
        "akkakv.repair.records", "{record}", "Records sent or fetched by anti-entropy, by direction");

    /// <summary>Tagged with the direction.</summary>
    public Counter<long> RepairBytes => field ??= _meter.CreateCounter<long>(
        "akkakv.repair.io", "By", "Bytes sent or received by anti-entropy, by direction");

    /// <summary>Excludes leaves in blocks that were already marked as possibly stale.</summary>
    public Counter<long> LeavesCorrected => field ??= _meter.CreateCounter<long>(
        "akkakv.repair.leaves_corrected", "{leaf}", "Merkle tree leaves that did not match the stored rows; this should stay at 0");

    public Counter<long> Purged => field ??= _meter.CreateCounter<long>(
        "akkakv.purge.removed", "{record}", "Tombstones and expired records that this node purged from all replicas");

    public Counter<long> VectorRefusals => field ??= _meter.CreateCounter<long>(
        "akkakv.purge.vector_refusals", "{write}", "Writes rejected because the key's version vector is full");

    public Counter<long> PurgesCompleted => field ??= _meter.CreateCounter<long>(
        "akkakv.purge.completed", "{purge}", "Partition purges that this node ran to completion");

    public Counter<long> PurgesBlocked => field ??= _meter.CreateCounter<long>(
        "akkakv.purge.blocked", "{purge}", "Purges abandoned because a member was unreachable or held stray copies");

    public Counter<long> PulledBytes => field ??= _meter.CreateCounter<long>(
        "akkakv.transfer.pulled", "By", "Bytes streamed to this node by partition moves");

    public Counter<long> StreamedBytes => field ??= _meter.CreateCounter<long>(
        "akkakv.transfer.served", "By", "Bytes that this node read for other nodes' row streams");

    public Counter<long> BackupBytes => field ??= _meter.CreateCounter<long>(
        "akkakv.backup.read", "By", "Bytes of rows that this node read from owners, including itself, for backups");

    public Counter<long> PulledPartitions => field ??= _meter.CreateCounter<long>(
        "akkakv.transfer.partitions", "{partition}", "Partitions fully streamed to this node");

    public Counter<long> DroppedPartitions => field ??= _meter.CreateCounter<long>(
        "akkakv.transfer.dropped", "{partition}", "Partitions that this node handed off to their owners and dropped");

    public Counter<long> WatchEvents => field ??= _meter.CreateCounter<long>(
        "akkakv.watch.events", "{event}", "Events delivered to this node's watchers");

    public Counter<long> WatchReads => field ??= _meter.CreateCounter<long>(
        "akkakv.watch.reads", "{read}", "Keys read for this node's watchers, who share each read; they also count as get requests");

    /// <summary>Tagged with the <c>WatchResetReason</c>.</summary>
    public Counter<long> WatchResets => field ??= _meter.CreateCounter<long>(
        "akkakv.watch.resets", "{reset}",
        "Watches that had to list their keys again, by reason (TokenExpired, SlowConsumer or ChangesLost)");

    public Counter<long> AccessDenials => field ??= _meter.CreateCounter<long>(
        "akkakv.access.denied", "{request}", "Requests rejected because the caller had no login or lacked a right");

    public Counter<long> AnonymousRequests => field ??= _meter.CreateCounter<long>(
        "akkakv.access.anonymous", "{request}", "Requests that permissive mode allowed without a login");

    /// <summary>Tagged with the reason: <c>rejected</c> or <c>rate-limited</c>.</summary>
    public Counter<long> FailedLogins => field ??= _meter.CreateCounter<long>(
        "akkakv.access.failed_logins", "{login}", "Failed logins, by reason (rejected or rate-limited)");

    public Counter<long> AuditSuppressed => field ??= _meter.CreateCounter<long>(
        "akkakv.access.audit_suppressed", "{event}", "Audit events that were not logged because of the rate limit");

    /// <summary>Counts a rejection under its reason, and returns it.</summary>
    public Overloaded Refuse(Overloaded rejection)
    {
        Overloads.Add(1, new KeyValuePair<string, object?>("reason", ReasonNames.GetValueOrDefault(rejection.Reason, "unknown")));
        return rejection;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _meter.Dispose();
        Tracer.Dispose();
    }
}
