using System.Reflection;
using System.Text.Json;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>
/// Collects this node's statistics: clock, hints, partition moves, load, disk space and anti-entropy. They appear in the node's own status
/// and are sent to other members as JSON in a <see cref="NodeReport"/>.
/// </summary>
internal static class SelfReport
{
    public static readonly string Version =
        typeof(SelfReport).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion ?? "";

    /// <summary>Serializes the report for another member, including this node's HTTP address and optionally its load history.</summary>
    public static byte[] Of(NodeParts node, bool withHistory)
    {
        var report = node.Context.Ring is { } ring ? Collect(node, ring) : new MemberStatistics();
        report.Http = node.Lifecycle.HttpAddress?.ToString();
        report.Indexes = node.Context.Ring is { } current ? IndexMonitor.Local(node, current) : null;
        report.Process = Process(node);
        report.Security = Security(node);
        report.Autoscaler = node.Autoscaler.Latest;
        report.AutoscaleMode = JsonNamingPolicy.KebabCaseLower.ConvertName(node.Context.Settings.Autoscale.Mode.ToString());
        report.Replacement = node.Replacement.Latest;
        report.Down =
        [
            .. node.Replacement.Downtimes
                .Select(down => new DowntimeInfo { ReplicaId = down.Key.ToString(), Seconds = (long)down.Value.TotalSeconds }),
        ];
        report.TransferLimits = TransferLimits(node);
        if (withHistory) report.History = History(node.Traffic.History);
        return ApiJson.Serialize(report);
    }

    public static MemberStatistics Collect(NodeParts node, Ring ring)
    {
        var (clocks, targets) = (node.Context.Clocks, HintTargets(node));
        return new MemberStatistics
        {
            Clock = new ClockInfo { LeadMilliseconds = clocks.LeadMilliseconds, IsTrusted = clocks.CanTimestamp && clocks.CanCheckExpiry },
            Hints = new HintsInfo
            {
                Keys = node.Disk.Hints.Count,
                Bytes = node.Disk.Hints.Bytes,
                Ranges = targets.Sum(target => target.Ranges),
                Targets = targets,
            },
            Moving = Moves(node, ring),
            Load = Load(node.Traffic),
            Space = Space(node, ring),
            Repair = new AntiEntropyInfo
            {
                Enabled = node.Context.Settings.Repair.IsEnabled,
                OldestExchangeSeconds = Math.Round(node.Repairs.OldestSeconds, 1),
                IntervalSeconds = node.Context.Settings.Repair.Interval.TotalSeconds,
            },
        };
    }

    public static HintTargetInfo[] HintTargets(NodeParts node) =>
    [
        .. node.Disk.Hints.Totals.OrderBy(totals => totals.Target).Select(totals => new HintTargetInfo
        {
            Name = node.Context.NameOf(totals.Target),
            DataCenter = node.Context.Ring is { } ring ? DataCenterLabel.Of(ring.Document, ring.MemberOf(totals.Target)) : null,
            ReplicaId = totals.Target.ToString(),
            Hints = totals.Hints,
            Bytes = totals.Bytes,
            Ranges = totals.Ranges,
            Withheld = totals.Withheld > 0 ? totals.Withheld : null,
            WithheldBecause = totals.Withheld > 0 ? totals.WithheldBecause : null,
            Oldest = totals.OldestAt > 0 ? DateTimeOffset.FromUnixTimeMilliseconds(totals.OldestAt) : null,
            OldestSeconds = totals.OldestAt > 0 ? Math.Round(totals.Age(node.Context.Time).TotalSeconds, 1) : null,
        }),
    ];

    public static MovingInfo Moves(NodeParts node, Ring ring)
    {
        var local = node.Moves.Statistics;
        var progress = node.Moves.Progress;
        return new MovingInfo
        {
            Pending = ring.PartitionsIn(MovePhase.Pending),
            Moved = ring.PartitionsIn(MovePhase.Moved),
            Arriving = local.Arriving,
            Pulled = local.Pulled,
            PulledBytes = local.PulledBytes,
            ToHandOff = local.ToHandOff,
            CleanEpoch = node.Moves.CleanEpoch,
            Paused = node.Moves.IsPaused,
            CompletedPartitions = progress.CompletedPartitions,
            CompletedBytes = progress.CompletedBytes,
            PartialBytes = progress.PartialBytes,
            BytesPerSecond = progress.BytesPerSecond,
            PartitionBytes = progress.PartitionBytes > 0 ? progress.PartitionBytes : null,
            Error = progress.Error ?? node.Disk.WhyReadOnly,
        };
    }

    public static SecurityInfo Security(NodeParts node) => new()
    {
        Certificates =
        [
            .. node.Certificates.States.Select(state => new CertificateInfo
            {
                Listener = state.Listener,
                Subject = state.Subject,
                NotBefore = state.NotBefore,
                NotAfter = state.NotAfter,
                ReloadError = state.ReloadError,
                RestartReason = state.RestartReason,
            }),
        ],
        OpenListeners =
        [
            .. ListenerExposure.Open(
                node.Context.Settings, node.Context.Access.Mode, servesHttp: node.Lifecycle.HttpAddress is not null),
        ],
    };

    /// <summary>The part of the space report that <see cref="DiskFindings"/> needs. It starts no estimate.</summary>
    public static SpaceInfo Disk(NodeParts node)
    {
        var (disk, volume) = (node.Disk, DiskSpace.Of(node.Context.Settings.DataDirectory));
        return new SpaceInfo
        {
            FreeBytes = volume?.Free,
            CapacityBytes = volume?.Size,
            ReserveBytes = disk.Reserve.Bytes,
            LostRanges = disk.Lost.Sum(lost => lost.All.Length) is > 0 and var ranges ? ranges : null,
            Unverified = disk.Identity is { IsConfirmed: true, IsVerified: false } ? true : null,
            ReservedPrefixKeys = disk.ReservedPrefixKeys.Count is > 0 and var keys ? keys : null,
            ReadOnlyStores = disk.Stores.Count(store => disk.MetadataFailure is not null || !store.State.AcceptsCommits),
            ReadOnlyBecause = disk.WhyReadOnly,
        };
    }

    private static ProcessInfo Process(NodeParts node) => new()
    {
        Version = Version,
        UptimeSeconds = (long)node.Context.Uptime.TotalSeconds,
        CpuCores = node.Cpu.Cores is { } cores ? Math.Round(cores, 3) : null,
        CpuCount = Environment.ProcessorCount,
        CpuAllowance = node.CpuAllowance,
        LoopUtilization = node.Loops.Utilization is { } busy ? Math.Round(busy, 3) : null,
        MemoryBytes = Environment.WorkingSet,
        MemoryLimitBytes = node.Disk.Memory.TotalBytes,
    };

    private static LoadInfo Load(Traffic traffic) => new()
    {
        Reads = Rate(traffic.Load.Statistics(ofWrites: false)),
        Writes = Rate(traffic.Load.Statistics(ofWrites: true)),
        RequestsActive = traffic.Admission.TotalCount,
        RequestsLimit = traffic.Admission.Limit,
        HotKeys = [.. Describe(traffic.HotKeys)],
    };

    public static IEnumerable<HotKeyInfo> Describe(HotKeys keys)
    {
        foreach (var (key, rate) in keys.Latest)
        {
            yield return new HotKeyInfo
            {
                Key = ApiJson.TextOf(key.Span),
                Key64 = ApiJson.Base64Of(key.Span),
                PerSecond = Math.Round(rate),
            };
        }
    }

    private static RequestRateInfo Rate(LoadStatistics load) => new()
    {
        PerSecond = Math.Round(load.PerSecond, 1),
        P50Milliseconds = Math.Round(load.P50.TotalMilliseconds, 3),
        P99Milliseconds = Math.Round(load.P99.TotalMilliseconds, 3),
        P999Milliseconds = Math.Round(load.P999.TotalMilliseconds, 3),
    };

    private static SpaceInfo Space(NodeParts node, Ring ring)
    {
        // Report the cached estimate now, and let the next report use the new one.
        _ = node.Reclaim.Space.RefreshAsync();
        var estimate = node.Reclaim.Space.Latest;
        var statistics = node.Disk.Stores.Select(store => store.Statistics).ToList();
        return Disk(node) with
        {
            TableBytes = statistics.Sum(store => store.Tables.BytesPerLevel.Sum()),
            MemtableBytes = statistics.Sum(store => store.Tables.MemtableBytes + store.Tables.ClosedMemtableBytes),
            StalledStores = statistics.Count(store => store.Commits.IsStalled),
            LiveKeys = estimate?.LiveRows,
            Tombstones = estimate?.TombstoneRows,
            ExpiredKeys = estimate?.ExpiredRows,
            ReclaimableBytes = estimate?.ReclaimableBytes,
            PurgeBlockedBy = node.Reclaim.Blockers.Current(ring),
        };
    }

    private static TransferLimitsInfo TransferLimits(NodeParts node)
    {
        var settings = node.Context.Settings;
        return new TransferLimitsInfo
        {
            BytesPerSecond = settings.Transfers.BytesPerSecond is < long.MaxValue and var limit ? limit : null,
            AvailableBytes = DiskSpace.Of(settings.DataDirectory) is { } volume ? Math.Max(0, volume.Free - node.Disk.NeededBytes) : null,
        };
    }

    private static LoadHistoryInfo History(LoadHistory history)
    {
        var points = history.Points;
        return new LoadHistoryInfo
        {
            IntervalSeconds = LoadHistory.Interval.TotalSeconds,
            ReadsPerSecond = Series(point => point.Reads.PerSecond),
            WritesPerSecond = Series(point => point.Writes.PerSecond),
            P99Milliseconds = Series(point => Math.Max(point.Reads.P99.TotalMilliseconds, point.Writes.P99.TotalMilliseconds)),
        };

        double[] Series(Func<LoadPoint, double> value) => [.. points.Select(point => Math.Round(value(point), 1))];
    }
}
