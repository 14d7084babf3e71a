using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Whether the autoscaler changes the number of nodes.</summary>
internal enum AutoscaleMode
{
    /// <summary>The autoscaler does not run.</summary>
    Off,

    /// <summary>The autoscaler only reports its decisions.</summary>
    DryRun,

    /// <summary>The autoscaler starts and stops nodes.</summary>
    On,
}

/// <summary>The endpoint of the <c>akkakv dev</c> process that starts and stops the nodes.</summary>
/// <param name="Url">The endpoint's URL; empty for none.</param>
/// <param name="Token">The endpoint's access token.</param>
internal sealed record LocalProviderSettings(string Url, string Token)
{
    /// <inheritdoc/>
    public override string ToString() => Url;
}

/// <summary>The StatefulSets that run the nodes.</summary>
/// <param name="Namespace">The StatefulSet's namespace; empty for the pod's own namespace.</param>
/// <param name="StatefulSet">The StatefulSet's name, or the comma-separated names of one StatefulSet for each zone.</param>
/// <param name="Url">The API server URL; empty for the in-cluster API server.</param>
internal sealed record KubernetesProviderSettings(string Namespace, string StatefulSet, string Url)
{
    internal string[] StatefulSets => StatefulSet.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    /// <summary>True if the nodes scale new StatefulSets to the size of the first ring, or of the stored one.</summary>
    internal bool Bootstraps { get; init; }
}

/// <summary>The autoscaler's thresholds and provider. A high threshold of 0 disables its signal.</summary>
internal sealed record AutoscaleSettings
{
    /// <summary>The highest valid node limit.</summary>
    internal const int MaximumNodes = 1000;

    /// <summary>The request rate thresholds that complete a configuration that sets only one of the two.</summary>
    private static readonly (long High, long Low) DefaultRequests = (20_000, 8_000);

    /// <summary>Whether the autoscaler acts.</summary>
    public required AutoscaleMode Mode { get; init; }

    /// <summary>The minimum number of nodes.</summary>
    public required int Least { get; init; }

    /// <summary>The maximum number of nodes.</summary>
    public required int Most { get; init; }

    /// <summary>How often the autoscaler checks the load.</summary>
    public required TimeSpan Interval { get; init; }

    /// <summary>The autoscaler adds nodes if the average CPU utilization is above this fraction (0 to 1).</summary>
    public double CpuHigh { get; init; }

    /// <summary>The autoscaler removes a node only if the average CPU utilization would be at most this fraction (0 to 1).</summary>
    public double CpuLow { get; init; }

    /// <summary>The autoscaler adds nodes if the average event loop utilization is above this fraction (0 to 1).</summary>
    public double LoopHigh { get; init; }

    /// <summary>The autoscaler removes a node only if the average event loop utilization would be at most this fraction (0 to 1).</summary>
    public double LoopLow { get; init; }

    /// <summary>The autoscaler adds nodes if the requests per second per node exceed this.</summary>
    public required long RequestsHigh { get; init; }

    /// <summary>The autoscaler removes a node only if the remaining nodes would each serve at most this many requests per second.</summary>
    public required long RequestsLow { get; init; }

    /// <summary>The autoscaler adds nodes if a typical node's p99 latency is above this.</summary>
    public required TimeSpan P99High { get; init; }

    /// <summary>The autoscaler removes a node only if a typical node's p99 latency is at most this.</summary>
    public required TimeSpan P99Low { get; init; }

    /// <summary>The autoscaler adds nodes if disk usage on the fullest node is above this fraction (0 to 1).</summary>
    public required double SpaceHigh { get; init; }

    /// <summary>The autoscaler removes a node only if disk usage on every remaining node would be at most this fraction (0 to 1).</summary>
    public required double SpaceLow { get; init; }

    /// <summary>How long the load must stay too high before the autoscaler adds nodes.</summary>
    public required TimeSpan GrowAfter { get; init; }

    /// <summary>How long the load must stay low enough before the autoscaler removes a node.</summary>
    public required TimeSpan ShrinkAfter { get; init; }

    /// <summary>How long the autoscaler waits after one change before it starts the next.</summary>
    public required TimeSpan CoolDown { get; init; }

    /// <summary>Set if <c>akkakv dev</c> starts and stops the nodes.</summary>
    public LocalProviderSettings? Local { get; init; }

    /// <summary>Set if Kubernetes starts and stops the nodes.</summary>
    public KubernetesProviderSettings? Kubernetes { get; init; }

    /// <summary>The limits in effect: those that an operator has stored in the ring, or else the configured ones.</summary>
    internal NodeLimits LimitsOr(NodeLimits? stored) => stored ?? new NodeLimits(Least, Most);

    internal static AutoscaleSettings Read(SettingsReader read, int replicas)
    {
        const string Root = "akkakv.autoscale";
        var (longest, day) = (TimeSpan.FromHours(1), TimeSpan.FromDays(1));
        var provider = read.Choice($"{Root}.provider", ("none", "none"), ("local", "local"), ("kubernetes", "kubernetes"));
        var requestsHigh = ReadRate(read, $"{Root}.requests-per-second.high");
        var requestsLow = ReadRate(read, $"{Root}.requests-per-second.low");
        var settings = new AutoscaleSettings
        {
            Mode = read.Choice(
                $"{Root}.mode", ("off", AutoscaleMode.Off), ("dry-run", AutoscaleMode.DryRun), ("on", AutoscaleMode.On),
                ("false", AutoscaleMode.Off), ("no", AutoscaleMode.Off), ("true", AutoscaleMode.On), ("yes", AutoscaleMode.On)),
            Least = read.Number($"{Root}.least", 1, MaximumNodes),
            Most = read.Number($"{Root}.most", 1, MaximumNodes),
            Interval = read.Duration($"{Root}.interval", TimeSpan.FromMilliseconds(100), TimeSpan.FromMinutes(5)),
            CpuHigh = read.Number($"{Root}.cpu-percent.high", 0, 100) / 100.0,
            CpuLow = read.Number($"{Root}.cpu-percent.low", 0, 100) / 100.0,
            LoopHigh = read.Number($"{Root}.loop-percent.high", 0, 100) / 100.0,
            LoopLow = read.Number($"{Root}.loop-percent.low", 0, 100) / 100.0,
            RequestsHigh = requestsHigh ?? (requestsLow is null ? 0 : DefaultRequests.High),
            RequestsLow = requestsLow ?? DefaultRequests.Low,
            P99High = read.Duration($"{Root}.p99.high", TimeSpan.Zero, RequestLimits.MaximumTimeout),
            P99Low = read.Duration($"{Root}.p99.low", TimeSpan.Zero, RequestLimits.MaximumTimeout),
            SpaceHigh = read.Number($"{Root}.space-percent.high", 0, 100) / 100.0,
            SpaceLow = read.Number($"{Root}.space-percent.low", 0, 100) / 100.0,
            GrowAfter = read.Duration($"{Root}.grow-after", TimeSpan.Zero, longest),
            ShrinkAfter = read.Duration($"{Root}.shrink-after", TimeSpan.Zero, day),
            CoolDown = read.Duration($"{Root}.cool-down", TimeSpan.Zero, day),
            Local = provider == "local"
                ? new LocalProviderSettings(read.Text($"{Root}.local.url"), read.Text($"{Root}.local.token"))
                : null,
            Kubernetes = provider == "kubernetes"
                ? new KubernetesProviderSettings(
                    read.Text($"{Root}.kubernetes.namespace"),
                    read.Text($"{Root}.kubernetes.stateful-set"),
                    read.Text($"{Root}.kubernetes.url"))
                {
                    Bootstraps = read.Switch($"{Root}.kubernetes.bootstrap"),
                }
                : null,
        };
        if (settings.Kubernetes is { } kubernetes && (kubernetes.Bootstraps || settings.Mode != AutoscaleMode.Off))
        {
            var sets = kubernetes.StatefulSets;
            if (sets.Length == 0) read.Fail($"{Root}.kubernetes.stateful-set", "is empty");
            if (sets.Distinct().Count() < sets.Length) read.Fail($"{Root}.kubernetes.stateful-set", "lists a StatefulSet twice");
        }

        if (settings.Mode == AutoscaleMode.Off) return settings;
        if (settings.Mode == AutoscaleMode.On && provider == "none")
            read.Fail($"{Root}.provider", "is none; it must be local or kubernetes when the mode is on");
        if (settings.Local is { } local && !Uri.IsWellFormedUriString(local.Url, UriKind.Absolute))
            read.Fail($"{Root}.local.url", $"is '{local.Url}', which is not an absolute URL");
        if (settings.Least < replicas && read.AreValid("akkakv.cluster.replicas"))
            read.Fail($"{Root}.least", $"is {settings.Least}, fewer than akkakv.cluster.replicas ({replicas})", "akkakv.cluster.replicas");
        if (settings.Most < settings.Least && read.AreValid($"{Root}.least"))
            read.Fail($"{Root}.most", $"is {settings.Most}, less than {Root}.least ({settings.Least})", $"{Root}.least");
        CheckThresholds(read, $"{Root}.cpu-percent", settings.CpuHigh, settings.CpuLow);
        CheckThresholds(read, $"{Root}.loop-percent", settings.LoopHigh, settings.LoopLow);
        CheckThresholds(read, $"{Root}.requests-per-second", settings.RequestsHigh, settings.RequestsLow);
        CheckThresholds(read, $"{Root}.p99", settings.P99High.TotalMilliseconds, settings.P99Low.TotalMilliseconds);
        CheckThresholds(read, $"{Root}.space-percent", settings.SpaceHigh, settings.SpaceLow);
        return settings;
    }

    private static long? ReadRate(SettingsReader read, string key) =>
        read.Text(key).Equals("auto", StringComparison.OrdinalIgnoreCase) ? null : read.LongNumber(key, 0, long.MaxValue);

    // Thresholds that are too close together would make the cluster size oscillate.
    private static void CheckThresholds(SettingsReader read, string key, double high, double low)
    {
        if (high > 0 && low > 0.8 * high && read.AreValid($"{key}.high"))
            read.Fail($"{key}.low", $"is more than 80% of {key}.high; lower it too, or the cluster size would oscillate", $"{key}.high");
    }
}
