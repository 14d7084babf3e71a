using System.Diagnostics.Metrics;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The gauges of a node. Their values are computed only when metrics are collected.</summary>
internal static class NodeGauges
{
    public static void Show(NodeParts parts)
    {
        var meter = parts.Context.Meters.Meter;
        ShowRequests(meter, parts);
        ShowMembers(meter, parts);
        ShowDataCenters(meter, parts);
        ShowRing(meter, parts);
        ShowHints(meter, parts);
        ShowRepair(meter, parts);
        ShowBackground(meter, parts.Background);
        ShowBackup(meter, parts.Backups.LastBackup);
        meter.CreateObservableGauge(
            "akkakv.restore.unfinished", () => parts.Backups.LastRestore.Unfinished is null ? 0 : 1,
            "{restore}", "1 while a restore is running, or was interrupted and has been neither repeated nor aborted");
        meter.CreateObservableGauge(
            "akkakv.key_index.progress", () => KeyIndexStatus.Of(parts.Disk.KeyIndexes).Progress,
            "{fraction}", "Fraction of this node's rows that its key index covers; 1 when it can serve listings");
        IndexMonitor.Show(meter, parts);
        ShowMemory(meter, parts.Disk, parts.Memory);
        ShowDisk(meter, parts);
        ShowSpace(meter, parts);
        ShowCertificates(meter, parts);
        ScalingGauges.Show(meter, parts);
        parts.Feeds.Show(meter);
    }

    private static void ShowRequests(Meter meter, NodeParts parts)
    {
        var admission = parts.Traffic.Admission;
        meter.CreateObservableGauge("akkakv.requests.active", () => admission.TotalCount, "{request}", "Client requests in flight");
        meter.CreateObservableGauge(
            "akkakv.requests.limit", () => admission.Limit, "{request}", "Current limit on concurrent client requests");
        meter.CreateObservableGauge("akkakv.watch.active", () => parts.Watches.Count, "{watch}",
            "Watches that this node serves, including those of lock waiters");
    }

    private static void ShowBackground(Meter meter, BackgroundScheduler scheduler)
    {
        meter.CreateObservableCounter(
            "akkakv.background.time", () => ByClass(work => scheduler.TimeOf(work).TotalSeconds),
            "s", "Time in which background work ran, by class");
        meter.CreateObservableGauge(
            "akkakv.background.share", () => ByClass(scheduler.ShareOf),
            "{fraction}", "Fraction of the time in which background work may run, by class");

        static IEnumerable<Measurement<double>> ByClass(Func<WorkClass, double> measure) => Enum.GetValues<WorkClass>().Select(work =>
            new Measurement<double>(measure(work), new KeyValuePair<string, object?>("class", work.ToString().ToLowerInvariant())));
    }

    private static void ShowMembers(Meter meter, NodeParts parts)
    {
        meter.CreateObservableGauge(
            "akkakv.liveness.members",
            () => Enum.GetValues<HealthState>().Select(kind => new Measurement<int>(
                parts.Peers.Liveness.AllHealth.Count(health => health.Kind == kind),
                new KeyValuePair<string, object?>("verdict", kind.ToString().ToLowerInvariant()))),
            "{member}", "Other members as this node sees them, by verdict (up, suspected or down)");
        meter.CreateObservableGauge(
            "akkakv.clock.lead", () => parts.Context.Clocks.LeadMilliseconds,
            "ms", "How far this node's clock is ahead of the peer median");
        meter.CreateObservableGauge(
            "akkakv.lane.queued",
            () => parts.Peers.AllOutboxes.Where(lanes => IsMember(lanes.Key)).Select(lanes =>
                new Measurement<int>(lanes.Sum(lane => lane.QueuedBytes), Of(parts, "peer", lanes.Key))),
            "By", "Bytes queued for a member, by peer");
        meter.CreateObservableCounter(
            "akkakv.lane.messages",
            () => parts.Peers.AllOutboxes.Where(lanes => IsMember(lanes.Key)).Select(lanes =>
                new Measurement<long>(lanes.Sum(lane => lane.SentMessages), Of(parts, "peer", lanes.Key))),
            "{message}", "Requests and responses sent to a member, by peer; each chunk counts as one");
        meter.CreateObservableGauge(
            "akkakv.lane.open",
            () => parts.Peers.States.Where(peer => IsMember(peer.Key))
                .Select(peer => new Measurement<int>(peer.Value.IsOpen ? 1 : 0, Of(parts, "peer", peer.Key))),
            "{lane}", "1 if the lane to a member is open, by peer");

        bool IsMember(ReplicaId peer) => parts.Context.Ring?.MemberOf(peer) is not null;
    }

    private static void ShowDataCenters(Meter meter, NodeParts parts)
    {
        meter.CreateObservableGauge(
            "akkakv.data_center.reachable", () => ByDataCenter(remote => remote.IsReachable ? 1 : 0),
            "{data_center}", "1 if this node reaches any member of another data center, by remote");
        meter.CreateObservableGauge(
            "akkakv.data_center.inbound_lag", () => ByDataCenter(remote => remote.Lag.Inbound.TotalSeconds),
            "s", "How far this node's data center is behind another, by remote");
        meter.CreateObservableGauge(
            "akkakv.data_center.outbound_lag", () => ByDataCenter(remote => remote.Lag.Outbound.TotalSeconds),
            "s", "How far another data center is behind this node's, by remote");

        IEnumerable<Measurement<double>> ByDataCenter(Func<RemoteDataCenter, double> measure) => RemoteDataCenter.AllOf(parts)
            .Select(remote => new Measurement<double>(measure(remote), new KeyValuePair<string, object?>("remote", remote.Name)));
    }

    private static void ShowRing(Meter meter, NodeParts parts)
    {
        meter.CreateObservableGauge(
            "akkakv.ring.epoch", () => parts.Context.Ring?.Document.Epoch ?? 0,
            "{epoch}", "This node's ring epoch; 0 if it has no ring");
        meter.CreateObservableGauge(
            "akkakv.ring.partitions_without_write_quorum", () => RingHealth.PartitionsWithoutWriteQuorum(parts),
            "{partition}", "Partitions with too few reachable, writable owners for the default write quorum");
        meter.CreateObservableGauge(
            "akkakv.ring.failures_survivable", () => RingHealth.FailuresSurvivable(parts), "{node}",
            "Additional node failures that the cluster can tolerate with every key available at the default quorums");
        meter.CreateObservableGauge(
            "akkakv.ring.partitions_moving",
            () => new[] { MovePhase.Pending, MovePhase.Moved }.Select(phase => new Measurement<int>(
                parts.Context.Ring?.PartitionsIn(phase) ?? 0,
                new KeyValuePair<string, object?>("phase", phase.ToString().ToLowerInvariant()))),
            "{partition}", "Partitions that are moving to new owners, by phase (pending or moved)");
        meter.CreateObservableGauge(
            "akkakv.transfer.arriving", () => parts.Moves.Statistics.Remaining,
            "{partition}", "Incoming partitions that have not finished streaming to this node");
        meter.CreateObservableGauge(
            "akkakv.transfer.to_hand_on", () => parts.Moves.Statistics.ToHandOff,
            "{partition}", "Partitions that this node must still hand off to their owners");
    }

    private static void ShowHints(Meter meter, NodeParts parts)
    {
        var hints = parts.Disk.Hints;
        meter.CreateObservableGauge("akkakv.hints.count", () => hints.Count, "{hint}", "Keys with pending hints on this node");
        meter.CreateObservableGauge("akkakv.hints.bytes", () => hints.Bytes, "By", "Size of hints and of records held for other nodes");
        meter.CreateObservableGauge(
            "akkakv.hints.waiting", () => hints.Totals.Select(held => new Measurement<int>(held.Hints, Of(parts, "target", held.Target))),
            "{hint}", "Pending hints by target member");
        meter.CreateObservableGauge(
            "akkakv.hints.oldest",
            () => hints.Totals.Select(held => new Measurement<double>(
                held.Age(parts.Context.Time).TotalSeconds, Of(parts, "target", held.Target))),
            "s", "Age of the oldest pending hint, by target member");
    }

    private static void ShowRepair(Meter meter, NodeParts parts) => meter.CreateObservableGauge(
        "akkakv.repair.oldest_exchange", () => parts.Repairs.OldestSeconds,
        "s", "Time since the least recently repaired partition completed an exchange");

    private static void ShowBackup(Meter meter, LastBackup backup) => meter.CreateObservableGauge(
        "akkakv.backup.age",
        () =>
        {
            // A scrape does not wait for other nodes. It reads the cached value and starts the next read.
            _ = backup.RefreshAsync();
            return backup.Latest is { } latest ? [new(latest.AgeSeconds)] : Array.Empty<Measurement<long>>();
        },
        "s", "Time since the latest successful backup began, which a node learns one scrape late; absent if there is none");

    private static void ShowMemory(Meter meter, NodeDisk disk, MemoryAccountant requests)
    {
        meter.CreateObservableGauge("akkakv.memory.limit", () => disk.Memory.TotalBytes, "By", "The node's memory budget");
        meter.CreateObservableGauge(
            "akkakv.memory.budget",
            () => disk.Memory.Parts.Select(part => new Measurement<long>(part.Bytes, new KeyValuePair<string, object?>("part", part.Name))),
            "By", "The memory budget, by part");
        meter.CreateObservableGauge(
            "akkakv.memory.cache_used", () => disk.Cache.UsedBytes, "By", "Size of the cached data blocks, indexes and filters");
        meter.CreateObservableGauge("akkakv.memory.requests_limit", () => requests.Limit, "By", "The memory that requests share");
        meter.CreateObservableGauge(
            "akkakv.memory.requests_used",
            () => requests.Accounts.Select(
                account => new Measurement<long>(account.Used, new KeyValuePair<string, object?>("account", account.Name))),
            "By", "The memory that requests hold, by account");
    }

    private static void ShowDisk(Meter meter, NodeParts parts)
    {
        meter.CreateObservableGauge("akkakv.disk.free", () => Measure(volume => volume.Free), "By", "Free space on the data volume");
        meter.CreateObservableGauge("akkakv.disk.capacity", () => Measure(volume => volume.Size), "By", "Size of the data volume");
        meter.CreateObservableGauge(
            "akkakv.disk.reserve", () => parts.Disk.Reserve.Bytes, "By", "The free space below which the node has no space for new data");
        meter.CreateObservableGauge(
            "akkakv.disk.read_only", () => parts.Disk.AcceptsWrites ? 0 : 1,
            "{node}", "1 while the node rejects writes because it cannot write to its disk, otherwise 0");

        Measurement<long>[] Measure(Func<(long Free, long Size), long> value) =>
            DiskSpace.Of(parts.Context.Settings.DataDirectory) is { } volume ? [new(value(volume))] : [];
    }

    private static void ShowSpace(Meter meter, NodeParts parts)
    {
        meter.CreateObservableGauge(
            "akkakv.space.keys",
            () => Estimate() is { } space
                ? [Keys(space.LiveRows, "live"), Keys(space.TombstoneRows, "tombstone"), Keys(space.ExpiredRows, "expired")]
                : Array.Empty<Measurement<long>>(),
            "{key}", "Estimated keys on this node, by state (live, tombstone or expired), as of the previous scrape");
        meter.CreateObservableGauge(
            "akkakv.space.reclaimable", () => Estimate()?.ReclaimableBytes ?? 0, "By", "Estimated SSTable bytes that compaction can free");
        meter.CreateObservableGauge(
            "akkakv.purge.suspended", () => parts.Context.Ring is { } ring && parts.Reclaim.Blockers.Current(ring) is not null ? 1 : 0,
            "{node}", "1 while something blocks this node's purges, otherwise 0");

        // A scrape does not wait for the disk. It reads the cached estimate and starts the next one.
        Storage.SpaceEstimate? Estimate()
        {
            _ = parts.Reclaim.Space.RefreshAsync();
            return parts.Reclaim.Space.Latest;
        }

        static Measurement<long> Keys(long count, string state) => new(count, new KeyValuePair<string, object?>("state", state));
    }

    private static void ShowCertificates(Meter meter, NodeParts parts)
    {
        meter.CreateObservableGauge(
            "akkakv.certificate.remaining", () => Measure(state => (state.NotAfter - parts.Context.Time.GetUtcNow()).TotalSeconds),
            "s", "Time until the first certificate in a listener's chain expires; negative afterward");
        meter.CreateObservableGauge(
            "akkakv.certificate.lifetime", () => Measure(state => (state.NotAfter - state.NotBefore).TotalSeconds),
            "s", "Total validity period of the first certificate in a listener's chain to expire");
        meter.CreateObservableGauge(
            "akkakv.certificate.stale", () => Measure(state => state is { ReloadError: null, RestartReason: null } ? 0 : 1),
            "{listener}", "1 while a listener does not use its current certificate files, otherwise 0");

        IEnumerable<Measurement<double>> Measure(Func<CertificateState, double> value) => parts.Certificates.States.Select(
            state => new Measurement<double>(value(state), new KeyValuePair<string, object?>("listener", state.Listener)));
    }

    private static KeyValuePair<string, object?> Of(NodeParts parts, string tag, ReplicaId replica) =>
        new(tag, parts.Context.NameOf(replica));
}
