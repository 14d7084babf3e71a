namespace AkkaKv.Node;

/// <summary>A signal's current and expected values.</summary>
/// <param name="Signal">The signal.</param>
/// <param name="Reading">The measurement.</param>
/// <param name="Current">The part of the demand that more nodes would share.</param>
/// <param name="Rise">Its expected increase until a node that is added now has its data.</param>
internal sealed record SignalForecast(ScalingSignal Signal, SignalReading Reading, double Current, double Rise)
{
    public double Expected => Current + Rise;

    /// <summary>
    /// The node count that keeps the signal below its high threshold. Changes do not overlap, so it must suffice for two of them: this one
    /// and the next.
    /// </summary>
    public int NodesNeeded(int nodes) => Signal.Kind == SignalKind.Latency
        ? nodes + 1
        : (int)Math.Clamp(Math.Ceiling((nodes * (Current + (2 * Rise)) / Signal.High) - 1e-9), nodes + 1, int.MaxValue);

    /// <summary>The expected value after the cluster has shrunk; null if it is unknown.</summary>
    public double? AfterShrinking(int from, int to) =>
        Signal.Kind == SignalKind.Latency ? Reading.Value : (Reading.Value + Rise) * from / to;
}

/// <summary>Keeps the history of one signal, and forecasts the part of it that more nodes would share.</summary>
internal sealed class SignalTracker(ScalingSignal signal)
{
    /// <summary>Below this share of the requests for one key, new nodes can still take over most of the work of its replicas.</summary>
    private const double DominantShare = 0.5;

    /// <summary>Traffic follows a daily cycle, so its trend does not hold for long. Data grows more steadily.</summary>
    private readonly LoadTrend _trend = new(signal.Kind == SignalKind.Data ? TimeSpan.FromDays(1) : TimeSpan.FromHours(2));

    /// <summary>Records a measurement.</summary>
    /// <param name="load">The reports of all members.</param>
    /// <param name="hotShare">The load's <see cref="ClusterLoad.HottestKeyShare"/>.</param>
    /// <param name="leadTime">How far to look ahead.</param>
    /// <param name="now">Milliseconds of a monotonic clock.</param>
    public SignalForecast Observe(ClusterLoad load, double hotShare, TimeSpan leadTime, long now)
    {
        var reading = signal.Read(load);
        var isDominated = hotShare >= DominantShare;
        if (signal.Kind == SignalKind.Latency) return new SignalForecast(signal, reading, isDominated ? 0 : reading.Demand, 0);
        var shared = signal.Kind == SignalKind.Traffic ? reading.Demand * (1 - hotShare) : reading.Demand;
        // The history holds cluster totals, so that it stays valid when the node count changes. A saturated cluster's total is its
        // capacity: recording that would make each growth look like rising demand, and cause more growth.
        if (signal.Kind == SignalKind.Data || !load.IsSaturated) _trend.Add(now, shared * load.Nodes);
        return new SignalForecast(signal, reading, isDominated ? shared : reading.Demand, _trend.RiseWithin(leadTime) / load.Nodes);
    }
}
