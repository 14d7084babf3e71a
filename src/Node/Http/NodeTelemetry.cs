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
            builder.WithTracing(tracing => tracing.AddSource(NodeMeters.Name)
                .AddProcessor(provider => new OwnSpanProcessor(provider.GetRequiredService<NodeMeters>().Tracer.Source, collector)));
        }

        builder.WithMetrics(metrics =>
        {
            metrics.AddMeter(NodeMeters.Name, StorageMeter, RuntimeMeter);
            if (telemetry.HasPrometheus) metrics.AddPrometheusExporter();
            if (telemetry.OtlpEndpoint is { } endpoint)
            {
                metrics.AddOtlpExporter((exporter, reader) =>
                {
                    exporter.Endpoint = endpoint;
                    reader.PeriodicExportingMetricReaderOptions.ExportIntervalMilliseconds = (int)telemetry.OtlpInterval.TotalMilliseconds;
                });
            }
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

    /// <summary>Other nodes in this process have sources with the same name, and export their spans themselves.</summary>
    private sealed class OwnSpanProcessor(ActivitySource own, Uri collector)
        : BatchActivityExportProcessor(new OtlpTraceExporter(new OtlpExporterOptions { Endpoint = collector }))
    {
        public override void OnEnd(Activity data)
        {
            if (data.Source == own) base.OnEnd(data);
        }
    }
}
