using System.Diagnostics.Metrics;

namespace AkkaKv.Node;

/// <summary>
/// The metrics of a node, under the meter <see cref="Name"/>. Each instrument is tagged with the node's name and created when it is first
/// used.
/// </summary>
internal sealed class NodeMeters : IDisposable
{
    public const string Name = "AkkaKv.Node";

    private readonly Meter _meter;

    public NodeMeters(string node) => _meter = new Meter(Name, version: null, tags: [new("node", node)]);

    /// <summary>The meter itself, for gauges (<c>NodeGauges</c>).</summary>
    public Meter Meter => _meter;

    /// <summary>True if a meter belongs to another node in this process.</summary>
    public bool IsOfAnother(Meter meter) => meter.Name == Name && !ReferenceEquals(meter, _meter);

    /// <summary>For parts that run without a node, as in tests.</summary>
    public static NodeMeters Unobserved { get; } = new("");

    /// <summary>The durations and results of client requests.</summary>
    public RequestMeters Requests => field ??= new RequestMeters(_meter);

    /// <summary>
    /// How long replicas take to answer a coordinator. Only one request in sixteen is measured, because each client request causes several
    /// of them.
    /// </summary>
    public Histogram<double> ReplicaDuration => field ??= _meter.CreateHistogram(
        "akkakv.replica.duration", "s", "Time from a coordinator's question to a replica to its answer, of one question in sixteen",
        tags: null, RequestMeters.Times);

    public Counter<long> ClockRefusals => field ??= _meter.CreateCounter<long>(
        "akkakv.clock.refusals", "{request}", "Requests refused because this node's clock is too far off its peers'");

    public Counter<long> StampsNotFollowed => field ??= _meter.CreateCounter<long>(
        "akkakv.clock.stamps_not_followed", "{stamp}", "Hybrid timestamps of peers more than 1 s ahead of this node's clock");

    public Counter<long> SiblingWarnings => field ??= _meter.CreateCounter<long>(
        "akkakv.siblings.warnings", "{write}", "Writes after which the key was near its limit of siblings or of bytes");

    public Counter<long> SiblingRefusals => field ??= _meter.CreateCounter<long>(
        "akkakv.siblings.refusals", "{write}", "Writes refused because the key is at its limit of siblings or of bytes");

    public Counter<long> Overloads => field ??= _meter.CreateCounter<long>(
        "akkakv.requests.refused", "{request}", "Client requests refused because the node had as many as it could answer soon");

    public Counter<long> ValuesDropped => field ??= _meter.CreateCounter<long>(
        "akkakv.expiry.values_dropped", "{value}", "Values that compaction dropped after they had expired");

    public Histogram<long> HeartbeatLateness => field ??= _meter.CreateHistogram<long>(
        "akkakv.heartbeat.lateness", "ms", "Time beyond the interval between two signs of life of a member: sender, network and receiver together");

    /// <summary>Tagged with the new verdict.</summary>
    public Counter<long> LivenessChanges => field ??= _meter.CreateCounter<long>(
        "akkakv.liveness.changes", "{verdict}", "Members that became up, suspected or down, as this node judges");

    public Counter<long> Downings => field ??= _meter.CreateCounter<long>(
        "akkakv.downing.removed", "{node}", "Nodes that this one has removed from the Akka cluster");

    public Counter<long> Rejoins => field ??= _meter.CreateCounter<long>(
        "akkakv.rejoins", "{rejoin}", "Times that this node was shut out of the Akka cluster and made its actor system anew");

    public Counter<long> WritesAgain => field ??= _meter.CreateCounter<long>(
        "akkakv.writes.reordered", "{write}", "Writes that met an older one at other owners, and were written once more to replace it");

    public Counter<long> HintsNotKept => field ??= _meter.CreateCounter<long>(
        "akkakv.hints.not_kept", "{hint}", "Hints that could not be kept anywhere; anti-entropy finds what their owners lack");

    public Counter<long> HintsHandedOver => field ??= _meter.CreateCounter<long>(
        "akkakv.hints.handed_over", "{record}", "Records that this node held for others and has handed over");

    public Counter<long> HintRanges => field ??= _meter.CreateCounter<long>(
        "akkakv.hints.ranges", "{range}", "Times that the hints of a partition became one entry, because there were too many");

    /// <summary>Tagged with the outcome.</summary>
    public Counter<long> Exchanges => field ??= _meter.CreateCounter<long>(
        "akkakv.repair.exchanges", "{exchange}", "Comparisons of a partition with another owner, by outcome");

    public Counter<long> Differences => field ??= _meter.CreateCounter<long>(
        "akkakv.repair.differences", "{key}", "Keys of which exchanges found different records");

    /// <summary>Tagged with the direction.</summary>
    public Counter<long> RepairedRecords => field ??= _meter.CreateCounter<long>(
        "akkakv.repair.records", "{record}", "Records that exchanges sent or fetched");

    /// <summary>Tagged with the direction.</summary>
    public Counter<long> RepairBytes => field ??= _meter.CreateCounter<long>(
        "akkakv.repair.io", "By", "Bytes of messages that exchanges sent or received");

    /// <summary>Only leaves in blocks that were not marked as doubtful.</summary>
    public Counter<long> LeavesCorrected => field ??= _meter.CreateCounter<long>(
        "akkakv.repair.leaves_corrected", "{leaf}", "Leaves of hash trees that a check found to differ from the rows");

    public Counter<long> Purged => field ??= _meter.CreateCounter<long>(
        "akkakv.purge.removed", "{record}", "Deleted and expired records that purges run by this node have removed from all owners");

    public Counter<long> VectorRefusals => field ??= _meter.CreateCounter<long>(
        "akkakv.purge.vector_refusals", "{write}", "Writes that this node refused because the key's vector takes no further entry");

    public Counter<long> PurgesBlocked => field ??= _meter.CreateCounter<long>(
        "akkakv.purge.blocked", "{purge}", "Purges that were given up because a member could not be asked or held copies");

    public Counter<long> PulledBytes => field ??= _meter.CreateCounter<long>(
        "akkakv.transfer.pulled", "By", "Bytes of rows that this node has pulled because partitions come to it");

    public Counter<long> PulledPartitions => field ??= _meter.CreateCounter<long>(
        "akkakv.transfer.partitions", "{partition}", "Partitions that this node has pulled to their end");

    public Counter<long> DroppedPartitions => field ??= _meter.CreateCounter<long>(
        "akkakv.transfer.dropped", "{partition}", "Partitions of others that this node has handed on and dropped");

    /// <inheritdoc/>
    public void Dispose() => _meter.Dispose();
}
