using System.Globalization;

namespace AkkaKv.Node;

/// <summary>One measurement of a signal.</summary>
/// <param name="Value">The measured value, which decides about shrinking; null unless every member has reported it.</param>
/// <param name="Demand">The part of the value that client requests or stored data explain, which decides about growth.</param>
internal readonly record struct SignalReading(double? Value, double Demand);

/// <summary>What determines a signal's value, and therefore how it responds to more nodes.</summary>
internal enum SignalKind
{
    /// <summary>Requests, which are divided among the nodes unless they are for the same key.</summary>
    Traffic,

    /// <summary>Stored data, which is divided among the nodes.</summary>
    Data,

    /// <summary>Latency, on which the effect of more nodes is unknown.</summary>
    Latency,
}

/// <summary>A quantity that the autoscaler keeps between two thresholds.</summary>
/// <param name="Name">The name of its settings under <c>akkakv.autoscale</c>.</param>
/// <param name="Description">Its name in messages.</param>
/// <param name="NumberFormat">The format of its values in messages.</param>
/// <param name="Kind">How it responds to more nodes.</param>
/// <param name="High">The threshold for growth.</param>
/// <param name="Low">The threshold for shrinking.</param>
/// <param name="Read">Combines the members' reports.</param>
internal sealed record ScalingSignal(
    string Name, string Description, string NumberFormat, SignalKind Kind, double High, double Low, Func<ClusterLoad, SignalReading> Read)
{
    /// <summary>
    /// The most CPU time that one request explains, over all replicas. A small request on a busy cluster takes about a tenth of it. The
    /// remainder is attributed to background work, such as a backup or a compaction, which uses spare time on a cluster of any size.
    /// </summary>
    private const double RequestCostLimitSeconds = 0.001;

    /// <summary>Below this rate per node, a report covers fewer than 100 requests, and its p99 is merely the slowest of them.</summary>
    private const double MinimumRateForP99 = 10;

    /// <summary>The signals that the settings enable.</summary>
    public static IEnumerable<ScalingSignal> Of(AutoscaleSettings settings) => new ScalingSignal[]
    {
        new("requests-per-second", "the request rate per node", "0'/s'", SignalKind.Traffic, settings.RequestsHigh, settings.RequestsLow,
            load => new SignalReading(load.RequestsPerNode, load.RequestsPerNode)),
        new("cpu-percent", "CPU utilization", "0%", SignalKind.Traffic, settings.CpuHigh, settings.CpuLow,
            load => Utilization(load, node => node.CpuUtilization, load.Reports.Average(node => node.CpuCount))),
        new("loop-percent", "event loop utilization", "0%", SignalKind.Traffic, settings.LoopHigh, settings.LoopLow,
            load => Utilization(load, node => node.LoopUtilization, threads: 1)),
        new("p99", "p99 latency", "0.#' ms'", SignalKind.Latency, settings.P99High.TotalMilliseconds, settings.P99Low.TotalMilliseconds,
            MedianP99),
        new("space-percent", "the highest disk usage", "0%", SignalKind.Data, settings.SpaceHigh, settings.SpaceLow, FullestDisk),
    }.Where(signal => signal.High > 0);

    public string Format(double value) => value.ToString(NumberFormat, CultureInfo.InvariantCulture);

    private static SignalReading Utilization(ClusterLoad load, Func<NodeLoad, double?> of, double threads)
    {
        var average = load.Reports.Average(of) ?? 0;
        return new SignalReading(
            load.Reports.All(node => of(node) is not null) ? average : null,
            Math.Min(average, load.RequestsPerNode * RequestCostLimitSeconds / threads));
    }

    /// <summary>One slow disk does not indicate load, and adding a node would not speed it up.</summary>
    private static SignalReading MedianP99(ClusterLoad load)
    {
        var median = load.Reports.Select(node => node.P99.TotalMilliseconds).Order().ElementAt((load.Reports.Length - 1) / 2);
        return new SignalReading(median, load.RequestsPerNode < MinimumRateForP99 ? 0 : median);
    }

    private static SignalReading FullestDisk(ClusterLoad load)
    {
        var fullest = load.Reports.Max(node => node.UsedSpace) ?? 0;
        return new SignalReading(load.Reports.All(node => node.UsedSpace is not null) ? fullest : null, fullest);
    }
}
