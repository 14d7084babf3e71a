using AkkaKv;
using AkkaKv.Protocol;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Registers AkkaKv services for dependency injection.</summary>
public static class AkkaKvServiceCollectionExtensions
{
    private const string DefaultConnectionName = "akkakv";

    /// <summary>
    /// Adds an <see cref="IAkkaKvClient"/>, and a health check. The nodes' addresses come from <c>ConnectionStrings:{connectionName}</c>,
    /// such as <c>http://n1:8080,http://n2:8080</c>, and the other options from the section <c>AkkaKv:Client</c>.
    /// </summary>
    /// <remarks>With the default name and no addresses, the client uses the host's embedded node, if it has one.</remarks>
    /// <param name="services">The services.</param>
    /// <param name="connectionName">The name of the connection string.</param>
    /// <param name="configure">Changes the options after the configuration was read.</param>
    public static IServiceCollection AddAkkaKvClient(
        this IServiceCollection services, string connectionName = DefaultConnectionName, Action<AkkaKvOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.AddSingleton(provider =>
        {
            var options = ClientConfiguration.Read(provider, connectionName, ClientConfiguration.Section, configure);
            // A name, an ID or a login may be meant for another cluster than the embedded node's.
            var mayBeEmbedded = connectionName == DefaultConnectionName && options is { Endpoints.Count: 0, ClusterId: null, User: null };
            return (mayBeEmbedded ? EmbeddedClients.Find(services, provider, options) : null) ?? Connect(options, connectionName);
        });
        return services.AddCheck("akkakv", provider => provider.GetRequiredService<IAkkaKvClient>());
    }

    /// <summary>
    /// Adds a keyed <see cref="IAkkaKvClient"/> and a health check, for applications that use several clusters. The service key is
    /// <paramref name="connectionName"/>, and the options come from the section <c>AkkaKv:Client:{connectionName}</c>.
    /// </summary>
    /// <param name="services">The services.</param>
    /// <param name="connectionName">The name of the connection string, and the client's key.</param>
    /// <param name="configure">Changes the options after the configuration was read.</param>
    public static IServiceCollection AddKeyedAkkaKvClient(
        this IServiceCollection services, string connectionName, Action<AkkaKvOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(connectionName);
        services.AddKeyedSingleton(connectionName, (provider, _) => Connect(
            ClientConfiguration.Read(provider, connectionName, $"{ClientConfiguration.Section}:{connectionName}", configure),
            connectionName));
        return services.AddCheck($"akkakv-{connectionName}", provider => provider.GetRequiredKeyedService<IAkkaKvClient>(connectionName));
    }

    /// <summary>
    /// Adds an <see cref="IDistributedCache"/>, for sessions and <c>HybridCache</c>, that uses the client from
    /// <see cref="AddAkkaKvClient"/>.
    /// </summary>
    /// <param name="services">The services.</param>
    /// <param name="keyPrefix">The prefix for all cache keys.</param>
    public static IServiceCollection AddAkkaKvDistributedCache(this IServiceCollection services, string keyPrefix = "cache/")
    {
        ArgumentNullException.ThrowIfNull(services);
        return services.AddSingleton<IDistributedCache>(provider => new ClusterCache(
            ClientOf(services, provider, connectionName: null, "The cache"), keyPrefix, provider.GetService<TimeProvider>()));
    }

    /// <summary>
    /// Declares rules, feeds and indexes when the host starts, or checks them if the client lacks admin rights. The start fails with an
    /// <see cref="AkkaKvDeclarationException"/> that lists the missing commands.
    /// </summary>
    /// <remarks>Feed processors, the web server and the hosted services that are added later start afterward.</remarks>
    /// <param name="services">The services, which must already have a client or an embedded node.</param>
    /// <param name="declarations">What the application requires.</param>
    /// <param name="options">Null for the defaults.</param>
    /// <param name="connectionName">The key of a client from <see cref="AddKeyedAkkaKvClient"/>; null for the unkeyed client.</param>
    public static IServiceCollection AddAkkaKvDeclarations(
        this IServiceCollection services, AkkaKvDeclarations declarations, AkkaKvDeclarationOptions? options = null,
        string? connectionName = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(declarations);
        // Hosted services start in order, so an embedded node that is added later could not respond.
        var hasClient = services.Any(service => service.ServiceType == typeof(IAkkaKvClient) && Equals(service.ServiceKey, connectionName));
        if (!hasClient && !(connectionName is null && EmbeddedClients.MayExistIn(services)))
            throw new InvalidOperationException("Declarations need a client. Call AddAkkaKvClient or AddAkkaKvNode first.");
        return services.AddSingleton<IHostedService>(
            provider => new DeclarationService(ClientOf(services, provider, connectionName, "A declaration"), declarations, options));
    }

    /// <summary>Runs an <see cref="AkkaKvFeedProcessor{T}"/> with the registered <see cref="IAkkaKvClient"/> while the host runs.</summary>
    /// <remarks>The host's start includes <see cref="AkkaKvFeedProcessor{T}.InitializeAsync"/>, and fails without a feed.</remarks>
    /// <typeparam name="T">The type of the values.</typeparam>
    /// <param name="services">The services.</param>
    /// <param name="name">The consumer's name. All processes that use it share the work.</param>
    /// <param name="prefix">The keys to process.</param>
    /// <param name="handler">Applies a batch. Each call gets the services of a new scope.</param>
    /// <param name="options">Null for the defaults.</param>
    /// <param name="connectionName">The key of a client from <see cref="AddKeyedAkkaKvClient"/>; null for the unkeyed client.</param>
    public static IServiceCollection AddAkkaKvFeedProcessor<T>(
        this IServiceCollection services, string name, string prefix,
        Func<IServiceProvider, AkkaKvFeedBatch<T>, CancellationToken, Task> handler, AkkaKvFeedOptions? options = null,
        string? connectionName = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(handler);
        FeedConsumer.Validate(name, prefix, options ?? new AkkaKvFeedOptions());
        var followsClient = services.Any(item => item.ServiceType == typeof(IAkkaKvClient) && Equals(item.ServiceKey, connectionName));
        var followsActorSystem = EmbeddedClients.MayExistIn(services);
        return services.AddSingleton<IHostedService>(provider =>
        {
            var client = ClientOf(services, provider, connectionName, "A feed processor");
            return new FeedProcessorService<T>(provider, client, name, prefix, handler, options)
            {
                FollowsClient = EmbeddedClients.HasCreated(provider, client) ? followsActorSystem : followsClient,
            };
        });
    }

    private static IAkkaKvClient Connect(AkkaKvOptions options, string connectionName) => options.Endpoints.Count > 0
        ? AkkaKvCluster.Connect(options)
        : throw new InvalidOperationException(
            $"No AkkaKv endpoint is configured. Set ConnectionStrings:{connectionName}, for example to \"http://127.0.0.1:8080\".");

    /// <summary>Returns the registered client, or else one for the node in the host's actor system.</summary>
    private static IAkkaKvClient ClientOf(IServiceCollection services, IServiceProvider provider, string? connectionName, string subject)
    {
        if (provider.GetKeyedService<IAkkaKvClient>(connectionName) is { } registered) return registered;
        if (connectionName is not null)
            throw new InvalidOperationException($"{subject} needs a client. Call services.AddKeyedAkkaKvClient(\"{connectionName}\") too.");
        var options = new AkkaKvOptions { LoggerFactory = provider.GetService<ILoggerFactory>() };
        return EmbeddedClients.Find(services, provider, options)
            ?? throw new InvalidOperationException($"{subject} needs a client. Call services.AddAkkaKvClient() or AddAkkaKvNode() too.");
    }

    /// <summary>Adds a health check, unless the client's options disable it. The options are read lazily.</summary>
    private static IServiceCollection AddCheck(this IServiceCollection services, string name, Func<IServiceProvider, IAkkaKvClient> client)
    {
        services.AddHealthChecks();
        services.AddOptions<HealthCheckServiceOptions>().Configure<IServiceProvider>((options, provider) =>
        {
            if (options.Registrations.Any(check => check.Name == name)) return;
            if (client(provider) is not { Options.DisableHealthChecks: false } kv) return;
            options.Registrations.Add(
                new HealthCheckRegistration(name, _ => new ClusterHealthCheck(kv), HealthStatus.Degraded, tags: null));
        });
        return services;
    }
}
