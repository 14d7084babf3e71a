using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace AkkaKv.Protocol;

/// <summary>Client options bound from application configuration. Missing settings keep their defaults.</summary>
internal sealed class ClientConfiguration
{
    /// <summary>The configuration section of the non-keyed client.</summary>
    public const string Section = "AkkaKv:Client";

    public string[]? Endpoints { get; set; }

    public Guid? ClusterId { get; set; }

    public string? User { get; set; }

    public string? Password { get; set; }

    public string? CaFile { get; set; }

    public TimeSpan? Timeout { get; set; }

    public TimeSpan? WatchStartTimeout { get; set; }

    public int? RequestsInFlight { get; set; }

    public int? RequestsWaiting { get; set; }

    public bool? DisableHealthChecks { get; set; }

    public bool? DisableDirectConnections { get; set; }

    public string? DataCenter { get; set; }

    public bool? DisableDataCenterFailover { get; set; }

    /// <summary>Builds options from the container, the configuration and the application's callback. The callback wins.</summary>
    /// <param name="services">The container.</param>
    /// <param name="connectionName">The name of the connection string.</param>
    /// <param name="section">The configuration's section.</param>
    /// <param name="configure">The application's own changes.</param>
    /// <exception cref="InvalidOperationException">A setting is invalid.</exception>
    public static AkkaKvOptions Read(IServiceProvider services, string connectionName, string section, Action<AkkaKvOptions>? configure)
    {
        var options = new AkkaKvOptions { LoggerFactory = services.GetService<ILoggerFactory>() };
        if (services.GetService<TimeProvider>() is { } time) options.TimeProvider = time;
        if (services.GetService<IConfiguration>() is { } configuration)
        {
            var read = new ClientConfiguration();
            configuration.GetSection(section).Bind(read);
            read.ApplyTo(options);
            if (configuration.GetConnectionString(connectionName) is { Length: > 0 } endpoints) options.Endpoints = [endpoints];
        }

        configure?.Invoke(options);
        return options;
    }

    private void ApplyTo(AkkaKvOptions options)
    {
        if (Endpoints is not null) options.Endpoints = Endpoints;
        options.ClusterId = ClusterId;
        options.User = User;
        options.Password = Password;
        options.CaFile = CaFile;
        options.WatchStartTimeout = WatchStartTimeout;
        options.Timeout = Timeout ?? options.Timeout;
        options.RequestsInFlight = RequestsInFlight ?? options.RequestsInFlight;
        options.RequestsWaiting = RequestsWaiting ?? options.RequestsWaiting;
        options.DisableHealthChecks = DisableHealthChecks ?? options.DisableHealthChecks;
        options.DisableDirectConnections = DisableDirectConnections ?? options.DisableDirectConnections;
        options.DataCenter = DataCenter;
        options.DisableDataCenterFailover = DisableDataCenterFailover ?? options.DisableDataCenterFailover;
    }
}
