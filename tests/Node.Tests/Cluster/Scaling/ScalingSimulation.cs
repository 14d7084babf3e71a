namespace AkkaKv.Node.Tests;

/// <summary>The demand on a simulated cluster, in multiples of one node's capacity.</summary>
/// <param name="Traffic">Requests that are spread over all keys.</param>
/// <param name="Data">The stored data, including replicas.</param>
/// <param name="HotKey">The load that one key puts on each of its replicas.</param>
/// <param name="Background">The load that backups and compactions put on each node.</param>
internal readonly record struct SimulatedDemand(double Traffic, double Data = 0.3, double HotKey = 0, double Background = 0);

/// <summary>Runs the <see cref="Autoscaler"/> with its default thresholds against a model of a cluster.</summary>
/// <remarks>
/// The seed chooses the speed of the machines, whether the CPUs or the event loop saturate first, and the noise. A new node takes no load
/// until its move has finished. Compactions vary each node's disk usage by 3%.
/// </remarks>
internal sealed class ScalingSimulation
{
    private const int Replicas = 3;

    private static readonly AutoscaleSettings Settings =
        NodeSettings.FromHocon("akkakv { node.name = n1, autoscale { mode = dry-run, most = 30, interval = 15s } }").Autoscale;

    private readonly Random _random;
    private readonly double _requestsAtCapacity;
    private readonly bool _isLoopBound;

    public ScalingSimulation(int seed)
    {
        _random = new Random(seed);
        _requestsAtCapacity = Between(5_000, 200_000);
        _isLoopBound = seed % 2 == 0;
    }

    public int Nodes { get; private set; } = Replicas;

    /// <summary>The high threshold of the resource that saturates first.</summary>
    public double Threshold => _isLoopBound ? Settings.LoopHigh : Settings.CpuHigh;

    /// <summary>Plants a bug: the autoscaler is told that moves take no time.</summary>
    public bool HidesMoveTime { get; init; }

    /// <summary>Plants a bug: the reports omit the hot key.</summary>
    public bool HidesHotKey { get; init; }

    public List<ScaleDecision> Changes { get; } = [];

    public HashSet<ScaleVerdict> Verdicts { get; } = [];

    /// <summary>How often growth was followed by shrinking, or the reverse.</summary>
    public int Reversals => Changes.Zip(Changes.Skip(1)).Count(pair => pair.First.Verdict != pair.Second.Verdict);

    public double PeakUtilization { get; private set; }

    public double PeakDiskUsage { get; private set; }

    public double Between(double low, double high) => low + ((high - low) * _random.NextDouble());

    /// <summary>Runs the cluster under a demand that is a function of the time in hours.</summary>
    public void Run(double hours, TimeSpan moveTime, Func<double, SimulatedDemand> demandAt)
    {
        var autoscaler = new Autoscaler(Settings);
        var (target, readyAt) = (Nodes, TimeSpan.Zero);
        for (var now = TimeSpan.Zero; now.TotalHours < hours; now += Settings.Interval)
        {
            if (now >= readyAt) Nodes = target;
            var demand = demandAt(now.TotalHours);
            PeakUtilization = Math.Max(PeakUtilization, demand.Traffic / Nodes);
            PeakDiskUsage = Math.Max(PeakDiskUsage, demand.Data / Nodes);
            var reports = Enumerable.Range(0, Nodes).Select(node => Report(node, demand, now));
            var load = new ClusterLoad(Nodes, Replicas, [.. reports], [], Nodes == target ? null : "partitions are moving")
            {
                MoveTime = HidesMoveTime ? TimeSpan.Zero : moveTime,
            };
            var decision = autoscaler.Decide(load, (long)now.TotalMilliseconds);
            Verdicts.Add(decision.Verdict);
            if (decision.Verdict is not (ScaleVerdict.Grow or ScaleVerdict.Shrink)) continue;
            Changes.Add(decision);
            (target, readyAt) = (decision.Nodes, now + TimeSpan.FromMinutes(1) + (moveTime * Between(0.8, 1.2)));
        }
    }

    private NodeLoad Report(int node, SimulatedDemand demand, TimeSpan now)
    {
        const long DiskBytes = 1L << 40;
        var hot = node < Replicas ? demand.HotKey : 0;
        var offered = (demand.Traffic / Nodes * Between(0.9, 1.1)) + hot;
        var served = Math.Min(offered, 1) * _requestsAtCapacity;
        var busy = Math.Min(offered + demand.Background, 1);
        var p99 = TimeSpan.FromMilliseconds(2 / (1.01 - Math.Min(offered, 1)));
        var garbage = 0.03 * ((now.TotalHours + (0.37 * node)) % 1);
        var bytes = (long)(DiskBytes * Math.Min(demand.Data / Nodes * (1 + garbage), 1));
        return new NodeLoad("node", served, p99, bytes, DiskBytes - bytes)
        {
            CpuCount = 4,
            CpuUtilization = _isLoopBound ? busy / 2 : busy,
            LoopUtilization = _isLoopBound ? busy : busy / 2,
            HottestKey = hot > 0 && !HidesHotKey ? new HotKeyInfo { Key = "hot", PerSecond = served * hot / offered } : null,
        };
    }
}
