namespace AkkaKv.Node;

/// <summary>How a node publishes its metrics and logs (docs/reference/metrics.md).</summary>
internal sealed record TelemetrySettings
{
    /// <summary>True if <c>GET /metrics</c> returns the metrics in Prometheus's text format.</summary>
    public required bool HasPrometheus { get; init; }

    /// <summary>An additional port that serves only metrics; 0 for none.</summary>
    public int PrometheusPort { get; init; }

    /// <summary>The OpenTelemetry collector that receives the node's metrics and spans over OTLP; null for none.</summary>
    public required Uri? OtlpEndpoint { get; init; }

    /// <summary>How often the node sends its metrics to the collector.</summary>
    public required TimeSpan OtlpInterval { get; init; }

    /// <summary>The most sampled requests per second whose traces the node continues; 0 for none.</summary>
    public int TracesPerSecond { get; init; } = 100;

    /// <summary>The duration from which a request enters the slow log.</summary>
    public TimeSpan SlowRequest { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>True if each log line is a JSON object.</summary>
    public required bool LogsJson { get; init; }

    /// <inheritdoc/>
    public override string ToString() =>
        $"Prometheus {(HasPrometheus ? "on" : "off")}, OTLP {SecretText.Of(OtlpEndpoint?.ToString() ?? "off")}";

    internal static TelemetrySettings Read(SettingsReader read) => new()
    {
        HasPrometheus = read.Switch("akkakv.metrics.prometheus"),
        PrometheusPort = read.Number("akkakv.metrics.port", 0, 65535),
        OtlpEndpoint = ReadEndpoint(read),
        OtlpInterval = read.Duration("akkakv.metrics.otlp-interval", TimeSpan.FromMilliseconds(100), TimeSpan.FromHours(1)),
        TracesPerSecond = read.Number("akkakv.metrics.traces-per-second", 0, 100_000),
        SlowRequest = read.Duration("akkakv.metrics.slow-request", TimeSpan.FromMilliseconds(1), TimeSpan.FromHours(1)),
        LogsJson = read.Choice("akkakv.log-format", ("text", false), ("json", true)),
    };

    private static Uri? ReadEndpoint(SettingsReader read)
    {
        const string Key = "akkakv.metrics.otlp-endpoint";
        var text = read.Text(Key);
        if (text.Length == 0) return null;
        if (Uri.TryCreate(text, UriKind.Absolute, out var endpoint) && endpoint.Scheme is "http" or "https") return endpoint;
        read.Fail(Key, $"is '{text}'; it must be a URL such as http://collector:4317");
        return null;
    }

    internal static LogLevel ReadLogLevel(SettingsReader read)
    {
        const string Key = "akkakv.log-level";
        var text = read.Text(Key);
        // Also accept the short names that other logging libraries use.
        var name = text.ToLowerInvariant() switch { "info" => "information", "warn" => "warning", var other => other };
        if (Enum.TryParse<LogLevel>(name, ignoreCase: true, out var level) && level != LogLevel.None) return level;
        read.Fail(Key, $"is '{text}'; it must be trace, debug, information, warning or error");
        return LogLevel.Information;
    }
}
