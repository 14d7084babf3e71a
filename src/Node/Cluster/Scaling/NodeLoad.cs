using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>The load of one member, and its disk space.</summary>
/// <param name="Name">The member's name.</param>
/// <param name="RequestsPerSecond">The rate of reads and writes that it coordinated over the last ten seconds.</param>
/// <param name="P99">The 99th percentile of their latency.</param>
/// <param name="DataBytes">Bytes of its stores.</param>
/// <param name="FreeBytes">Free bytes on its disk; null if unknown.</param>
internal sealed record NodeLoad(string Name, double RequestsPerSecond, TimeSpan P99, long DataBytes, long? FreeBytes)
{
    /// <summary>The busy fraction of the CPUs that the process may use; null if unknown.</summary>
    public double? CpuUtilization { get; init; }

    public double CpuCount { get; init; } = 1;

    /// <summary>The busy fraction of the busiest event loop; null if unknown.</summary>
    public double? LoopUtilization { get; init; }

    /// <summary>The key with the most requests; null if no key stands out.</summary>
    public HotKeyInfo? HottestKey { get; init; }

    /// <summary>The estimated number of live keys in its stores; null if unknown.</summary>
    public long? Keys { get; init; }

    /// <summary>The disk space for data that moves to it; null if unknown.</summary>
    public long? AvailableBytes { get; init; }

    /// <summary>The member whose replacement is due, but lacks a new node; usually null.</summary>
    public string? NeedsSpareFor { get; init; }

    /// <summary>The fraction of usable disk space that the stores occupy, from 0 to 1. Other data on the disk is excluded.</summary>
    public double? UsedSpace => DataBytes + FreeBytes <= 0 ? 0 : (double)DataBytes / (DataBytes + FreeBytes);

    /// <summary>Returns null if the report is malformed, or if its sender has no ring yet.</summary>
    public static NodeLoad? Of(string name, NodeReport report)
    {
        try
        {
            var statistics = ApiJson.Deserialize<MemberStatistics>(report.Json);
            if (statistics is not { Load: { Reads: { } reads, Writes: { } writes } load, Space: { } space }) return null;
            var p99 = TimeSpan.FromMilliseconds(Math.Max(reads.P99Milliseconds, writes.P99Milliseconds));
            var processors = Math.Max(1, statistics.Process?.CpuCount ?? 1);
            var cpus = statistics.Process?.CpuAllowance is { } allowance and > 0 ? allowance : processors;
            return new NodeLoad(name, reads.PerSecond + writes.PerSecond, p99, space.TableBytes + space.MemtableBytes, space.FreeBytes)
            {
                CpuUtilization = statistics.Process?.CpuCores / cpus,
                NeedsSpareFor = statistics.Replacement is { NeedsSpare: true, SecondsLeft: 0 } due ? due.Member : null,
                AvailableBytes = statistics.TransferLimits?.AvailableBytes,
                Keys = space.LiveKeys,
                CpuCount = cpus,
                LoopUtilization = statistics.Process?.LoopUtilization,
                HottestKey = load.HotKeys is [var hottest, ..] ? hottest : null,
            };
        }
        catch (Exception e) when (e is FormatException or OverflowException)
        {
            return null;
        }
    }
}
