using System.ComponentModel;
using Akka;
using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.DependencyInjection;
using Akka.Hosting;
using Akka.Hosting.Logging;
using Akka.Remote.Hosting;
using AkkaKv.Hosting;
using AkkaKv.Protocol;
using AkkaKv.Storage;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging.Abstractions;

namespace AkkaKv.Node;

/// <summary>
/// The Akka.Hosting registry key for a node's request router. Inject <c>IRequiredActor&lt;KvRouter&gt;</c> and send
/// <see cref="Protocol.Put"/>, <see cref="Protocol.Get"/> and <see cref="Protocol.Delete"/> messages to the actor.
/// </summary>
/// <remarks>Superseded by <c>AkkaKvActor</c>.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract class KvRouter;

/// <summary>Runs a node inside any .NET host.</summary>
public static class AkkaKvHosting
{
    /// <summary>The name of every node's actor system.</summary>
    public const string SystemName = AkkaConfig.SystemName;

    private const string Role = "akkakv";
    private const string RolesPath = "akka.cluster.roles";

    private const string SecondSystemError =
        "A host runs only one actor system, but this one has both an AkkaKv node and another call to AddAkka. Use one call, "
        + $"AddAkka(\"{SystemName}\", akka => akka.{nameof(WithAkkaKvNode)}(...)), or run the other actor system in its own host.";

    private static readonly TimeSpan StartLimit = TimeSpan.FromSeconds(60);

    /// <summary>Shorter than Akka's default timeout for a phase of the shutdown.</summary>
    private static readonly TimeSpan RedisDrainLimit = TimeSpan.FromSeconds(4);

    /// <summary>
    /// Adds a node to a host. The node opens its data directory and starts its actor system when the host starts, and closes both when the
    /// host stops. Send <see cref="Protocol.Put"/>, <see cref="Protocol.Get"/> and <see cref="Protocol.Delete"/> to
    /// <c>IRequiredActor&lt;KvRouter&gt;</c>. Startup throws <see cref="NodeStartException"/> if the directory cannot be used.
    /// <see cref="AkkaKvMembership"/> notifies the host if the cluster downs this node.
    /// </summary>
    public static IServiceCollection AddAkkaKv(this IServiceCollection services, NodeSettings settings)
    {
        AddNode(services, settings);
        services.AddSingleton(provider => new AkkaKvMembership(provider.GetRequiredService<NodeParts>()));
        // Akka.Hosting starts only the actor system that was added last, and does not report the others.
        services.AddOptions<AkkaKvNodeOptions>(SystemName)
            .Validate(_ => services.Count(service => service.ServiceType == typeof(AkkaConfigurationBuilder)) <= 1, SecondSystemError)
            .ValidateOnStart();
        return services.AddAkka(
            SystemName, (builder, provider) => ConfigureEmbedded(builder, provider.GetRequiredService<NodeParts>()));
    }

    /// <summary>
    /// Adds a node to a host, like <see cref="AddAkkaKv"/>, together with an in-process client. Inject <see cref="IAkkaKvClient"/> or
    /// <c>IRequiredActor&lt;AkkaKvActor&gt;</c>.
    /// </summary>
    /// <example>
    /// <code>
    /// builder.Services.AddAkkaKvNode(node => node.Name = "n1");
    /// </code>
    /// </example>
    /// <exception cref="SettingsException">The settings are invalid. The message lists every error.</exception>
    public static IServiceCollection AddAkkaKvNode(this IServiceCollection services, Action<AkkaKvNodeOptions> configure)
    {
        services.AddSingleton<IAkkaKvClient>(provider => new NodeClient(provider.GetRequiredService<NodeParts>()));
        return services.AddAkkaKv(SettingsOf(configure));
    }

    /// <summary>
    /// Runs a node in this actor system, which must be named "akkakv". Inject <c>IRequiredActor&lt;AkkaKvActor&gt;</c> to use it. The data
    /// directory is opened immediately and closed when the actor system terminates.
    /// </summary>
    /// <exception cref="SettingsException">The settings are invalid. The message lists every error.</exception>
    /// <exception cref="NodeStartException">The data directory cannot be used.</exception>
    public static AkkaConfigurationBuilder WithAkkaKvNode(this AkkaConfigurationBuilder builder, Action<AkkaKvNodeOptions> configure)
    {
        var settings = SettingsOf(configure);
        var node = NodeParts.Open(settings, LocalFileSystem.Instance, TimeProvider.System);
        builder.AddStartup((system, _) =>
        {
            system.RegisterOnTermination(node.Dispose);
            if (system.Settings.Setup.Get<LoggerFactorySetup>() is { HasValue: true } setup)
                node.Context.UseLoggers(setup.Value.LoggerFactory);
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

    /// <summary>An embedded node has only one actor system, so its Redis listener starts and stops with that system.</summary>
    private static void ConfigureEmbedded(AkkaConfigurationBuilder builder, NodeParts node)
    {
        Configure(builder, node);
        builder.AddSetup(new EmbeddedClientSetup(new NodeClient(node)));
        builder.AddStartup(async (system, _) =>
        {
            var setup = system.Settings.Setup.Get<LoggerFactorySetup>();
            var loggers = setup.HasValue ? setup.Value.LoggerFactory : NullLoggerFactory.Instance;
            // The application may start more actors until the host has started.
            var started = DependencyResolver.For(system).Resolver.GetService<IHostApplicationLifetime>()?.ApplicationStarted;
            (started ?? new CancellationToken(canceled: true)).Register(() => ApplicationSingletons.Check(system, loggers));
            if (await RedisListener.StartAsync(node, node.Context.Queued(loggers)).ConfigureAwait(false) is not { } redis) return;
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
        var roles = (builder.Configuration.HasValue ? builder.Configuration.Value.GetStringList(RolesPath, []) : [])
            .Concat(settings.Config.GetStringList(RolesPath, [])).Append(Role).Distinct().ToList();
        builder
            .AddHocon(new HoconText().Add(RolesPath, roles).ToString(), HoconAddMode.Prepend)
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
            .WithClustering()
            .WithSingleton<FounderActor>(
                "akkakv-claimant", (_, _, _) => FounderActor.Props(node.Context, node.Disk, node.Peers, node.Lifecycle),
                new ClusterSingletonOptions { Role = Role }, createProxyToo: false);
        if (settings.RepairJobs.IsEnabled)
        {
            builder.WithSingleton<RepairBudgetActor>(
                "akkakv-repair-budget", (_, _, _) => RepairBudgetActor.Props(node.Context),
                // The proxy would warn at every start, and throughout a rolling upgrade. 'akkakv repair' shows jobs that wait for it.
                new ClusterSingletonOptions { Role = Role, LogSingletonIdentificationFailure = false }, createProxyToo: true);
        }

#if PETABRIDGE_CMD
        PbmHosting.Add(builder, node);
#endif
        builder.AddStartup((system, registry) => StartAsync(system, registry, node));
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
        var client = new NodeClient(node);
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
        registry.Register<KvRouter>(router);
        registry.Register<AkkaKvActor>(router);
        node.Traffic.Descriptors.Settle();
        node.Traffic.Router.Use(path.Routers);
        _ = ConfiguredDeclarations.ApplyAsync(node, system.Log, system.WhenTerminated);
    }
}
