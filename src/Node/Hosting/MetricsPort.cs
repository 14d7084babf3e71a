using System.Net;
using System.Net.Sockets;
using OpenTelemetry.Metrics;

namespace AkkaKv.Node;

/// <summary>
/// Serves only <c>GET /metrics</c>, on <c>akkakv.metrics.port</c>. A firewall can then admit Prometheus without exposing the keys on the
/// HTTP port.
/// </summary>
/// <remarks>
/// The listener uses the HTTP port's host and certificate. If the port is in use, the node logs a warning and starts anyway, because it can
/// serve clients without it.
/// </remarks>
internal sealed class MetricsPort : IHostedService, IAsyncDisposable
{
    /// <summary>A scraper needs only one or two connections.</summary>
    private const int ConnectionLimit = 100;

    private readonly NodeSettings _settings;
    private readonly ILogger _log;
    private readonly WebApplication _app;

    private MetricsPort(NodeSettings settings, IReadOnlyList<IPAddress> addresses, MeterProvider meters, ILoggerFactory loggers)
    {
        _settings = settings;
        _log = loggers.CreateLogger<MetricsPort>();
        var builder = WebApplication.CreateSlimBuilder(new WebApplicationOptions { Args = [], ContentRootPath = AppContext.BaseDirectory });
        builder.Configuration.Sources.Clear();
        builder.Logging.ClearProviders();
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        builder.Services.AddSingleton(settings);
        if (settings.Security.Http is not null) builder.WebHost.UseKestrelHttpsConfiguration();
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Limits.MaxConcurrentConnections = ConnectionLimit;
            HttpServer.Listen(kestrel, settings, addresses, settings.Telemetry.PrometheusPort);
        });
        _app = builder.Build();
        _app.MapPrometheusScrapingEndpoint(NodeTelemetry.PrometheusPath, meters, null, null).Guard();
    }

    /// <summary>Adds the listener to a node's host if a metrics port is configured.</summary>
    public static void Add(IServiceCollection services, NodeSettings settings, IReadOnlyList<IPAddress> addresses)
    {
        if (!settings.Telemetry.HasPrometheus || settings.Telemetry.PrometheusPort == 0) return;
        services.AddHostedService(provider => new MetricsPort(
            settings, addresses, provider.GetRequiredService<MeterProvider>(), provider.GetRequiredService<ILoggerFactory>()));
    }

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        try
        {
            await _app.StartAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            _log.LogWarning(
                "Cannot serve metrics on port {Port}: {Reason}. Change akkakv.metrics.port, or scrape the HTTP port instead",
                _settings.Telemetry.PrometheusPort, e.GetBaseException().Message);
        }
    }

    public Task StopAsync(CancellationToken cancellationToken) => _app.StopAsync(cancellationToken);

    public ValueTask DisposeAsync() => _app.DisposeAsync();
}
