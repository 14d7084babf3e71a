using Akka.Actor;
using Akka.DependencyInjection;
using Akka.Hosting;
using Akka.Persistence.Hosting;
using AkkaKv.Protocol;
using Microsoft.Extensions.DependencyInjection;

namespace AkkaKv.Hosting;

/// <summary>Akka.Hosting extensions for AkkaKv. They use the client registered by <c>services.AddAkkaKvClient(...)</c>.</summary>
public static class AkkaKvHostingExtensions
{
    /// <summary>
    /// Adds an actor that accepts <see cref="Protocol.Put"/>, <see cref="Protocol.Get"/> and all other client requests, and sends each
    /// reply to the sender. Failures are also sent as replies (<see cref="RequestFailure"/>). To use the actor, inject
    /// <c>IRequiredActor&lt;AkkaKvActor&gt;</c>.
    /// </summary>
    /// <param name="builder">The actor system builder.</param>
    /// <param name="serviceKey">The key of a client registered with <c>AddKeyedAkkaKvClient</c>, or null for the default client.</param>
    public static AkkaConfigurationBuilder WithAkkaKvClient(this AkkaConfigurationBuilder builder, string? serviceKey = null) =>
        builder.WithAkkaKvSerialization().StartActors(async (system, registry) =>
        {
            var actor = await AkkaKvActor.StartAsync(system, ClientOf(system, serviceKey), "akkakv-client").ConfigureAwait(false);
            registry.Register<AkkaKvActor>(actor);
        });

    /// <summary>
    /// Lets an actor system without a client exchange AkkaKv messages over Akka.Remote. <see cref="WithAkkaKvClient"/> includes this.
    /// </summary>
    public static AkkaConfigurationBuilder WithAkkaKvSerialization(this AkkaConfigurationBuilder builder) =>
        builder.WithExtension<AkkaKvSerialization.Provider>();

    /// <summary>
    /// Stores the events and snapshots of persistent actors in AkkaKv. Sets the AkkaKv journal and snapshot store as the default plugins
    /// and adds <see cref="AkkaKvReadJournal"/>.
    /// </summary>
    /// <param name="builder">The actor system builder.</param>
    /// <param name="journal">Configures the journal and registers event types.</param>
    /// <param name="snapshots">Configures the snapshot store.</param>
    public static AkkaConfigurationBuilder WithAkkaKvPersistence(
        this AkkaConfigurationBuilder builder, Action<AkkaKvJournalOptions>? journal = null,
        Action<AkkaKvSnapshotOptions>? snapshots = null) =>
        builder.WithAkkaKvPersistence(journal, snapshots, journalBuilder: null);

    /// <summary>Stores the events and snapshots of persistent actors in AkkaKv, with event adapters or health checks.</summary>
    /// <param name="builder">The actor system builder.</param>
    /// <param name="journal">Configures the journal and registers event types.</param>
    /// <param name="snapshots">Configures the snapshot store.</param>
    /// <param name="journalBuilder">Adds event adapters and health checks to the journal.</param>
    /// <param name="snapshotBuilder">Adds health checks to the snapshot store.</param>
    public static AkkaConfigurationBuilder WithAkkaKvPersistence(
        this AkkaConfigurationBuilder builder, Action<AkkaKvJournalOptions>? journal, Action<AkkaKvSnapshotOptions>? snapshots,
        Action<AkkaPersistenceJournalBuilder>? journalBuilder, Action<AkkaPersistenceSnapshotBuilder>? snapshotBuilder = null)
    {
        var (events, states) = (new AkkaKvJournalOptions(), new AkkaKvSnapshotOptions());
        journal?.Invoke(events);
        snapshots?.Invoke(states);
        return builder
            .WithJournalAndSnapshot(events, states, journalBuilder, snapshotBuilder)
            .AddHocon(AkkaKvPersistence.DefaultConfig(), HoconAddMode.Append);
    }

    /// <summary>
    /// Adds an Akka.Coordination lease on strong keys. Pass the same options as the <c>LeaseImplementation</c> of a cluster singleton, a
    /// shard region or the <c>lease-majority</c> split brain resolver. The host fails to start if the key prefix is not strong.
    /// </summary>
    /// <param name="builder">The actor system builder.</param>
    /// <param name="options">The options, or null for the defaults.</param>
    public static AkkaConfigurationBuilder WithAkkaKvLease(this AkkaConfigurationBuilder builder, AkkaKvLeaseOptions? options = null)
    {
        (options ?? new AkkaKvLeaseOptions()).Apply(builder);
        return builder;
    }

    /// <summary>Resolves the client from the host's services. Throws if none is registered.</summary>
    internal static IAkkaKvClient ClientOf(ActorSystem system, string? serviceKey) =>
        FindClient(system, serviceKey) ?? throw new InvalidOperationException(serviceKey is null
            ? "No IAkkaKvClient is registered. Call services.AddAkkaKvClient(...)."
            : $"No IAkkaKvClient is registered with the key '{serviceKey}'. Call services.AddKeyedAkkaKvClient(\"{serviceKey}\").");

    /// <summary>Resolves the client from the host's services. Returns null if there is no host or no registered client.</summary>
    internal static IAkkaKvClient? FindClient(ActorSystem system, string? serviceKey)
    {
        var setup = system.Settings.Setup.Get<DependencyResolverSetup>();
        if (setup is not { HasValue: true, Value.DependencyResolver: ServiceProviderDependencyResolver resolver })
            return null;
        return serviceKey is null
            ? resolver.ServiceProvider.GetService<IAkkaKvClient>()
            : resolver.ServiceProvider.GetKeyedService<IAkkaKvClient>(serviceKey);
    }
}
