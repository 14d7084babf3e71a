using AkkaKv.Protocol;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Metrics;

namespace AkkaKv.Node;

/// <summary>Where one signal is exported to. Logs failed exports, which the SDK reports only to its event source.</summary>
/// <remarks>The SDK runs one export of a signal at a time.</remarks>
internal sealed class OtlpDestination
{
    private const string VariablePrefix = "OTEL_EXPORTER_OTLP_";

    private static readonly TimeSpan WarningInterval = TimeSpan.FromMinutes(5);
    private static readonly string[] SignalPaths = ["/v1/metrics", "/v1/traces"];

    private readonly string _signal;
    private readonly ILogger _log;
    private readonly TimeProvider _time;
    private long? _warnedAt;
    private bool _isReportedFailing;

    /// <summary>Describes the outcome of the current export's request; null if it is unknown.</summary>
    private Func<string>? _cause;

    /// <param name="signal"><c>metrics</c> or <c>traces</c>.</param>
    /// <param name="collector">The collector's base URL.</param>
    /// <param name="variable">Reads an environment variable.</param>
    /// <param name="log">Receives the failures.</param>
    /// <param name="time">The clock.</param>
    public OtlpDestination(string signal, Uri collector, Func<string, string?> variable, ILogger log, TimeProvider time)
    {
        _signal = signal;
        _log = log;
        _time = time;
        var protocol = OfSignal("PROTOCOL") ?? "grpc";
        var usesHttp = protocol.StartsWith("http", StringComparison.OrdinalIgnoreCase);
        Options = new OtlpExporterOptions
        {
            Protocol = usesHttp ? OtlpExportProtocol.HttpProtobuf : OtlpExportProtocol.Grpc,
            Endpoint = usesHttp ? HttpEndpointOf(collector, signal) : collector,
            Headers = OfSignal("HEADERS"),
        };
        if (!protocol.Equals(ProtocolName, StringComparison.OrdinalIgnoreCase))
            log.LogWarning("The OTLP protocol '{Requested}' is not supported, so {Signal} use {Protocol}", protocol, signal, ProtocolName);
        // Only the SDK's own client loads the certificates that these variables name.
        if ((Read("CERTIFICATE") ?? Read("CLIENT_CERTIFICATE")) is null) Options.HttpClientFactory = CreateClient;
        if (signal == "metrics") Temporality = ParseTemporality(Read("METRICS_TEMPORALITY_PREFERENCE"), log);

        string? OfSignal(string name) => Read($"{signal.ToUpperInvariant()}_{name}") ?? Read(name);

        string? Read(string name) => variable(VariablePrefix + name)?.Trim() is { Length: > 0 } value ? value : null;
    }

    public OtlpExporterOptions Options { get; }

    /// <summary>Whether metrics are exported as totals or as deltas.</summary>
    public MetricReaderTemporalityPreference Temporality { get; } = MetricReaderTemporalityPreference.Cumulative;

    private string ProtocolName => Options.Protocol == OtlpExportProtocol.Grpc ? "grpc" : "http/protobuf";

    /// <summary>Logs the result of an export if it is news, and returns it.</summary>
    public ExportResult Report(ExportResult result)
    {
        if (result == ExportResult.Success)
        {
            if (_isReportedFailing) _log.LogInformation("The OTLP export of {Signal} has recovered", _signal);
            _isReportedFailing = false;
        }
        else if (_warnedAt is not { } warnedAt || _time.GetElapsedTime(warnedAt) >= WarningInterval)
        {
            _warnedAt = _time.GetTimestamp();
            _isReportedFailing = true;
            _log.LogWarning(
                "The OTLP export of {Signal} to {Endpoint} over {Protocol} failed: {Cause}. "
                + "Check the collector, akkakv.metrics.otlp-endpoint and OTEL_EXPORTER_OTLP_PROTOCOL",
                _signal, Options.Endpoint.GetComponents(UriComponents.SchemeAndServer | UriComponents.Path, UriFormat.UriEscaped),
                ProtocolName, _cause?.Invoke() ?? "the collector did not accept it");
        }

        _cause = null;
        return result;
    }

    private static MetricReaderTemporalityPreference ParseTemporality(string? text, ILogger log)
    {
        if (Enum.TryParse<MetricReaderTemporalityPreference>(text, ignoreCase: true, out var known) && Enum.IsDefined(known)) return known;
        if (text is not null) log.LogWarning("The OTLP temporality '{Requested}' is not supported, so metrics are cumulative", text);
        return MetricReaderTemporalityPreference.Cumulative;
    }

    /// <summary>The SDK appends no path to an endpoint that is set in code. The setting may already end with one signal's path.</summary>
    private static Uri HttpEndpointOf(Uri collector, string signal)
    {
        var path = collector.AbsolutePath.TrimEnd('/');
        var suffix = Array.Find(SignalPaths, known => path.EndsWith(known, StringComparison.Ordinal)) ?? "";
        return new UriBuilder(collector) { Path = $"{path[..^suffix.Length]}/v1/{signal}" }.Uri;
    }

    private HttpClient CreateClient() => new(new CauseRecorder(this)) { Timeout = TimeSpan.FromMilliseconds(Options.TimeoutMilliseconds) };

    private sealed class CauseRecorder(OtlpDestination destination)
        : DelegatingHandler(new SocketsHttpHandler { ConnectCallback = SocketConnector.ConnectHttpAsync })
    {
        protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken) =>
            SendAsync(request, cancellationToken).GetAwaiter().GetResult();

        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            try
            {
                var response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
                // The trailers arrive only when the SDK reads the body.
                destination._cause = () => StatusOf(response);
                return response;
            }
            catch (Exception e)
            {
                destination._cause = () => e is OperationCanceledException ? "it timed out" : e.GetBaseException().Message.TrimEnd('.');
                throw;
            }
        }

        private static string StatusOf(HttpResponseMessage response) =>
            response.Headers.TryGetValues("grpc-status", out var codes) || response.TrailingHeaders.TryGetValues("grpc-status", out codes)
                ? $"the collector returned gRPC status {codes.First()}"
                : $"the collector returned HTTP status {(int)response.StatusCode}";
    }
}
