using Akka;
using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Hosting;
using Akka.Hosting.Logging;
using Akka.Remote.Hosting;
using AkkaKv.Hosting;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging.Abstractions;

namespace AkkaKv.Node;

/// <summary>Runs a node inside any .NET host.</summary>
public static class AkkaKvHosting
{
    /// <summary>The name of every node's actor system.</summary>
    public const string SystemName = AkkaConfig.SystemName;

    private const string Role = "akkakv";
    private const string RepairBudgetName = "akkakv-repair-budget";
    private const string RolesPath = "akka.cluster.roles";

    private const string SecondSystemError =
        "A host runs only one actor system, but this one has both an AkkaKv node and another call to AddAkka. Use one call, "
        + $"{nameof(AddAkkaKvNode)}(node => ..., (akka, services) => ...), or run the other actor system in its own host.";

    private static readonly TimeSpan StartLimit = TimeSpan.FromSeconds(60);

    /// <summary>Shorter than Akka's default timeout for a phase of the shutdown.</summary>
    private static readonly TimeSpan RedisDrainLimit = TimeSpan.FromSeconds(4);

    /// <summary>
    /// Adds a node to a host, like <see cref="AddAkkaKvNode(IServiceCollection, Action{AkkaKvNodeOptions})"/>, but from complete settings.
    /// A client that the host has already registered remains its <see cref="IAkkaKvClient"/>.
    /// </summary>
    public static IServiceCollection AddAkkaKv(this IServiceCollection services, NodeSettings settings)
    {
        services.TryAddSingleton(CreateClient);
        return AddEmbedded(services, settings, (_, _) => { });
    }

    /// <summary>
    /// Adds a node to a host, together with an in-process client. Inject <see cref="IAkkaKvClient"/> or
    /// <c>IRequiredActor&lt;AkkaKvActor&gt;</c>. <see cref="AkkaKvMembership"/> notifies the host if the cluster downs this node.
    /// </summary>
    /// <remarks>
    /// The node opens its data directory and starts its actor system when the host starts, and closes both when the host stops. Startup
    /// throws <see cref="NodeStartException"/> if the directory cannot be used.
    /// </remarks>
    /// <example>
    /// <code>
    /// builder.Services.AddAkkaKvNode(node => node.Name = "n1");
    /// </code>
    /// </example>
    /// <exception cref="SettingsException">The settings are invalid. The message lists every error.</exception>
    public static IServiceCollection AddAkkaKvNode(this IServiceCollection services, Action<AkkaKvNodeOptions> configure) =>
        services.AddAkkaKvNode(configure, (_, _) => { });

    /// <summary>Adds a node whose actor system also runs the application's actors. This takes the place of <c>AddAkka</c>.</summary>
    /// <param name="services">The services.</param>
    /// <param name="configure">Sets the node's options.</param>
    /// <param name="configureAkka">Adds the application's actors and settings. Its singletons and shards get a lease by default.</param>
    /// <exception cref="SettingsException">The settings are invalid. The message lists every error.</exception>
    public static IServiceCollection AddAkkaKvNode(
        this IServiceCollection services, Action<AkkaKvNodeOptions> configure,
        Action<AkkaConfigurationBuilder, IServiceProvider> configureAkka)
    {
        ArgumentNullException.ThrowIfNull(configureAkka);
        services.AddSingleton(CreateClient);
        return AddEmbedded(services, SettingsOf(configure), configureAkka);
    }

    /// <summary>
    /// Runs a node in this actor system, which must be named "akkakv". Inject <c>IRequiredActor&lt;AkkaKvActor&gt;</c> to use it, or
    /// <see cref="IAkkaKvClient"/> after calling <c>AddAkkaKvClient()</c> without a connection string. The data directory is opened
    /// immediately and closed when the actor system terminates.
    /// </summary>
    /// <exception cref="SettingsException">The settings are invalid. The message lists every error.</exception>
    /// <exception cref="NodeStartException">The data directory cannot be used.</exception>
    public static AkkaConfigurationBuilder WithAkkaKvNode(this AkkaConfigurationBuilder builder, Action<AkkaKvNodeOptions> configure)
    {
        var registrations = new ServiceCollection();
        AddNode(registrations, SettingsOf(configure));
        var services = registrations.BuildServiceProvider();
        NodeServices.Register(builder, services);
        var node = services.GetRequiredService<NodeParts>();
        builder.AddStartup((system, _) =>
        {
            system.RegisterOnTermination(services.Dispose);
            node.Context.UseLoggers(LoggersOf(system));
            if (system.Name != SystemName)
            {
                throw new InvalidOperationException(
                    $"A node's actor system must be named '{SystemName}', not '{system.Name}', because nodes use the name to find "
                    + $"each other. Call AddAkka(\"{SystemName}\", ...).");
            }
        });
        ConfigureEmbedded(builder, node);
        return builder;
    }

    private static IServiceCollection AddEmbedded(
        IServiceCollection services, NodeSettings settings, Action<AkkaConfigurationBuilder, IServiceProvider> configureAkka)
    {
        AddNode(services, settings);
        services.AddSingleton(provider => new AkkaKvMembership(provider.GetRequiredService<NodeParts>()));
        // Akka.Hosting starts only the actor system that was added last, and does not report the others.
        services.AddOptions<AkkaKvNodeOptions>(SystemName)
            .Validate(_ => services.Count(service => service.ServiceType == typeof(AkkaConfigurationBuilder)) <= 1, SecondSystemError)
            .ValidateOnStart();
        return services.AddAkka(SystemName, (builder, provider) =>
        {
            // The node comes first, so that it runs before the application's startup tasks.
            ConfigureEmbedded(builder, provider.GetRequiredService<NodeParts>());
            configureAkka(builder, provider);
            AddRole(builder, settings);
        });
    }

    private static IAkkaKvClient CreateClient(IServiceProvider provider) =>
        new NodeClient(provider.GetRequiredService<NodeParts>(), provider.GetService<ILoggerFactory>());

    private static ILoggerFactory LoggersOf(ActorSystem system) =>
        system.Settings.Setup.Get<LoggerFactorySetup>() is { HasValue: true } setup
            ? setup.Value.LoggerFactory
            : NullLoggerFactory.Instance;

    /// <summary>An embedded node has only one actor system, so its Redis listener starts and stops with that system.</summary>
    private static void ConfigureEmbedded(AkkaConfigurationBuilder builder, NodeParts node)
    {
        SingletonLeases.UseByDefault(builder, node.Context.Settings.Config);
        Configure(builder, node);
        builder.AddSetup(new EmbeddedClientSetup(new NodeClient(node)));
        EmbeddedClients.Register(builder, options => new NodeClient(node, options));
        builder.AddStartup(async (system, _) =>
        {
            if (await RedisListener.StartAsync(node, node.Context.Queued(LoggersOf(system))).ConfigureAwait(false) is not { } redis) return;
            system.RegisterOnTermination(redis.Abort);
            CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseServiceRequestsDone, "akkakv-redis", async () =>
            {
                await redis.StopAsync(RedisDrainLimit).ConfigureAwait(false);
                return Done.Instance;
            });
        });
    }

    private static NodeSettings SettingsOf(Action<AkkaKvNodeOptions> configure)
    {
        var options = new AkkaKvNodeOptions();
        configure(options);
        return options.ToSettings();
    }

    /// <summary>Registers the process-wide services, which survive actor system restarts.</summary>
    internal static void AddNode(IServiceCollection services, NodeSettings settings)
    {
        services.TryAddSingleton<IFileSystem>(LocalFileSystem.Instance);
        services.TryAddSingleton(TimeProvider.System);
        services.AddSingleton(settings);
        services.AddSingleton<HttpClients>();
        services.TryAddSingleton<LoopWatchdog>();
        // Registered separately, because metrics exporters start before the stores are open.
        services.AddSingleton(_ => new NodeMeters(settings.Name));
        services.AddSingleton(provider =>
        {
            var node = NodeParts.Open(
                settings, provider.GetRequiredService<IFileSystem>(), provider.GetRequiredService<TimeProvider>(),
                provider.GetRequiredService<NodeMeters>(), provider.GetService<IPartitionExchange>());
            if (provider.GetService<ILoggerFactory>() is { } loggers)
                node.Context.UseLoggers(loggers);
            provider.GetRequiredService<LoopWatchdog>().Watch(() => node.Traffic.Loops);
            return node;
        });
    }

    /// <summary>Configures a node's actor system. Akka gets its seed nodes later, from <see cref="JoinActor"/>.</summary>
    internal static void Configure(AkkaConfigurationBuilder builder, NodeParts node)
    {
        var settings = node.Context.Settings;
        // If the operating system chose the port, reuse it after an actor system restart, because the ring advertises it to peers.
        var port = settings.RemotePort != 0 || settings.PublicPort != 0 ? settings.RemotePort : node.Lifecycle.PublicPort;
        var host = HostText.ToBind(settings.RemoteHost);
        var remote = new RemoteOptions { HostName = host, Port = port, PublicHostName = settings.PublicHost };
        if (settings.PublicPort != 0) remote.PublicPort = settings.PublicPort;
        if (node.Certificates.Remote is { } certificate)
        {
            builder.AddSetup(certificate.ToAkkaSetup(node.Context.Time.GetUtcNow()))
                .AddHocon($"{PeerTls.Hocon}\n{TlsFailureGuard.Hocon}", HoconAddMode.Prepend)
                .WithExtension<TlsFailureGuardProvider>();
        }

        // The node's seeds replace any that the application has given to Akka.
        if (!settings.Cluster.SeedNodes.IsEmpty) builder.AddHocon("akka.cluster.seed-nodes = []", HoconAddMode.Prepend);
        AddRole(builder, settings);
        builder
            .ConfigureLoggers(loggers =>
            {
                loggers.AddLoggerFactory();
                loggers.ClearLoggers();
                loggers.AddLogger<QuietLogger>();
            })
            .AddSetup(new NodeSetup(node))
            .AddHocon(NamedTypes.From(settings.Config).Bindings(), HoconAddMode.Prepend)
            .AddHocon(LoopDispatchers.Hocon(node.Traffic.Loops.Length), HoconAddMode.Prepend)
            .AddHocon(settings.Config, HoconAddMode.Append)
            .AddHocon(QuietLogger.Hocon, HoconAddMode.Append)
            .AddHocon(AkkaKvPersistence.DefaultConfig(), HoconAddMode.Append)
            .AddHocon(EnvelopeSerializer.Config.WithFallback(TracingMailbox.Registration), HoconAddMode.Append)
            .WithRemoting(remote)
            .WithClustering();
        SingletonLeases.AddWithoutLease(
            builder, "akkakv-claimant", Role, () => FounderActor.Props(node.Context, node.Disk, node.Peers, node.Lifecycle));
        if (settings.RepairJobs.IsEnabled)
        {
            SingletonLeases.AddWithoutLease(builder, RepairBudgetName, Role, () => RepairBudgetActor.Props(node.Context));
            // The proxy would warn at every start, and throughout a rolling upgrade. 'akkakv repair' shows jobs that wait for it.
            builder.WithSingletonProxy<RepairBudgetActor>(
                RepairBudgetName, RepairBudgetName, new ClusterSingletonOptions { Role = Role, LogSingletonIdentificationFailure = false });
        }

#if PETABRIDGE_CMD
        PbmHosting.Add(builder, node);
#endif
        builder.AddStartup((system, registry) => StartAsync(system, registry, node));
    }

    /// <summary>Adds the node's cluster role to those that the application has configured so far.</summary>
    private static void AddRole(AkkaConfigurationBuilder builder, NodeSettings settings)
    {
        var roles = (builder.Configuration.HasValue ? builder.Configuration.Value.GetStringList(RolesPath, []) : [])
            .Concat(settings.Config.GetStringList(RolesPath, [])).Append(Role).Distinct().ToList();
        builder.AddHocon(new HoconText().Add(RolesPath, roles).ToString(), HoconAddMode.Prepend);
    }

    private static async Task StartAsync(ActorSystem system, IActorRegistry registry, NodeParts node)
    {
        if (!system.Settings.Config.GetStringList(RolesPath, []).Contains(Role))
        {
            throw new InvalidOperationException(
                $"The node's cluster role '{Role}' is missing, because later configuration replaced {RolesPath}. Set the application's "
                + $"roles before calling {nameof(WithAkkaKvNode)}, or add '{Role}' to them.");
        }

        node.Lifecycle.PublicPort = ((ExtendedActorSystem)system).Provider.DefaultAddress.Port ?? node.Context.Settings.RemotePort;
        node.Peers.Addresses.Note(node.Context.Self, new NodeAddress(node.Context.Settings.PublicHost, node.Lifecycle.PublicPort));
        // Typed messages must use the same serializer as the host's own client for this node.
        var client = AkkaKvHostingExtensions.FindClient(system, serviceKey: null) as NodeClient ?? new NodeClient(node, LoggersOf(system));
        var path = new RequestPath
        {
            Client = client,
            Subscriptions = system.ActorOf(SubscriptionsActor.Props(client), "akkakv-subscriptions"),
            Transactions = node.Transactions,
            Lag = node.Peers.Lag,
            Declarations = node.Declarations,
        };
        path.Pipelines = [.. LoopHost.PipelinesOf(node, path)];
        node.Transactions.Report = failure => system.Log.Log(Akka.Event.LogLevel.ErrorLevel, failure, "A transaction failed unexpectedly");
        node.Transactions.StartSweeping();
        var router = system.ActorOf(
            RequestRouterActor.Props(node.Context, node.Peers, node.Traffic, path).WithMailbox(TracingMailbox.Id),
            "kv");
        var supervisor = system.ActorOf(NodeSupervisorActor.Props(node, path, router), "akkakv");
        // The supervisor responds only after it has created the actors that the router sends requests to.
        await supervisor.Ask<ActorIdentity>(new Identify(null), StartLimit).ConfigureAwait(false);
        registry.Register<AkkaKvActor>(router);
        node.Traffic.Descriptors.Settle();
        node.Traffic.Router.Use(path.Routers);
        _ = ConfiguredDeclarations.ApplyAsync(node, system.Log, system.WhenTerminated);
    }
}
