using System.Diagnostics;
using System.Diagnostics.Metrics;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;

namespace AkkaKv.Node;

/// <summary>Exports a node's metrics to Prometheus, and its metrics and spans to an OpenTelemetry collector.</summary>
internal static class NodeTelemetry
{
    /// <summary>The path that Prometheus scrapes.</summary>
    public const string PrometheusPath = "/metrics";

    private const string StorageMeter = "AkkaKv.Storage";
    private const string RuntimeMeter = "System.Runtime";

    /// <summary>The SDK allocates room for each instrument's series in advance. Its default of 2,000 takes 19 MB for all of them.</summary>
    private const int SeriesLimit = 256;

    /// <summary>The instruments that can have a series for each member, and therefore keep the default.</summary>
    private static readonly string[] _perMemberPrefixes = ["akkakv.lane.", "akkakv.hints."];

    /// <summary>The OpenTelemetry variables of the environment. The SDK reads them from the host's configuration.</summary>
    public static IEnumerable<KeyValuePair<string, string?>> Variables() => Environment.GetEnvironmentVariables().Keys.Cast<string>()
        .Where(name => name.StartsWith("OTEL_EXPORTER_OTLP_", StringComparison.Ordinal)
            || name is "OTEL_SERVICE_NAME" or "OTEL_RESOURCE_ATTRIBUTES")
        .Select(name => KeyValuePair.Create(name, Environment.GetEnvironmentVariable(name)));

    /// <summary>Registers the exporters that the settings enable.</summary>
    public static void Add(IServiceCollection services, NodeSettings settings)
    {
        var telemetry = settings.Telemetry;
        if (!telemetry.HasPrometheus && telemetry.OtlpEndpoint is null) return;
        // Collectors turn these into the job and instance labels. OTEL_SERVICE_NAME and OTEL_RESOURCE_ATTRIBUTES override them.
        var builder = services.AddOpenTelemetry().ConfigureResource(resource =>
            resource.AddService("akkakv", serviceInstanceId: settings.Name).AddEnvironmentVariableDetector());
        if (telemetry is { OtlpEndpoint: { } collector, TracesPerSecond: > 0 })
        {
            builder.WithTracing(tracing => tracing.AddSource(NodeMeters.Name).AddProcessor(provider => new OwnSpanProcessor(
                provider.GetRequiredService<NodeMeters>().Tracer.Source, DestinationOf("traces", collector, provider))));
        }

        builder.WithMetrics(metrics =>
        {
            metrics.AddMeter(NodeMeters.Name, StorageMeter, RuntimeMeter);
            if (telemetry.HasPrometheus) metrics.AddPrometheusExporter();
            if (telemetry.OtlpEndpoint is { } endpoint)
                metrics.AddReader(provider => ReaderOf(DestinationOf("metrics", endpoint, provider), telemetry.OtlpInterval));
        });

        // Other nodes in this process have meters with the same name and export them themselves.
        services.ConfigureOpenTelemetryMeterProvider((provider, metrics) =>
        {
            var own = provider.GetRequiredService<NodeMeters>();
            metrics.AddView(instrument => own.BelongsToAnotherNode(instrument.Meter) ? MetricStreamConfiguration.Drop : ViewOf(instrument));
        });
    }

    /// <summary>Maps the path for Prometheus if the settings enable it.</summary>
    public static void Map(WebApplication app, NodeSettings settings)
    {
        if (settings.Telemetry.HasPrometheus) app.MapPrometheusScrapingEndpoint(PrometheusPath).Guard();
    }

    private static MetricStreamConfiguration? ViewOf(Instrument instrument) =>
        Array.Exists(_perMemberPrefixes, prefix => instrument.Name.StartsWith(prefix, StringComparison.Ordinal))
            ? null
            : new MetricStreamConfiguration { CardinalityLimit = SeriesLimit };

    private static PeriodicExportingMetricReader ReaderOf(OtlpDestination destination, TimeSpan interval) =>
        new(new MetricExporter(destination), (int)interval.TotalMilliseconds) { TemporalityPreference = destination.Temporality };

    private static OtlpDestination DestinationOf(string signal, Uri collector, IServiceProvider services) => new(
        signal, collector, name => services.GetRequiredService<IConfiguration>()[name],
        services.GetRequiredService<ILogger<OtlpDestination>>(), services.GetRequiredService<TimeProvider>());

    private sealed class MetricExporter(OtlpDestination destination) : OtlpMetricExporter(destination.Options)
    {
        public override ExportResult Export(in OpenTelemetry.Batch<Metric> metrics) => destination.Report(base.Export(metrics));
    }

    private sealed class SpanExporter(OtlpDestination destination) : OtlpTraceExporter(destination.Options)
    {
        public override ExportResult Export(in OpenTelemetry.Batch<Activity> activityBatch) =>
            destination.Report(base.Export(activityBatch));
    }

    /// <summary>Other nodes in this process have sources with the same name, and export their spans themselves.</summary>
    private sealed class OwnSpanProcessor(ActivitySource own, OtlpDestination destination)
        : BatchActivityExportProcessor(new SpanExporter(destination))
    {
        public override void OnEnd(Activity data)
        {
            if (data.Source == own) base.OnEnd(data);
        }
    }
}
